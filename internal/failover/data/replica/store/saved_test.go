package store

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// newStandby has a restore point for each of the contents 'o', 'a' and 'b' of its file.
func newStandby(t *testing.T) *author {
	a := newAuthor(t, "db")
	a.handOver()
	for _, b := range []byte("abc") {
		a.follow("db", b)
	}
	check(t, a.Checkpoint(t.Context()))
	return a
}

// firstBytes returns the first byte of that file in each saved state.
func firstBytes(t *testing.T, s Saved) (all string) {
	t.Helper()
	for _, p := range s.States().List() {
		past, err := s.States().OpenSnapshot(t.Context(), p.Number)
		check(t, err)
		var block tree.Block
		check(t, past.Read("0/db/file", 0, &block))
		past.Close()
		all += string(block[:1])
	}
	return all
}

// Each bubble is one boot, whose clock begins in the year 2000.
func TestOnlyRuntimeExpiresPoints(t *testing.T) {
	const day = 24 * time.Hour
	a := newStandby(t)
	for _, boot := range []struct {
		clock, runs time.Duration
		want        string
	}{{90 * 365 * day, time.Hour, "oab"}, {0, 4 * day, "oab"}, {0, 3 * day, "b"}, {0, 100 * day, "b"}} {
		a.Close()
		testenv.BubbleFor(t, boot.clock+boot.runs+day, func(t *testing.T) {
			time.Sleep(boot.clock)
			s, err := Open(t.Context(), a.Config)
			check(t, err)
			defer s.Close()
			time.Sleep(boot.runs)
			check(t, s.states.Maintain(t.Context()))
			check(t, s.Checkpoint(t.Context()))
			if got := firstBytes(t, s); got != boot.want {
				t.Errorf("after %+v, the points have %q", boot, got)
			}
		})
		a.open(a.Config)
	}
}

func TestStatesNeedNothingButTheHistory(t *testing.T) {
	a := newStandby(t)
	a.Close()
	for _, name := range []string{a.folder, a.Dir + "/" + hashesName, a.Dir + "/" + stateName} {
		check(t, os.RemoveAll(name))
	}
	s, err := OpenSaved(a.Config)
	check(t, err)
	defer s.Close()
	check(t, s.States().Drop(t.Context(), s.States().List()[1].Number))
	if got := firstBytes(t, s); got != "ob" {
		t.Errorf("the points have %q", got)
	}
}

func TestDroppedPointDoesNotReturn(t *testing.T) {
	a := newStandby(t)
	a.follow("db", 'd')
	dropped := a.states.List()[3].Number
	check(t, a.states.Drop(t.Context(), dropped))
	a.reopen()
	a.follow("db", 'e')
	if got := firstBytes(t, a); got != "oabd" || a.states.HasState(dropped) {
		t.Errorf("%+v have %q", a.states.List(), got)
	}
}

func TestReplayPacksWhatIsBorrowed(t *testing.T) {
	a := newStandby(t)
	a.CopyBytes = 1
	a.reopen()
	a.follow("db", 'd')
	if p := a.states.List()[3]; p.Borrowed != tree.BlockSize {
		t.Fatalf("the point is %+v", p)
	}
	a.reopen()
	if got := firstBytes(t, a); got != "oabc" || !a.states.List()[3].StandsAlone() {
		t.Errorf("%+v have %q", a.states.List(), got)
	}
}

func TestStateOfOtherFoldersIsOnlyExported(t *testing.T) {
	a := newStandby(t)
	a.Layout.Dirs = []string{t.TempDir(), a.folder}
	a.reopen()
	err := a.Restorable(t.Context(), a.states.List()[0].Number, saved.Standby)
	if got := firstBytes(t, a); !strings.HasPrefix(got, "oab") || !strings.Contains(fmt.Sprint(err), "other folders") {
		t.Errorf("the points have %q, and a restore says: %v", got, err)
	}
}

func TestHolderGetsAllRoomBack(t *testing.T) {
	a := newStandby(t)
	a.start()
	for _, p := range a.states.List() {
		check(t, a.states.Drop(t.Context(), p.Number))
	}
	check(t, a.states.Maintain(t.Context()))
	if usage := a.states.Usage(); usage.Bytes > 0 {
		t.Errorf("the packs take %+v", usage)
	}
}

// Without that, each further write of the program would need another fetch.
func TestChangingFileOfAnOlderPointIsPacked(t *testing.T) {
	sc := unpackScene(t, release04, "gap", t.TempDir())
	sc.config.CopyBytes = 1
	sc.visit(t, func(t *testing.T, s *Store) {
		before, err := s.states.Wanted(t.Context(), s.states.List()[len(s.states.List())-1].Number, saved.Asked)
		check(t, err)
		check(t, os.WriteFile(s.Folders().Abs(string(before.Blocks[0].Path)), nil, 0o600))
		if after, err := s.states.Wanted(t.Context(), s.states.List()[len(s.states.List())-1].Number, saved.Asked); len(after.Blocks) != len(before.Blocks) {
			t.Errorf("%d blocks are wanted instead of %d: %v", len(after.Blocks), len(before.Blocks), err)
		}
	})
}

// The point of a takeover is the newest one while the data rests, so it outlives its week.
func TestContentOfAnOldPointGetsANewOne(t *testing.T) {
	testenv.BubbleFor(t, 3*retention.MaxAge, func(t *testing.T) {
		a := newStandby(t)
		a.start()
		a.handOver()
		time.Sleep(2 * retention.MaxAge)
		a.follow("db", 'd')
		a.follow("db", 'e')
		check(t, a.states.Maintain(t.Context()))
		if got := firstBytes(t, a); got != "cd" {
			t.Errorf("the points have %q", got)
		}
	})
}

func TestUniqueContentIsSavedAgainAfterADrop(t *testing.T) {
	a := newStandby(t)
	first := a.states.List()[0].Number
	if err := a.Restore(t.Context(), first, authoredID+".1", func() error { return os.ErrDeadlineExceeded }); err == nil {
		t.Fatal("the restore has ignored its commit")
	}
	check(t, a.emptyJournal())
	check(t, a.states.Drop(t.Context(), a.states.List()[3].Number))
	check(t, a.Restore(t.Context(), first, authoredID+".2", func() error { return nil }))
	if got := firstBytes(t, a); got != "oabc" {
		t.Errorf("the points have %q", got)
	}
}

func TestWriteJustBeforeAReplayIsNoDamage(t *testing.T) {
	a := newStandby(t)
	a.CopyBytes = 1
	a.reopen()
	a.follow("db", 'd')
	check(t, os.WriteFile(a.folder+"/db/file", blockOf('x'), 0o644))
	if err := a.replay(t.Context()); !errors.Is(err, errChangedOutside) {
		t.Errorf("the replay says: %v", err)
	}
	a.reopen()
	a.expectNoBlame()
}
