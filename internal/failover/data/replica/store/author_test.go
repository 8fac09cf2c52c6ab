package store

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const authoredID = "id"

// author is a device on which the program has started, with files that are an hour old.
type author struct {
	*testing.T
	*Store
	folder string
}

func blockOf(b byte) []byte { return bytes.Repeat([]byte{b}, tree.BlockSize) }

func newAuthor(t *testing.T, names ...string) *author {
	a := &author{T: t, folder: t.TempDir()}
	old := time.Now().Add(-time.Hour)
	for _, name := range names {
		check(t, os.MkdirAll(a.folder+"/"+name, 0o755))
		check(t, os.WriteFile(a.folder+"/"+name+"/file", blockOf('o'), 0o644))
		check(t, os.Chtimes(a.folder+"/"+name+"/file", old, old))
		check(t, os.Chtimes(a.folder+"/"+name, old, old))
	}
	a.open(Config{Layout: tree.Layout{Dirs: []string{a.folder}}, Dir: t.TempDir() + "/private", Reserve: 1})
	t.Cleanup(func() { a.Close() })
	check(t, a.Adopt(t.Context(), authoredID))
	a.start()
	return a
}

func (a *author) open(c Config) {
	s, err := Open(a.Context(), c)
	check(a.T, err)
	a.Store = s
}

func (a *author) reopen() {
	a.Close()
	a.open(a.Config)
}

// start begins a run, whose first version has the files as they are.
func (a *author) start() {
	check(a.T, a.BecomePrimary(a.Context(), takeover.Version{}.Next(3)))
	index, _, err := a.readAll(a.Context(), tree.KeyOf(authoredID), new(tree.Index))
	check(a.T, err)
	check(a.T, a.Record(index, authoredID))
}

func commitOf(token uint64, sums tree.Sums) Commit {
	return Commit{Copy: takeover.Copy{ID: authoredID, Version: takeover.Version{Token: token, Number: 9}, Whole: true, Time: time.Now()}, Sums: sums}
}

func (a *author) handOver() { check(a.T, a.Seal(commitOf(3, a.hashes.Sums()))) }

// dropMark writes the hashes as release 0.4 does.
func (a *author) dropMark() {
	file, err := os.Create(a.path(hashesName))
	check(a.T, err)
	defer file.Close()
	w := hashWriter{Writer: journal.Writer{File: file, Salt: hashesSalt}}
	for p, e := range a.hashes.All() {
		check(a.T, w.change(p, nil, e))
	}
	check(a.T, w.endRecords())
	commit, err := json.Marshal(commitOf(0, a.hashes.Sums()))
	check(a.T, err)
	check(a.T, w.Append(journal.KindCommit, commit))
}

// writeUnseen changes a file, and keeps its size and date.
func (a *author) writeUnseen(name string) {
	name = a.folder + "/" + name + "/file"
	info, err := os.Stat(name)
	check(a.T, err)
	check(a.T, os.WriteFile(name, blockOf('n'), 0o644))
	check(a.T, os.Chtimes(name, time.Time{}, info.ModTime()))
}

// follow takes a version of the next holder, which has filled a file with b.
func (a *author) follow(name string, b byte) {
	a.Helper()
	check(a.T, a.Scan(a.Context(), authoredID))
	check(a.T, a.Begin(a.Context(), a.index.Used(), takeover.Diverged(a.Copy(), authoredID, 4, takeover.Version{Token: 3, Number: 9})))
	p := "0/" + name + "/file"
	meta := a.index.Get(p).Meta
	check(a.T, a.Receive(a.Context(), []tree.Op{{Verb: tree.Put, Path: p, Meta: meta}, {Verb: tree.Write, Path: p, Meta: meta, Data: blockOf(b)}}))
	check(a.T, a.Commit(a.Context(), commitOf(4, a.index.Sums())))
}

func (a *author) inspect() Inspection {
	found, err := a.Inspect(a.Context())
	check(a.T, err)
	return found
}

func (a *author) expectNoBlame() {
	a.Helper()
	if file := a.Notes().DamagedFile; file != "" {
		a.Errorf("the card is blamed for %s", file)
	}
}

// kept returns the first block of a file in the newest kept state, or nil.
func (a *author) kept(name string) []byte {
	for _, point := range slices.Backward(a.states.List()) {
		if !point.Kept {
			continue
		}
		past, err := a.states.OpenSnapshot(a.Context(), point.Number)
		check(a.T, err)
		defer past.Close()
		if past.CompleteFiles.Get("0/"+name+"/file") == nil {
			return nil
		}
		var block tree.Block
		check(a.T, past.Read("0/"+name+"/file", 0, &block))
		return block[:]
	}
	return nil
}

func TestHolderWithUnprovenHashesGoesFirstAndReadsItsFiles(t *testing.T) {
	a := newAuthor(t, "db")
	a.handOver()
	handed := a.Copy().Version
	a.dropMark()
	a.writeUnseen("db")
	for range 2 {
		a.reopen()
		found := a.inspect()
		if found.Damaged != "" || found.Baseline.Len() > 0 || !found.Certain {
			t.Errorf("the old hashes count: %+v", found)
		}
		if own := a.Copy(); !own.Whole || !handed.Before(own.Version) {
			t.Errorf("the copy is not ahead of its standbys: %+v", own)
		}
	}
	a.expectNoBlame()
}

func TestProvenHashesConvict(t *testing.T) {
	a := newAuthor(t, "db")
	a.handOver()
	a.writeUnseen("db")
	a.reopen()
	if found := a.inspect(); found.Damaged != "0/db/file" {
		t.Errorf("the damage is not found: %+v", found)
	}
}

func TestFilesThatDifferFromUnprovenHashesAreKept(t *testing.T) {
	for _, c := range []struct {
		name            string
		journal, missed bool
	}{
		{"missed write", false, true},
		{"missed write below a journal", true, true},
		{"no missed write", false, false},
		{"no missed write below a journal", true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := newAuthor(t, "db", "other")
			a.handOver()
			if c.journal {
				a.follow("db", 'j')
			}
			a.dropMark()
			var want []byte
			if c.missed {
				a.writeUnseen("db")
				want = blockOf('n')
			}
			a.reopen()
			a.reopen()
			a.follow("db", 'h')
			a.reopen()
			a.expectNoBlame()
			if got := a.kept("db"); !bytes.Equal(got, want) {
				t.Errorf("%.8q is kept, want %.8q", got, want)
			}
			if got, err := os.ReadFile(a.folder + "/db/file"); !bytes.Equal(got, blockOf('h')) || !a.Copy().Whole {
				t.Errorf("the device does not follow: %.8q, %+v, %v", got, a.Copy(), err)
			}
		})
	}
}

// PostgreSQL replaces pg_internal.init at each start.
func TestFileThatWasReplacedAtAPowerCutIsNotLost(t *testing.T) {
	a := newAuthor(t, "removed", "emptied", "removed by the card", "emptied by the card", "other")
	for _, name := range []string{"removed", "removed by the card"} {
		check(t, os.Remove(a.folder+"/"+name+"/file"))
	}
	for _, name := range []string{"emptied", "emptied by the card"} {
		check(t, os.Truncate(a.folder+"/"+name+"/file", 0))
	}
	old := time.Now().Add(-time.Hour)
	check(t, os.Chtimes(a.folder+"/removed by the card", old, old))
	check(t, os.Chtimes(a.folder+"/emptied by the card/file", old, old))
	a.reopen()
	if lost := a.inspect().Lost; !slices.Equal(lost, []string{"0/emptied by the card/file", "0/removed by the card/file"}) {
		t.Errorf("the lost files are %q", lost)
	}
}

// PostgreSQL removes postmaster.pid as it stops. Without a standby or a quorum, no version follows that.
func TestFileThatTheProgramRemovedAtItsStopIsNotLost(t *testing.T) {
	end := func(a *author, seen time.Time) { check(a.T, a.NoteEnd(seen)) }
	own := func(a *author) { check(a.T, a.BecomePrimary(a.Context(), takeover.Version{}.Next(4))) }
	for name, after := range map[string]func(a *author, seen time.Time){
		"orderly end":           end,
		"end without a version": func(a *author, _ time.Time) { end(a, time.Time{}) },
		"end under release 96b4109": func(a *author, _ time.Time) {
			a.state.Ended = true
			check(a.T, a.saveState())
		},
		"power cut before the next run has hashes": func(a *author, seen time.Time) {
			end(a, seen)
			own(a)
		},
		"power cut, and a run without a version": func(a *author, _ time.Time) {
			own(a)
			end(a, time.Time{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAuthor(t, "main", "other")
			// The run has begun two minutes ago, and the program has removed the file a minute later.
			a.state.Started = time.Now().Add(-2 * time.Minute)
			check(t, os.Remove(a.folder+"/main/file"))
			removed := time.Now().Add(-time.Minute)
			check(t, os.Chtimes(a.folder+"/main", removed, removed))
			after(a, removed.Add(-time.Second))
			a.reopen()
			if lost := a.inspect().Lost; len(lost) > 0 {
				t.Errorf("the card is blamed for %q", lost)
			}
		})
	}
}

func TestFileThatVanishedAfterAnOrderlyEndIsLost(t *testing.T) {
	a := newAuthor(t, "main", "other")
	check(t, os.Remove(a.folder+"/main/file"))
	check(t, a.NoteEnd(time.Now().Add(time.Minute))) // so the directory shows no change since
	a.reopen()
	if lost := a.inspect().Lost; !slices.Equal(lost, []string{"0/main/file"}) {
		t.Errorf("the lost files are %q", lost)
	}
}

// The last holder wrote the file just before the takeover. This one has too, but the power cut has taken the date.
func TestFileInUseAtAPowerCutIsNoDamage(t *testing.T) {
	a := newAuthor(t, "busy")
	lately := time.Now().Add(-10 * time.Second)
	check(t, os.Chtimes(a.folder+"/busy/file", lately, lately))
	a.start()
	a.writeUnseen("busy")
	a.reopen()
	if found := a.inspect(); found.Damaged != "" || found.Baseline.Len() > 0 {
		t.Errorf("the card is blamed: %+v", found)
	}
}

func TestOtherFoldersAreWholeOnceReclaimed(t *testing.T) {
	a := newAuthor(t, "cluster")
	a.handOver()
	a.Close()
	c := a.Config
	c.Layout.Dirs = []string{a.folder + "/cluster"}
	a.open(c)
	if a.Copy().Whole {
		t.Fatal("another folder counts by itself")
	}
	a.Close()
	check(t, Reclaim(t.Context(), c))
	a.open(c)
	if !a.Copy().Whole {
		t.Error("the reclaimed folder is not whole")
	}
}
