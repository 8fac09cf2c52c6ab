package stream

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// These tests count the bytes of the whole process, so they do not run in parallel.

const (
	largeFile = 24 << 20
	little    = 1 << 20
)

// cheap checks that some work reads, writes and sends little.
func (p *pair) cheap(what string, work func()) {
	p.Helper()
	p.cheapBeyond(0, what, work)
}

// cheapBeyond is cheap for work that must read so many bytes.
func (p *pair) cheapBeyond(reads int64, what string, work func()) {
	p.Helper()
	count := func() int64 {
		io := lab.Numbers(p, "/proc/self/io")
		return io["rchar"][0] + io["wchar"][0] + int64(p.sent)
	}
	before := count()
	work()
	if cost := count() - before; cost > reads+little {
		p.Errorf("%s has cost %d bytes", what, cost)
	}
}

func newLargePair(t *testing.T, name string) *pair {
	p := newPair(t, lab.NewCard(t, t.TempDir(), 256).Dir)
	p.config.CopyBytes = 1 // the large file is borrowed
	p.reopen()
	p.from = lab.NewCard(t, t.TempDir(), 256).Dir + "/data"
	check(t, os.MkdirAll(p.from+"/dir", 0o755))
	p.capture([]string{p.from})
	check(t, writeAt(p.from+"/"+name, 0, noise(1, largeFile)))
	p.connect()
	p.converge()
	return p
}

func (p *pair) sh(command string) {
	p.Helper()
	cmd := exec.Command("sh", "-c", command)
	cmd.Dir = p.from
	check(p, cmd.Run())
}

// A file that is renamed itself gets a new stamp, so the holder reads it once.
func TestRenameCostsNoContent(t *testing.T) {
	for _, c := range []struct {
		command string
		offline bool
		reads   int64
	}{
		{"mv dir other", false, 0},
		{"mv dir other", true, 0},
		{"mkdir -p a/b && mv dir/big a/b/c && chmod 600 a/b/c", false, largeFile},
		{"mv dir/big dir/big.1 && echo new >dir/big", false, largeFile},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			p := newLargePair(t, "dir/big")
			before := describe(t, p.from)
			p.sh(c.command)
			p.cheapBeyond(c.reads, "the rename", func() {
				if c.offline {
					p.connect()
				}
				p.send()
			})
			p.expect(describe(t, p.from))
			check(t, p.store.Restore(t.Context(), p.store.States().List()[0].Number, "restored", committed))
			p.expect(before)
		})
	}
}

// The device on which the program renames a file keeps its restore points without a second copy of it.
func TestBorrowedFileFollowsARename(t *testing.T) {
	p := newLargePair(t, "dir/big")
	first := describe(t, p.from)
	p.sh("echo more >dir/small")
	p.converge()
	check(t, p.store.BecomePrimary(t.Context(), takeover.Version{}.Next(5)))
	check(t, errors.Join(os.Rename(p.to+"/dir", p.to+"/other"), os.Rename(p.from+"/dir", p.from+"/other")))
	p.reopen()
	p.connect()
	p.sender.Offer.Run = takeover.Version{}.Next(8)
	p.sh("echo again >other/small")
	p.cheap("the first replay", p.send)
	check(t, p.store.Restore(t.Context(), p.store.States().List()[0].Number, "restored", committed))
	p.expect(first)
}

func TestOnlyTheTailOfALogIsSent(t *testing.T) {
	open := func(p *pair, flags int) *os.File {
		file, err := os.OpenFile(p.from+"/log", os.O_WRONLY|flags, 0)
		check(p, err)
		p.Cleanup(func() { _ = file.Close() })
		return file
	}
	for name, hidden := range map[string]func(p *pair, log *os.File) error{
		"none":        func(*pair, *os.File) error { return nil },
		"closed edit": func(p *pair, _ *os.File) error { return writeAt(p.from+"/log", 9, []byte("edit")) },
		"open edit": func(p *pair, _ *os.File) error {
			_, err := open(p, 0).WriteAt([]byte("edit"), 9)
			return err
		},
		"mapping": func(p *pair, _ *os.File) error {
			file, err := os.OpenFile(p.from+"/log", os.O_RDWR|os.O_APPEND, 0)
			check(p, err)
			p.Cleanup(func() { _ = file.Close() })
			memory, err := unix.Mmap(int(file.Fd()), 0, tree.BlockSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
			check(p, err)
			memory[0]++
			return unix.Munmap(memory)
		},
		"truncation": func(_ *pair, log *os.File) error {
			err := log.Truncate(largeFile / 2)
			_, written := log.Write(noise(2, largeFile/2+100))
			return errors.Join(err, written)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newLargePair(t, "log")
			log := open(p, os.O_APPEND)
			line := func() {
				_, err := log.WriteString("a line\n")
				check(t, err)
			}
			line()
			sent := p.sent
			if p.send(); p.sent-sent > 2*tree.BlockSize {
				t.Errorf("%d bytes were sent", p.sent-sent)
			}
			check(t, hidden(p, log))
			line()
			p.converge()
		})
	}
}

func TestHolesAreNotRead(t *testing.T) {
	p := newPair(t, t.TempDir())
	check(t, writeAt(p.from+"/sparse", 2<<30, []byte{1}))
	p.cheap("the first copy", func() {
		p.connect()
		p.send()
	})
	check(t, writeAt(p.from+"/sparse", 1<<30, []byte{1}))
	p.cheap("a byte", func() {
		p.send()
		check(t, p.store.Checkpoint(t.Context()))
		p.source.Scrub(t.Context())
	})
	check(t, os.Truncate(p.from+"/sparse", 3<<29))
	p.cheap("a truncation", func() {
		p.send()
		check(t, p.store.Checkpoint(t.Context()))
	})
	check(t, os.Remove(p.from+"/sparse"))
	p.cheap("the removal", func() {
		p.send()
		check(t, p.store.Checkpoint(t.Context()))
	})
}

func TestDatabaseIsReadWholeOnlyAtItsEnd(t *testing.T) {
	const program = `
import os, sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None)
db.executescript(sys.argv[2])
print("ready", flush=True)
sys.stdin.read()
db.execute("update t set v = 'last' where rowid = 7")
exec(sys.argv[3])
`
	for _, start := range []string{"select * from t limit 1", "update t set v = 'first' where rowid = 900"} {
		for _, end := range []string{"db.close()", "os._exit(0)"} {
			t.Run(start[:6]+"/"+end, func(t *testing.T) {
				p := newLargePair(t, "other")
				p.sh(`sqlite3 db 'pragma journal_mode=wal; create table t(v); insert into t select randomblob(3000) from generate_series(1, 6000)'`)
				p.converge()
				stop := p.run("-c", program, p.from+"/db", start, end)
				p.cheap("the first version", p.send)
				stop()
				info, err := os.Stat(p.from + "/db")
				check(t, err)
				p.cheapBeyond(info.Size(), "the last version", func() {
					_, err := p.source.Last(t.Context())
					check(t, err)
					p.send()
				})
				p.expect(describe(t, p.from))
			})
		}
	}
}

// A second connection comes and goes before the holder looks again.
func TestWriteAfterTheCloseOfADatabaseIsFound(t *testing.T) {
	p := newLargePair(t, "other")
	p.source.Allowance = 0
	p.sh(`sqlite3 db 'pragma journal_mode=wal; create table t(v); create table u(v)'`)
	stop := p.run("-c", `import sqlite3, sys; db = sqlite3.connect(sys.argv[1]); db.execute("insert into t values(1)"); db.commit(); print(flush=True); sys.stdin.read(); db.close()`, p.from+"/db")
	p.send()
	stop()
	p.sh(`sqlite3 db 'insert into u values(2)'`)
	p.converge()
}

// A person copies a backup over the open database, and then moves the service.
func TestOverwrittenDatabaseFollows(t *testing.T) {
	testenv.Command(t, "sqlite3", "sqlite3")
	testenv.Command(t, "python3", "python3")
	const program = `
import os, sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None)
db.executescript(sys.argv[2])
print("ready", flush=True)
sys.stdin.read()
exec(sys.argv[3])
`
	for _, start := range []string{"select * from t", "update t set v = 'first'"} {
		for _, end := range []string{"db.close()", "os._exit(0)"} {
			for versions := range 2 {
				t.Run(fmt.Sprint(start[:6], "/", end, "/", versions), func(t *testing.T) {
					p := newPair(t, t.TempDir())
					p.sh(`sqlite3 db 'pragma journal_mode=wal; create table t(v); create table u(v); insert into t values(1)'`)
					p.sh(`cp db backup && sqlite3 backup 'insert into u values(2)'`)
					p.connect()
					stop := p.run("-c", program, p.from+"/db", start, end)
					p.send()
					p.sh("cp backup db")
					for range versions {
						_, err := p.round()
						check(t, err)
					}
					stop()
					_, err := p.source.Last(t.Context())
					check(t, err)
					p.converge()
				})
			}
		}
	}
}

func TestNewHolderReadsNothingForItsFirstVersion(t *testing.T) {
	p := newLargePair(t, "big")
	p.reopen()
	found, err := p.store.Inspect(t.Context())
	check(t, err)
	holder := &pair{TB: t, source: p.source, config: p.config}
	holder.capture([]string{p.to})
	defer holder.source.Close()
	holder.source.Expect(found.Baseline, found.Certain)
	holder.cheap("the first version", func() {
		v, err := holder.source.Capture(t.Context())
		if err != nil || v.Sums != p.sender.want.Sums() {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

func TestDamageIsFoundAfterTheStandbyFollows(t *testing.T) {
	p := newLargePair(t, "big")
	info, err := os.Stat(p.to + "/big")
	check(t, errors.Join(err, writeAt(p.to+"/big", largeFile-9, []byte("damage")), os.Chtimes(p.to+"/big", time.Time{}, info.ModTime())))
	p.reopen()
	p.connect()
	if p.send(); !p.store.Copy().Whole || !p.store.Scrubbing() {
		t.Fatal("the standby has read everything before it followed")
	}
	for p.store.Scrubbing() {
		check(t, p.store.Scrub(t.Context()))
	}
	if p.store.Copy().Whole || p.store.Notes().DamagedFile != p.to+"/big" {
		t.Fatalf("the damage is not found: %+v", p.store.Notes())
	}
	p.connect()
	p.converge()
	if p.saved(packstore.Damaged, "big") == "" {
		t.Error("the damaged state is not saved")
	}
}

func TestHolderWithoutStandbyFlushesNothing(t *testing.T) {
	card := lab.NewCard(t, t.TempDir(), 16)
	p := newPair(t, t.TempDir())
	p.from = card.Dir + "/data"
	p.program = os.Getpid()
	check(t, os.Mkdir(p.from, 0o755))
	p.capture([]string{p.from})
	log, err := os.OpenFile(p.from+"/log", os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_CLOEXEC, 0o644)
	check(t, err)
	defer log.Close()
	line := func() {
		_, err := log.WriteString("a line\n")
		_, captured := p.source.Capture(t.Context())
		check(t, errors.Join(err, captured))
	}
	line()
	before := card.Written()
	for range 20 {
		line()
	}
	if written := card.Written() - before; written > 12*tree.BlockSize {
		t.Errorf("20 lines have written %d bytes", written)
	}

	line()
	p.connect()
	select {
	case <-p.sender.Cursor.Ready():
		t.Error("a standby may get a version that is not durable")
	default:
	}
	p.send()
	want := describe(t, p.from)
	if card.CutPower(); describe(t, p.from) != want {
		t.Error("the standby has more than the holder's card")
	}
}

// Calls overtake each other, and each arrives twice.
func TestCallsUnderWayMayArriveInAnyOrder(t *testing.T) {
	p := newPair(t, t.TempDir())
	r := rand.New(rand.NewPCG(1, 0))
	scramble(r, p.from, 40)
	check(t, writeAt(p.from+"/big", 0, noise(1, 4<<20)))
	p.connect()
	var mu sync.Mutex
	var held chan struct{} // of the call that waits to be overtaken
	var overtaken int
	call := p.sender.Call
	p.sender.Window = MaxWindow
	p.sender.Call = func(ctx context.Context, message []byte) ([]byte, error) {
		var req request
		_, _ = decodeHead(message, &req)
		mu.Lock()
		defer mu.Unlock()
		// A call that has been overtaken already must not wait: the window may be full.
		if req.onlyOps() && held == nil && len(p.receiver.early) == 0 && req.Seq%5 == 0 && req.Seq < 30 {
			wait := make(chan struct{})
			held = wait
			mu.Unlock()
			<-wait
			mu.Lock()
		}
		answer, err := call(ctx, message)
		overtaken += len(p.receiver.early)
		if held != nil && len(p.receiver.early) > 0 {
			close(held)
			held = nil
		}
		return answer, err
	}
	if p.converge(); overtaken == 0 {
		t.Error("no call has overtaken another")
	}
}

func TestFirstCopyIsPackedWithoutARead(t *testing.T) {
	testenv.Slow(t)
	p := newPair(t, t.TempDir())
	check(t, writeAt(p.from+"/big", 0, noise(1, largeFile)))
	first := describe(t, p.from)
	p.connect()
	read := func() int64 { return lab.Numbers(p, "/proc/self/io")["rchar"][0] }
	before := read()
	p.send()
	if got, holder := read()-before, int64(2*largeFile); got > holder+little { // for the hashes, and to send it
		t.Errorf("the standby has read %d bytes", got-holder)
	}
	if p.store.Packing() || p.store.States().Usage().Written < largeFile {
		t.Fatalf("only %d bytes are in finished packs", p.store.States().Usage().Written)
	}
	check(t, writeAt(p.from+"/big", 0, noise(2, largeFile)))
	p.converge()
	check(t, p.store.Restore(t.Context(), p.store.States().List()[0].Number, "restored", committed))
	p.expect(first)
}

func TestFirstCopyBeyondTheQuotaIsNotPacked(t *testing.T) {
	p := newPair(t, t.TempDir())
	p.config.CopyBytes = little
	check(t, writeAt(p.from+"/big", 0, noise(1, 2*little)))
	p.connect()
	p.send()
	if packed := p.store.States().Usage().Bytes; packed >= little {
		t.Errorf("the packs have %d bytes of a file that is borrowed", packed)
	}
}
