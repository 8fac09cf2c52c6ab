package boltlog

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// bytesWritten returns the number of bytes that this process has passed to write
// calls. It uses system calls directly, because package testing logs the file
// accesses of package os.
func bytesWritten(t *testing.T) uint64 {
	t.Helper()
	fd, err := syscall.Open("/proc/self/io", syscall.O_RDONLY, 0)
	if err != nil {
		testenv.Skip(t, "the kernel does not count: %v", err)
	}
	defer syscall.Close(fd)
	var b [1 << 10]byte
	size, err := syscall.Read(fd, b[:])
	if err != nil {
		t.Fatal(err)
	}
	var n uint64
	for line := range bytes.Lines(b[:size]) {
		if _, err := fmt.Sscanf(string(line), "wchar: %d", &n); err == nil {
			return n
		}
	}
	t.Fatalf("no count in %s", b[:size])
	return 0
}

// TestBytesAreCountedAsWritten compares the counts with those of the kernel. The
// kernel also counts a few other writes, and sometimes a page of package
// testing's log of environment variables, because bbolt reads one of them again
// and again.
func TestBytesAreCountedAsWritten(t *testing.T) {
	const saves = 60
	dir := t.TempDir()
	others := 0
	near := func(what string, before, counted uint64) {
		t.Helper()
		got := bytesWritten(t) - before
		if got >= counted+pageSize {
			others++
		}
		if got < counted || got >= counted+2*pageSize {
			t.Errorf("%s: %d bytes were written, %d are counted", what, got, counted)
		}
	}
	l, _ := open(t, dir)
	r := rand.New(rand.NewPCG(7, 8))
	var model raft.Stored
	for i := range saves {
		s := randomSave(r, model)
		apply(&model, s)
		before, stats := bytesWritten(t), l.Stats()
		save(t, l, s)
		after := l.Stats()
		near(fmt.Sprint("save ", i), before, after.Start.Bytes-stats.Start.Bytes)
	}
	mustClose(t, l)
	before := bytesWritten(t)
	l, _ = open(t, dir)
	near("opening it", before, l.Stats().Start.Bytes)
	if others > saves/6 {
		t.Errorf("%d times a page more was written than is counted", others)
	}
}

// openAt opens dir with this clock.
func openAt(t *testing.T, dir string, clock *time.Time) *Log {
	t.Helper()
	opt := home
	opt.now = func() time.Time { return *clock }
	l, _, err := Open(dir, opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func saveSome(t *testing.T, l *Log, saves int) {
	t.Helper()
	for range saves {
		save(t, l, raft.Save{State: raft.HardState{Term: 1}, Entries: commands(1, l.last+1, l.last+1)})
	}
}

// TestCountsSurvive adds up the counts of many processes, some closed and some
// killed. Per process at most one transaction may be missing, and no write may
// be counted twice.
func TestCountsSurvive(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 9))
	dir, clock := t.TempDir(), time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	truth := Written{Bytes: uint64(home.Preallocate), Syncs: 1} // to make the file
	for process := range 30 {
		l := openAt(t, dir, &clock)
		saveSome(t, l, r.IntN(25))
		clock = clock.Add(time.Minute)
		got := l.Stats()
		missing := Written{truth.Bytes + got.Start.Bytes - got.Ever.Bytes, truth.Syncs + got.Start.Syncs - got.Ever.Syncs}
		if most := uint64(process+1) * 16 * pageSize; missing.Bytes > most || missing.Syncs > 2*uint64(process+1) {
			t.Fatalf("process %d: ever %+v, missing %+v", process, got.Ever, missing)
		}
		if got.Days[0] != got.Ever.Bytes || got.Running > time.Duration(process+1)*time.Minute {
			t.Fatalf("process %d: %+v", process, got)
		}
		if r.IntN(2) == 0 {
			dir = copyDir(t, dir) // as after a kill, because l is still open
		} else {
			mustClose(t, l)
		}
		truth.Bytes += l.Stats().Start.Bytes
		truth.Syncs += l.Stats().Start.Syncs
	}
}

func TestDays(t *testing.T) {
	dir, clock := t.TempDir(), time.Unix(3600, 0) // 1970
	l := openAt(t, dir, &clock)
	saveSome(t, l, 3)
	if s := l.Stats(); s.Days != nil {
		t.Errorf("without a clock: %+v", s)
	}
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	expect := func(when string, want ...uint64) {
		t.Helper()
		if got := l.Stats().Days; len(got) != historyDays || !slices.Equal(got[:len(want)], want) {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	clock = noon // the network set the clock
	saveSome(t, l, 2)
	expect("with a clock", 2*sectorSize, 0)
	clock = noon.Add(24 * time.Hour)
	expect("on the next day", 0, 2*sectorSize, 0)
	saveSome(t, l, 1)
	clock = time.Unix(3600, 0) // a clock may jump
	if s := l.Stats(); s.Days != nil {
		t.Errorf("without a clock again: %+v", s)
	}
	clock = noon.Add(24 * time.Hour)
	expect("on the same day again", sectorSize, 2*sectorSize, 0)
	saveSome(t, l, 20) // enough for a transaction, which stores the counts
	dir = copyDir(t, dir)
	clock = noon.Add(4 * 24 * time.Hour)
	l = openAt(t, dir, &clock)
	if got := l.Stats().Days; got[0] != l.Stats().Start.Bytes || got[1] != 0 || got[2] != 0 || got[3] < 20*sectorSize || got[4] != 2*sectorSize {
		t.Errorf("after a restart three days later: %v", got)
	}
	clock = noon
	expect("after the clock was set back", 0, 0, 0, 0, 0)
}

// TestDamagedCounts: a device starts without its counts, too.
func TestDamagedCounts(t *testing.T) {
	dir, _ := filled(t)
	if err := change(dir, func(b *bolt.Bucket) error { return b.Put(keyHistory, []byte("counts")) }); err != nil {
		t.Fatal(err)
	}
	if l, _ := open(t, dir); l.Stats().Ever.Bytes >= uint64(home.Preallocate) {
		t.Errorf("%+v", l.Stats())
	}
}

func TestHistoryBytes(t *testing.T) {
	h := history{Bytes: 70000, Syncs: 300, Seconds: 1, Day: 20454, Days: [historyDays]uint64{31_000_000, 5}}
	b, err := wire.AppendStored(nil, format, &h)
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "written1.hex", b)
}

// TestCountsCostNoPage checks that the counts fit into a page that every
// transaction writes anyway, even if all other values in that page have their
// greatest length.
func TestCountsCostNoPage(t *testing.T) {
	opt := home
	opt.ClusterName = strings.Repeat("n", maxClusterName)
	l, _, err := Open(t.TempDir(), opt)
	if err != nil {
		t.Fatal(err)
	}
	state := raft.HardState{Term: math.MaxUint64 / 2, Vote: raft.NodeIDFrom([10]byte{1}), Cluster: raft.ClusterID{1}}
	save(t, l, raft.Save{State: state})
	h := &l.disk.history
	h.Bytes, h.Syncs, h.Seconds = math.MaxUint64/2, math.MaxUint64/2, math.MaxUint64/2
	for i := range h.Days {
		h.Days[i] = math.MaxUint64 / 2
	}
	before := l.Stats()
	if err := l.seal(sealing{state: state, first: 1, last: 0}); err != nil {
		t.Fatal(err)
	}
	if got := l.Stats().Start.Bytes - before.Start.Bytes; got != 2*pageSize { // the root and a meta page
		t.Errorf("a transaction has %d bytes", got)
	}
	mustClose(t, l)
}
