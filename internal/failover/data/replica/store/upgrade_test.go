package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Release 0.4 and a later revision have written the scenes in format 2: scripts/make-histories.sh.
const release04 = "96b4109"

var sceneRevisions = []string{release04, "9ce0985b"}

// Each scene has a KEPT state and a chain of restore points.
var sceneNames = []string{
	"standby",    // every kind of change, dropped points, a partial KEPT state, an import, and a pending point
	"replaying",  // a standby that has stopped in the middle of a replay
	"holder",     // an anchor with its pool; of two files outside of the pool, one was renamed and one appended to
	"gap",        // a holder whose program has overwritten a block that the pool lacks
	"closed-gap", // that device as a standby again
	"lineage",    // a chain across a change of lineage
	"adopted",    // a holder whose anchor has another lineage than its stored hashes
}

// scene is an unpacked copy, with what its revision lists and reads after a restart. The paths that are keys
// are quoted, since not all are UTF-8.
type scene struct {
	config  Config
	Written time.Time
	Copy    takeover.Copy
	Folder  map[string]string // the SHA-256 of each file
	States  []sceneState
}

type sceneState struct {
	Point      Point
	Incomplete []string
	Entries    map[string]sceneEntry
}

type sceneEntry struct {
	Kind           tree.Kind
	Mode           uint32
	Size, MTime    int64
	Target, SHA256 string
}

// Release 0.7 has opened two of those scenes, and has always left the KEPT states: testdata/write_conversions_test.go.
const release07 = "be7bafa4"

var halfConverted = []string{"standby-waiting", "standby-begun", "standby-finished", "holder-waiting", "holder-begun", "holder-finished"}

func TestScenesOfFormat2OpenWhole(t *testing.T) {
	testenv.Slow(t)
	scenes := map[string][]string{release07: halfConverted}
	for _, revision := range sceneRevisions {
		scenes[revision] = sceneNames
	}
	for revision, names := range scenes {
		for _, name := range names {
			t.Run(revision+"/"+name, func(t *testing.T) {
				sc := unpackScene(t, revision, name, t.TempDir())
				sc.visit(t, sc.expectConverted)
				sc.visit(t, sc.compare)
				sc.visit(t, sc.maintain)
				sc.visit(t, sc.compare)
			})
		}
	}
}

func (sc *scene) expectConverted(t *testing.T, s *Store) {
	if old := sc.oldFiles(t); len(old) > 0 || s.Unconverted() != nil || s.states.HasOutside() {
		t.Errorf("the conversion has left %v: %v", slices.Sorted(maps.Keys(old)), s.Unconverted())
	}
}

// oldFiles returns the content of each file that has states of format 2.
func (sc *scene) oldFiles(t *testing.T) map[string]string {
	files := map[string]string{}
	for _, pattern := range []string{"/points/*", "/anchor-blocks"} {
		names, err := filepath.Glob(sc.config.Dir + pattern)
		check(t, err)
		for _, name := range names {
			content, err := os.ReadFile(name)
			check(t, err)
			files[name] = string(content)
		}
	}
	return files
}

// The copy goes on for two weeks without its old states, and a standby overwrites and removes all that they borrow.
func TestConversionWaitsForRoom(t *testing.T) {
	for _, c := range [][2]string{{release04, "standby"}, {release04, "holder"}, {release07, "standby-begun"}, {release07, "holder-waiting"}} {
		t.Run(c[0]+"/"+c[1], func(t *testing.T) {
			card := lab.NewCard(t, t.TempDir(), 96)
			sc := unpackScene(t, c[0], c[1], card.Dir)
			old := sc.oldFiles(t)
			maps.DeleteFunc(old, func(name, _ string) bool { return path.Ext(name) == ".kept" }) // these may use the reserve
			_, sc.config.Reserve, _ = free(card.Dir)
			sc.visit(t, func(t *testing.T, s *Store) {
				if err := s.Unconverted(); !IsFull(err) || !strings.HasSuffix(err.Error(), "needs 16 MiB more") {
					t.Errorf("the conversion says: %v", err)
				}
				if err := s.makeRoom(s.Dir, demand{bytes: 1}); !IsFull(err) {
					t.Errorf("new data gets %v", err)
				}
				if s.state.Phase == origin.Following {
					s.Reserve = 1 << 20
					sc.replaceAll(t, s)
				} else { // a holder stores its hashes, by which a renamed file is found
					check(t, s.Scan(t.Context(), sc.Copy.ID))
				}
				time.Sleep(2 * retention.MaxAge)
				sc.maintain(t, s)
			})
			if !maps.Equal(old, sc.oldFiles(t)) {
				t.Error("the files of the old points have changed")
			}
			sc.config.Reserve = 1
			sc.visit(t, sc.expectConverted)
			sc.visit(t, sc.compare)
			sc.expectAlone(t)
		})
	}
}

// replaceAll gives a standby a version without any of its files. It drops the new points, so that they protect nothing.
func (sc *scene) replaceAll(t *testing.T, s *Store) {
	check(t, s.Scan(t.Context(), sc.Copy.ID))
	check(t, s.Begin(t.Context(), 0, false))
	for _, p := range slices.Backward(s.index.SortedPaths()) {
		if !tree.IsRoot(p) {
			check(t, s.Receive(t.Context(), []tree.Op{{Verb: tree.Remove, Path: p}}))
		}
	}
	sc.Copy.Version.Number++
	sc.Folder = nil
	check(t, s.Commit(t.Context(), Commit{Copy: sc.Copy, Sums: s.index.Sums()}))
	check(t, s.Checkpoint(t.Context()))
	for _, p := range s.states.List() {
		if p.Number > s.state.Anchor.Number {
			check(t, s.states.Drop(t.Context(), p.Number))
		}
	}
}

// expectAlone reads all states without the files.
func (sc *scene) expectAlone(t *testing.T) {
	check(t, os.RemoveAll(sc.config.Layout.Dirs[0]))
	saved, err := OpenSaved(sc.config)
	check(t, err)
	defer saved.Close()
	for _, want := range sc.States {
		want.compare(t, saved.(*Store))
	}
}

func TestKeptStatesWaitForALaterOpen(t *testing.T) {
	for name, hinder := range map[string]func(*Config){
		"no room":        func(c *Config) { c.Reserve = math.MaxInt64 / 2 },
		"paused program": func(c *Config) { c.Paused = func() bool { return true } },
	} {
		t.Run(name, func(t *testing.T) {
			sc := unpackScene(t, release07, "holder-finished", t.TempDir())
			old := sc.oldFiles(t)
			unhindered := sc.config
			hinder(&sc.config)
			sc.visit(t, func(t *testing.T, s *Store) {
				if s.Unconverted() == nil || !s.Copy().Whole || !maps.Equal(old, sc.oldFiles(t)) {
					t.Errorf("the copy is %+v, and the conversion says: %v", s.Copy(), s.Unconverted())
				}
			})
			sc.config = unhindered
			sc.visit(t, sc.expectConverted)
			sc.visit(t, sc.compare)
		})
	}
}

func TestDamagedKeptStateIsSetAside(t *testing.T) {
	sc := unpackScene(t, release07, "holder-finished", t.TempDir())
	name := sc.config.Dir + "/points/0000000000000002.kept"
	check(t, os.Truncate(name, int64(len(sc.oldFiles(t)[name])-1)))
	sc.visit(t, func(t *testing.T, s *Store) {
		if sc.oldFiles(t)[name+".damaged"] == "" || s.Notes().DamagedFile != name || s.Unconverted() != nil {
			t.Errorf("the notes are %+v, and the conversion says: %v", s.Notes(), s.Unconverted())
		}
	})
}

// unpackScene puts the folder "data" and the directory "private" into dir.
func unpackScene(t *testing.T, revision, name, dir string) *scene {
	t.Helper()
	archive := filepath.Join("testdata", revision, "histories.tar.gz")
	if out, err := exec.Command("tar", "-xpzf", archive, "--no-same-owner", "--strip-components=2", "-C", dir, "./"+name).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", archive, err, out)
	}
	layout := tree.Layout{Dirs: []string{dir + "/data"}, Exclude: []string{"*.tmp"}}
	sc := &scene{config: Config{Layout: layout, Dir: dir + "/private", JournalBytes: 64 << 10, Reserve: 1 << 20}}
	text, err := os.ReadFile(dir + "/expected.json")
	check(t, err)
	check(t, json.Unmarshal(text, sc))
	sc.rebind(t)
	return sc
}

// rebind gives state.json the new path and inode of the folder. It bypasses the Store, so that the format stays.
func (sc *scene) rebind(t *testing.T) {
	name := sc.config.Dir + "/state.json"
	text, err := os.ReadFile(name)
	check(t, err)
	var fields map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	check(t, decoder.Decode(&fields))

	folder := sc.config.Layout.Dirs[0]
	var st syscall.Stat_t
	check(t, syscall.Stat(folder, &st))
	mark := fields["folders"].([]any)[0].(map[string]any)
	maps.Copy(mark, map[string]any{"path": folder, "mount": tree.MountOf(folder), "bind": tree.BindOf(folder), "inode": st.Ino})

	delete(fields, "checksum")
	text, err = json.Marshal(fields)
	check(t, err)
	text = bytes.TrimSuffix(text, []byte("}"))
	check(t, os.WriteFile(name, fmt.Appendf(text, `,"checksum":%d}`, crc32.ChecksumIEEE(text)), 0o600))
}

// visit opens the Store for one use. The clock shows a minute after the scene was written, so that nothing expires.
func (sc *scene) visit(t *testing.T, use func(*testing.T, *Store)) {
	testenv.BubbleAt(t, sc.Written.Add(time.Minute), 3*retention.MaxAge, func(t *testing.T) {
		s, err := Open(t.Context(), sc.config)
		check(t, err)
		defer s.Close()
		use(t, s)
	})
}

func (*scene) maintain(t *testing.T, s *Store) {
	check(t, s.Maintain(t.Context()))
	check(t, s.states.Maintain(t.Context()))
}

// compare checks the version, the folder and all saved states. It accepts further states, but none that was dropped.
func (sc *scene) compare(t *testing.T, s *Store) {
	if s.state.Phase == origin.Authoring { // a holder stores its hashes, by which a renamed file is found
		check(t, s.Scan(t.Context(), s.Copy().ID))
		for _, p := range s.states.List() { // and tries to heal what seems to lack one
			if _, err := s.states.Wanted(t.Context(), p.Number, saved.Unasked); !IsFull(err) {
				check(t, err)
			}
		}
		check(t, s.states.Review(t.Context()))
	}
	if got := s.Copy(); got.ID != sc.Copy.ID || got.Version != sc.Copy.Version || got.Whole != sc.Copy.Whole || s.Notes().DamagedFile != "" {
		t.Errorf("the copy is %+v with %+v, want %+v", got, s.Notes(), sc.Copy)
	}
	for quoted, want := range sc.Folder {
		name, err := strconv.Unquote(quoted)
		check(t, err)
		if content, err := os.ReadFile(s.Folders().Abs(name)); err != nil || fmt.Sprintf("%x", sha256.Sum256(content)) != want {
			t.Errorf("the folder has other content in %s: %v", quoted, err)
		}
	}
	listed := map[uint64]Point{}
	for _, p := range s.states.List() {
		listed[p.Number] = p
	}
	for _, want := range sc.States {
		if got := listed[want.Point.Number]; pointSummary(got) != pointSummary(want.Point) {
			t.Errorf("the list has %s, want %s", pointSummary(got), pointSummary(want.Point))
		}
		want.compare(t, s)
		delete(listed, want.Point.Number)
	}
	for number, p := range listed {
		if number < sc.States[len(sc.States)-1].Point.Number {
			t.Errorf("the list has gained the old state %s", pointSummary(p))
		}
	}
}

// pointSummary leaves out the size, which depends on the format, and the place where the folder was.
func pointSummary(p Point) string {
	return fmt.Sprintf("{%d of %v, reason %q, kept %v, partial %v, lacks %q, edit %q}",
		p.Number, p.Time.UTC(), p.Reason, p.Kept, p.Partial, path.Base(p.Lacks), path.Base(p.Edit))
}

func (want sceneState) compare(t *testing.T, s *Store) {
	number := want.Point.Number
	past, err := s.states.OpenSnapshot(t.Context(), number)
	if err != nil {
		t.Errorf("state %d: %v", number, err)
		return
	}
	defer past.Close()
	if !slices.Equal(past.Incomplete, want.Incomplete) {
		t.Errorf("state %d has the incomplete files %q, want %q", number, past.Incomplete, want.Incomplete)
	}
	missing := maps.Clone(want.Entries)
	for name, e := range past.CompleteFiles.All() {
		quoted := strconv.Quote(name)
		if got, err := readSceneEntry(past, name, e); err != nil || got != want.Entries[quoted] {
			t.Errorf("state %d has %s as %+v, want %+v: %v", number, quoted, got, want.Entries[quoted], err)
		}
		delete(missing, quoted)
	}
	if len(missing) > 0 {
		t.Errorf("state %d lacks %s", number, slices.Sorted(maps.Keys(missing)))
	}
}

func readSceneEntry(past *saved.SnapshotReader, name string, e *tree.Entry) (sceneEntry, error) {
	sum := sha256.New()
	var block tree.Block
	for n := range tree.Blocks(e.Size) {
		if err := past.Read(name, n, &block); err != nil {
			return sceneEntry{}, fmt.Errorf("block %d: %w", n, err)
		}
		sum.Write(block.Within(n, e.Size))
	}
	return sceneEntry{Kind: e.Kind, Mode: e.Mode, Size: e.Size, MTime: e.ModTime, Target: e.Target, SHA256: fmt.Sprintf("%x", sum.Sum(nil))}, nil
}
