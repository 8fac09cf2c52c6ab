package capture

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// newScene returns a sequence whose database is followed, and whose standby has a version.
func newScene(t *testing.T) *sequence {
	testenv.Command(t, "python3", "python3")
	s := newSequence(t, startConnections(t), 1)
	s.do(0, "sql update t set k = -1 where id = 1")
	s.replicate()
	return s
}

// replicate gives the standby the present state, and checks it.
func (s *sequence) replicate() {
	s.Helper()
	s.capture()
	s.states = nil
	s.noteState()
	s.expectSoundCard()
	if !s.receive() {
		s.Fatal("the version has blocks that the files lack")
	}
	s.checkStandby()
}

// once runs act at the next step with this name.
func (h *holder) once(name string, act func()) {
	act = sync.OnceFunc(act)
	h.between = func(step string) {
		if step == name {
			act()
		}
	}
}

// expectFollowed fails if work ends the Follower, which costs a read of the whole database.
func (s *sequence) expectFollowed(work func()) {
	s.Helper()
	before := s.databases["0/db"]
	work()
	if before == nil || s.databases["0/db"] != before {
		s.Fatal("the database was not followed all the time")
	}
}

// locked reports whether anybody has a read lock in the index. The program must have no transaction.
func (s *sequence) locked() bool {
	shm, err := os.Open(s.path("db-shm"))
	check(s, err)
	defer shm.Close()
	readLocks := unix.Flock_t{Type: unix.F_WRLCK, Start: 123, Len: 5}
	check(s, unix.FcntlFlock(shm.Fd(), unix.F_OFD_GETLK, &readLocks))
	return readLocks.Type != unix.F_UNLCK
}

func TestConnectionThatComesAndGoesWithinAnAttempt(t *testing.T) {
	for _, step := range []string{"after the events", "before a database is followed", "after a database is followed", "after the files"} {
		t.Run(step, func(t *testing.T) {
			s := newScene(t)
			s.do(0, "close")
			s.do(0, "sql select count(*) from t")
			s.once(step, func() {
				s.do(0, "sql update t set k = -2 where id % 50 = 0")
				s.do(0, "close")
				s.do(0, "sql update t set k = -3 where id = 2")
			})
			s.replicate()
			s.scrub(t.Context(), 1)
			s.replicate()
			s.finish()
		})
	}
}

// The Follower cannot look within a snapshot, and this connection ignores its locks.
func TestCheckpointsInExclusiveModeAreNoticed(t *testing.T) {
	s := newScene(t)
	s.once("within the snapshots", func() {
		s.do(0, "sql pragma locking_mode=exclusive; update t set k = -2 where id % 50 = 0; pragma wal_checkpoint(truncate);"+
			"pragma locking_mode=normal; update t set k = -3 where id = 2")
	})
	s.replicate()
}

func TestDatabaseIsFollowedAfterItsProgramHasReadTheFile(t *testing.T) {
	s := newScene(t)
	s.expectFollowed(func() {
		s.do(0, "copy")
		s.do(0, "sql update t set k = -2 where id = 200")
		s.replicate()
	})
}

func TestDatabaseIsFollowedAcrossResets(t *testing.T) {
	s := newScene(t)
	s.expectFollowed(func() {
		for n := range 5 {
			s.do(0, fmt.Sprintf("sql pragma busy_timeout=60000; update t set k = %d where id = %d; pragma wal_checkpoint(truncate)", -n, 50*n+7))
			if info, err := os.Stat(s.path("db-wal")); err != nil || info.Size() > 0 {
				t.Fatalf("the WAL is not truncated: %v", err)
			}
		}
		s.replicate()
	})
}

func TestLastVersionFollowsNoDatabase(t *testing.T) {
	s := newScene(t)
	s.do(1, "sql select count(*) from t")
	s.do(0, "close")
	s.checkLastVersion()
}

func TestNothingIsLockedWithoutAStandby(t *testing.T) {
	s := newScene(t)
	if !s.locked() {
		t.Fatal("nothing is locked although a standby follows")
	}
	s.disconnect()
	lab.Eventually(t, "the locks are released", time.Minute, func() error {
		if s.locked() {
			return errors.New("one is held")
		}
		return nil
	})
	s.expectFollowed(func() {
		s.between = func(step string) {
			if s.locked() {
				t.Errorf("a lock is held %s", step)
			}
		}
		s.do(0, "sql update t set k = -2 where id = 200")
		s.capture()
	})
	s.between = func(string) {}

	// A backup by file: the checkpoint must have copied the commit.
	for n := range 5 {
		s.do(0, fmt.Sprintf("sql update t set k = %d where id = 9; pragma wal_checkpoint", n))
		s.do(1, "copy")
		if got, want := s.program.ask(t, "digest "+s.path("backup")), s.program.ask(t, "digest "+s.path("db")); got != want {
			t.Fatalf("the backup is %s, want %s", got, want)
		}
		s.capture()
	}
	s.cursor = s.Subscribe()
	s.replicate()
}

// BenchmarkCommits reports how many times as long 10,000 small commits take while their database is captured.
func BenchmarkCommits(b *testing.B) {
	const rounds = 9
	for _, name := range []string{"alone", "standby"} {
		b.Run(name, func(b *testing.B) {
			var ratios, plain []float64
			for range rounds {
				without := commitSeconds(b, b.TempDir())
				dir := b.TempDir()
				stop := keepCapturing(b, dir, name == "standby")
				ratios = append(ratios, commitSeconds(b, dir)/without)
				plain = append(plain, without)
				stop()
			}
			slices.Sort(ratios)
			slices.Sort(plain)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(plain[rounds/2], "s-without")
			b.ReportMetric(ratios[rounds/2], "median-ratio")
			b.ReportMetric(ratios[rounds-1], "worst-ratio")
		})
	}
}

func commitSeconds(b *testing.B, dir string) float64 {
	const program = `
import sqlite3, sys, time
db = sqlite3.connect(sys.argv[1], isolation_level=None)
db.executescript("pragma journal_mode=wal; pragma synchronous=normal; create table t(v)")
time.sleep(1.5)  # a version is made meanwhile
began = time.monotonic()
for n in range(10000): db.execute("insert into t values(?)", (n,))
print(time.monotonic() - began)
`
	out, err := exec.Command("python3", "-c", program, dir+"/db").Output()
	check(b, err)
	seconds, err := strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
	check(b, err)
	return seconds
}

// keepCapturing makes versions at the pace of a holder.
func keepCapturing(b *testing.B, dir string, standby bool) (stop func()) {
	folders, err := tree.Open(tree.Layout{Dirs: []string{dir}})
	check(b, err)
	source, err := New(folders, key, new(holder), time.Hour)
	check(b, err)
	if standby {
		source.Subscribe()
	}
	ctx, cancel := context.WithCancel(b.Context())
	var captures sync.WaitGroup
	captures.Go(func() {
		for ctx.Err() == nil {
			if _, err := source.Capture(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, ErrRestless) {
				b.Error(err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(Interval):
			}
		}
	})
	return func() {
		cancel()
		captures.Wait()
		source.Close()
		folders.Close()
	}
}

func TestOnlyAnIndexIsLeftOut(t *testing.T) {
	dir := t.TempDir()
	sizes := map[string]int{"open": 1, "open-wal": 1, "open-shm": 3, "closed": 1, "closed-shm": 32768, "other": 1, "other-shm": 100, "lone-shm": 32768}
	for name, size := range sizes {
		check(t, os.WriteFile(dir+"/"+name, make([]byte, size), 0o600))
	}
	h := newHolder(t, dir)
	_, err := h.Capture(t.Context())
	check(t, err)
	for name := range sizes {
		want := name != "open-shm" && name != "closed-shm"
		if copied := h.Index().Get("0/"+name) != nil; copied != want {
			t.Errorf("%s is copied: %t", name, copied)
		}
	}
}
