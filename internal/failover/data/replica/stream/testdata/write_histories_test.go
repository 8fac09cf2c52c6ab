package stream

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// unspared is the size of a file that a takeover does not copy to the pool.
const unspared = 4<<20 + 5000

// scripts/make-histories.sh runs this file in the checkout of a release with format 2. store/migration_test.go
// reads the result, and describes the scenes.
func TestWriteHistories(t *testing.T) {
	root := t.TempDir()
	for name, play := range map[string]func(*scene){
		"standby": (*scene).standby, "replaying": (*scene).replaying, "holder": (*scene).holder, "gap": (*scene).gap,
		"closed-gap": (*scene).closedGap, "lineage": (*scene).lineage, "adopted": (*scene).adopted,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := &scene{pair: newPair(t, dir)}
			s.config.Layout.Owners = tree.NoOwners // so that any user can open it
			s.chain()
			play(s)
			s.close()
			s.do(exec.Command("cp", "-a", dir, filepath.Join(root, name)).Run())
			s.do(os.WriteFile(filepath.Join(root, name, "expected.json"), s.expected(), 0o644))
		})
	}
	out := os.Getenv("FIXTURES")
	check(t, os.MkdirAll(out, 0o755))
	// This format keeps the nanoseconds of the times.
	check(t, exec.Command("tar", "--format=posix", "--sparse", "--sort=name", "-czf", out+"/histories.tar.gz", "-C", root, ".").Run())
}

type scene struct{ *pair }

// lines returns compressible content in which no two blocks are equal.
func lines(label string, size int) []byte {
	text := bytes.Repeat([]byte("text\n..."), size/8+1)[:size]
	for at := 0; at < size; at += tree.BlockSize {
		copy(text[at:], fmt.Sprint(label, at/tree.BlockSize))
	}
	return text
}

func (s *scene) do(steps ...error) {
	s.Helper()
	check(s, errors.Join(steps...))
}

// follow begins the stream of a new holder.
func (s *scene) follow(id string, token uint64) {
	folders, err := tree.Open(tree.Layout{Dirs: []string{s.from}, Exclude: s.config.Layout.Exclude})
	s.do(err)
	s.Cleanup(folders.Close)
	s.source.Close()
	s.source, err = capture.New(folders, tree.KeyOf(id), s.pair, 0)
	s.do(err)
	s.reopen()
	s.do(s.store.Scan(s.Context(), id))
	receiver := &Receiver{Store: s.store, Wear: new(Wear), Accept: func(context.Context, string, Offer) error { return nil }}
	s.sender = &Sender{
		Offer:  Offer{ID: id, Run: takeover.Version{}.Next(token), Base: s.store.Copy().Version},
		Cursor: s.source.Subscribe(), Progress: func(int64, int64) {},
		Call: func(ctx context.Context, message []byte) ([]byte, error) {
			return receiver.Serve(ctx, "holder", message)
		},
	}
}

// save sends changes and replays them, which makes the version before them a restore point.
func (s *scene) save(changes ...error) {
	s.Helper()
	s.do(changes...)
	s.converge()
}

func (s *scene) require(what string, has func(store.Point) bool) {
	s.Helper()
	if !slices.ContainsFunc(s.store.Points(), has) {
		s.Fatalf("no state is %s: %+v", what, s.store.Points())
	}
}

// chain is the beginning of each scene.
func (s *scene) chain() {
	f := s.from
	s.do(writeAt(s.to+"/own", 0, lines("own", 5000)))
	s.follow(dataID, 7)
	s.save(writeAt(f+"/db", 0, lines("db", 40_000)), writeAt(f+"/log", 0, lines("log", 30_000)), writeAt(f+"/empty", 0, nil),
		writeAt(f+"/constant", 0, lines("constant", 9000)), writeAt(f+"/notes", 0, lines("notes", 10_000)),
		os.Mkdir(f+"/dir", 0o750), writeAt(f+"/dir/name\xff", 0, []byte("no UTF-8")), os.Symlink("db", f+"/link"))
	s.save(writeAt(f+"/db", 5000, []byte("overwritten")), os.Chmod(f+"/db", 0o600), os.Truncate(f+"/notes", 9000))
	s.save(writeAt(f+"/db", 40_000, lines("grown", 7000)), writeAt(f+"/holes", 50_000, []byte("end")))
}

func (s *scene) standby() {
	f := s.from
	s.save(writeAt(f+"/holes", 20_000, []byte("filled")), writeAt(f+"/db", 8192, make([]byte, 8192)), os.Truncate(f+"/notes", 20_000))
	s.save(os.RemoveAll(f+"/dir"), writeAt(f+"/dir", 0, []byte("now a file")), os.Remove(f+"/link"), os.Symlink("log", f+"/link"))

	before, err := os.Open(s.to + "/log") // an open file keeps its inode number from being used again
	s.do(err)
	defer before.Close()
	s.save(os.Rename(f+"/log", f+"/log.1"), writeAt(f+"/log", 0, []byte("rotated")))
	old, _ := before.Stat()
	if moved, _ := os.Stat(s.to + "/log.1"); !os.SameFile(old, moved) {
		s.Fatal("the rename was no Move")
	}

	// Beside more than 64 MiB, only the edited file is kept. The points with that ballast become links.
	s.save(writeAt(f+"/ballast", 65<<20, []byte("end")))
	s.do(writeAt(s.to+"/notes", 20_000, []byte("edited on the standby")))
	s.follow(dataID, 8)
	s.save(writeAt(f+"/db", 100, []byte("during the repair")))
	s.save(os.Remove(f + "/ballast"))
	for _, p := range s.store.Points() {
		past, err := s.store.Past(s.Context(), p.Number)
		s.do(err)
		past.Close()
		if past.Index.Get("0/ballast") != nil {
			s.do(s.store.Drop(p.Number))
		}
	}
	s.require("partial", func(p store.Point) bool { return p.Partial })

	// Like many archives, this one names no directories.
	upload, err := s.store.BeginImport()
	s.do(err)
	meta := tree.Meta{Kind: tree.File, Mode: 0o640, Size: 8, ModTime: 1e18}
	s.do(upload.Add(s.store, []tree.Op{
		{Verb: tree.Put, Path: "0/new/file", Meta: meta},
		{Verb: tree.Write, Path: "0/new/file", Meta: meta, Data: []byte("imported")},
	}))
	_, err = upload.Finish()
	s.do(err)
	upload.Close()

	s.save(writeAt(f+"/log.1", 4090, []byte("across two blocks")))
	s.journal()
}

// journal leaves a version in the journal.
func (s *scene) journal() {
	s.do(writeAt(s.from+"/db", 30_000, []byte("only in the journal")), os.Truncate(s.from+"/notes", 12_345))
	s.send()
	if !s.store.Behind() {
		s.Fatal("the journal is empty")
	}
}

// replaying stops a replay within its second version, by a limit on the size of files.
func (s *scene) replaying() {
	s.journal()
	s.do(writeAt(s.from+"/holes", 2<<20, []byte("beyond the limit")))
	s.send()
	s.do(writeAt(s.from+"/log", 10, []byte("not replayed")))
	s.send()
	var limit syscall.Rlimit
	s.do(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	s.do(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 1 << 20, Max: limit.Max}))
	err := s.store.Checkpoint(s.Context())
	s.do(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	if db, _ := os.ReadFile(s.to + "/db"); !errors.Is(err, syscall.EFBIG) || !bytes.Contains(db, []byte("only in the journal")) {
		s.Fatalf("the replay has not stopped in the middle: %v", err)
	}
}

// takeOver starts a program that changes small files, appends to a large one, and overwrites a block of that.
func (s *scene) takeOver() {
	s.save(writeAt(s.from+"/large", 0, lines("head", 20_000)), writeAt(s.from+"/large", unspared, []byte("tail")))
	s.save(writeAt(s.from+"/large", 100, []byte("before the takeover")))
	s.do(s.store.Own(s.Context(), takeover.Version{}.Next(8)))
	f := s.to
	s.do(writeAt(f+"/db", 4000, lines("program", 9000)), writeAt(f+"/log", 30_000, []byte("appended")), os.RemoveAll(f+"/dir"),
		os.Rename(f+"/notes", f+"/notes.old"), writeAt(f+"/large", unspared+4, []byte("appended")), writeAt(f+"/large", 9000, []byte("program")))
}

// present hashes the folders with the key of the anchor.
func (s *scene) present() *tree.Index {
	index := new(tree.Index)
	s.do(s.store.Folders().WalkAll(s.Context(), func(p string, e *tree.Entry) error {
		if e.Size > 0 {
			file, err := s.store.Folders().Read(p)
			s.do(err)
			s.do(tree.KeyOf(s.store.AnchorID()).Rehash(s.Context(), e, file, 0, tree.Blocks(e.Size), nil), file.Close())
		}
		index.Set(p, e)
		return nil
	}))
	return index
}

func (s *scene) holder() {
	s.save(writeAt(s.from+"/video", 0, lines("", unspared)))
	s.takeOver()
	s.do(os.Rename(s.to+"/video", s.to+"/video.old"))
	wants, err := s.store.Wanted(s.Context(), s.present())
	s.do(err)
	if len(wants.Blocks) != 1 {
		s.Fatalf("the anchor wants %d blocks", len(wants.Blocks))
	}
	large, err := os.ReadFile(s.from + "/large")
	s.do(err)
	s.do(s.store.Supply(s.Context(), wants, [][]byte{large[wants.Blocks[0].Block*tree.BlockSize:][:tree.BlockSize]}))
}

func (s *scene) gap() {
	s.takeOver()
	present := s.present()
	s.do(s.store.Record(present, dataID), s.store.Assess(s.Context(), present))
	s.do(s.store.Yield("")) // only saves the state, with the gap
	s.require("lacking", func(p store.Point) bool { return p.Lacks != "" })
}

func (s *scene) closedGap() {
	s.gap()
	s.do(writeAt(s.from+"/large", 9000, []byte("next holder")))
	s.follow(dataID, 9)
	s.save()
	s.save(writeAt(s.from+"/db", 0, []byte("after the gap")))
	if s.store.AnchorID() != "" {
		s.Fatal("the anchor is still open")
	}
}

func (s *scene) lineage() {
	s.follow("other", 8)
	s.save(writeAt(s.from+"/db", 0, lines("other", 10_000)), os.Remove(s.from+"/notes"))
	s.save(writeAt(s.from+"/log", 100, []byte("in the new lineage")))
}

func (s *scene) adopted() {
	s.do(s.store.Adopt(s.Context(), "other"), s.store.Own(s.Context(), takeover.Version{}.Next(8)))
	s.do(writeAt(s.to+"/db", 45_000, lines("adopted", 5000)), s.store.Know(s.Context(), "other"))
}

// expected returns what the release lists and reads after a restart.
func (s *scene) expected() []byte {
	s.reopen()
	if s.store.AnchorID() != "" {
		s.do(s.store.Assess(s.Context(), s.present()))
	}
	var states []map[string]any
	for _, p := range s.store.Points() {
		past, err := s.store.Past(s.Context(), p.Number)
		s.do(err)
		entries := map[string]any{}
		for name, e := range past.Index.All() {
			var content []byte
			var block tree.Block
			for n := range tree.Blocks(e.Size) {
				s.do(past.Read(name, n, &block))
				content = append(content, block.Within(n, e.Size)...)
			}
			entries[fmt.Sprintf("%q", name)] = map[string]any{
				"kind": e.Kind, "mode": e.Mode, "size": e.Size, "mtime": e.ModTime, "target": e.Target, "sha256": fmt.Sprintf("%x", sha256.Sum256(content)),
			}
		}
		states = append(states, map[string]any{"point": p, "incomplete": past.Incomplete, "entries": entries})
		past.Close()
	}
	folder := map[string]string{}
	s.do(s.store.Folders().WalkAll(s.Context(), func(name string, e *tree.Entry) error {
		if e.Kind != tree.File {
			return nil
		}
		content, err := os.ReadFile(s.store.Folders().Abs(name))
		folder[fmt.Sprintf("%q", name)] = fmt.Sprintf("%x", sha256.Sum256(content))
		return err
	}))
	text, err := json.Marshal(map[string]any{"written": time.Now(), "copy": s.store.Copy(), "folder": folder, "states": states})
	s.do(err)
	return text
}
