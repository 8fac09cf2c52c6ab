package store

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// damage changes a file as a bad card does. The stored hashes are then dated after its ctime, which no test can keep.
func (a *author) damage(name string) {
	a.writeUnseen(name)
	a.hashes.at = time.Now().Add(time.Minute)
}

func (a *author) edit(names ...string) {
	for _, name := range names {
		check(a.T, os.WriteFile(a.folder+"/"+name+"/file", blockOf('e'), 0o644))
	}
}

// backdateJournal moves the last sign of life of a first copy, or the last version of a standby, into the past.
func (a *author) backdateJournal(by time.Duration) {
	info, err := a.journalFile.Stat()
	check(a.T, err)
	check(a.T, os.Chtimes(a.path(journalName), time.Time{}, info.ModTime().Add(-by)))
}

// backdateJournalToBefore makes the last change of a file the first one that is too late for the first copy.
func (a *author) backdateJournalToBefore(name string) {
	changed := func(name string) int64 {
		e, err := a.folders.Stat("0/" + name + "/file")
		check(a.T, err)
		return e.Stamp.Changed
	}
	for changed(name) <= changed("db") { // the kernel's clock ticks coarsely
		a.edit(name)
	}
	check(a.T, os.Chtimes(a.path(journalName), time.Time{}, time.Unix(0, changed(name)-1).Add(-fillingSlack)))
}

// beginFirstCopy meets a holder with much more data.
func (a *author) beginFirstCopy() {
	a.Helper()
	check(a.T, a.Scan(a.Context(), authoredID))
	check(a.T, a.Begin(a.Context(), 100*tree.BlockSize, false))
	if a.state.Phase != origin.Filling {
		a.Fatalf("the phase is %s", a.state.Phase)
	}
}

// repair takes a version of the next holder, which has rewritten these files.
func (a *author) repair(names ...string) {
	a.Helper()
	check(a.T, a.Scan(a.Context(), authoredID))
	check(a.T, a.Begin(a.Context(), a.index.Used(), true))
	for _, name := range names {
		p := "0/" + name + "/file"
		meta := a.index.Get(p).Meta
		check(a.T, a.Receive(a.Context(), []tree.Op{{Verb: tree.Put, Path: p, Meta: meta}, {Verb: tree.Write, Path: p, Meta: meta, Data: blockOf('h')}}))
	}
	check(a.T, a.Commit(a.Context(), commitOf(4, a.index.Sums())))
}

// reasonsOf returns the reasons of the saved states in which a file is filled with b.
func (a *author) reasonsOf(name string, b byte) map[packstore.Reason]bool {
	reasons := map[packstore.Reason]bool{}
	for _, point := range a.states.List() {
		past, err := a.states.OpenSnapshot(a.Context(), point.Number)
		check(a.T, err)
		var block tree.Block
		p := "0/" + name + "/file"
		if past.CompleteFiles.Get(p) != nil && past.Read(p, 0, &block) == nil && bytes.Equal(block[:], blockOf(b)) {
			reasons[point.Reason] = true
		}
		past.Close()
	}
	return reasons
}

func TestInterruptedFirstCopyIsNoEdit(t *testing.T) {
	put := func(a *author) tree.Op {
		return tree.Op{Verb: tree.Put, Path: "0/db/new", Meta: a.index.Get("0/db/file").Meta}
	}
	for name, interrupt := range map[string]func(*author){
		"before the first batch": func(*author) {},
		"by an error in a batch": func(a *author) {
			a.backdateJournal(time.Hour) // the holder has been silent
			if a.Receive(a.Context(), []tree.Op{put(a), {Verb: tree.Put, Path: "0/no/place"}}) == nil {
				a.Fatal("the batch has no error")
			}
		},
		"by a kill in a slow batch": func(a *author) {
			a.backdateJournal(time.Hour)
			check(a.T, a.beginBatch())
			a.backdateJournal(10 * time.Second)
			check(a.T, a.receiveEntry(put(a), nil))
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAuthor(t, "db")
			a.handOver()
			a.backdateJournal(time.Hour) // a holder does not use its journal
			a.damage("db")
			a.beginFirstCopy()
			interrupt(a)
			a.reopen()
			a.beginFirstCopy()
			if points := a.states.List(); len(points) != 1 || points[0].Reason != packstore.Damaged {
				t.Errorf("the saved states are %+v", points)
			}
		})
	}
}

func TestDamageIsNoPartOfAnEdit(t *testing.T) {
	standby := func(a *author) {
		a.follow("other", 'j')
		check(a.T, a.Checkpoint(a.Context()))
	}
	repair := func(a *author) { a.repair("db", "one", "two") }
	for name, story := range map[string]func(*author){
		"one file of a standby": func(a *author) {
			standby(a)
			a.damage("db")
			a.edit("one")
			repair(a)
		},
		"two files of a standby": func(a *author) {
			standby(a)
			a.damage("db")
			a.edit("one", "two")
			repair(a)
		},
		"a restart between the scan and the repair": func(a *author) {
			standby(a)
			a.damage("db")
			a.edit("one", "two")
			check(a.T, a.Scan(a.Context(), authoredID))
			a.reopen()
			repair(a)
		},
		"a first copy replaces the edit": func(a *author) {
			standby(a)
			a.damage("db")
			a.edit("one")
			a.beginFirstCopy()
		},
		"the last holder": func(a *author) {
			a.damage("db")
			a.edit("one", "two")
			repair(a)
		},
		"during a first copy": func(a *author) {
			a.damage("db")
			a.beginFirstCopy()
			a.edit("one")
			a.backdateJournalToBefore("one")
			a.reopen()
			a.beginFirstCopy()
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAuthor(t, "db", "one", "two", "other")
			a.handOver()
			story(a)
			reasons := a.reasonsOf("db", 'n')
			if delete(reasons, packstore.Damaged); len(reasons) > 0 {
				t.Errorf("the damage is saved as %v", reasons)
			}
			if !bytes.Equal(a.kept("one"), blockOf('e')) || !a.reasonsOf("one", 'e')[packstore.Edited] {
				t.Errorf("the edit is not kept: %+v", a.states.List())
			}
			if file := a.Notes().DamagedFile; file != a.folder+"/db/file" {
				t.Errorf("the card is blamed for %q", file)
			}
		})
	}
}

// `touch -r` and `cp -p` set the date back, but not the time of the change.
func TestEditWithItsOldDateIsKept(t *testing.T) {
	a := newAuthor(t, "db", "one", "two", "other")
	a.handOver()
	a.follow("other", 'j')
	check(t, a.Checkpoint(t.Context()))
	a.hashes.at = time.Now().Add(-time.Minute)
	a.writeUnseen("db")
	a.edit("one", "two")
	a.repair("db", "one", "two")
	a.expectNoBlame()
	if !bytes.Equal(a.kept("db"), blockOf('n')) {
		t.Errorf("the edit is not kept: %+v", a.states.List())
	}
}

func TestEditOfADamagedFileIsKept(t *testing.T) {
	a := newAuthor(t, "db", "one")
	a.handOver()
	a.damage("db")
	a.edit("one")
	check(t, a.Scan(t.Context(), authoredID))
	a.edit("db")
	a.repair("db", "one")
	if !bytes.Equal(a.kept("db"), blockOf('e')) {
		t.Errorf("the edit is not kept: %+v", a.states.List())
	}
}

func TestEditWithDamagedHashesIsKeptAsDamaged(t *testing.T) {
	a := newAuthor(t, "db", "one", "two")
	a.handOver()
	a.follow("two", 'j')
	check(t, a.Checkpoint(t.Context()))
	a.edit("one", "two")
	check(t, a.Scan(t.Context(), authoredID))
	a.damage("db")
	check(t, os.WriteFile(a.path(hashesName), blockOf('x'), 0o600))
	a.reopen()
	a.repair("db", "one", "two")
	if reasons := a.reasonsOf("db", 'n'); len(reasons) != 1 || !reasons[packstore.Damaged] || !bytes.Equal(a.kept("one"), blockOf('e')) {
		t.Errorf("the saved states are %+v", a.states.List())
	}
}
