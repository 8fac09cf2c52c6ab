package stream

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var (
	seeds = flag.Int("seeds", 4, "seeds of TestRandomChanges")
	large = flag.Bool("large", false, "TestSparseFile uses a file above 4 GiB")
)

var errCut = errors.New("the link is cut")

// Both sides begin with different files. Streams break and the standby restarts. In the end it goes back to
// a restore point.
func TestRandomChanges(t *testing.T) {
	testenv.Slow(t)
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			p := newPair(t, t.TempDir())
			scramble(r, p.to, 30)
			p.connect()
			history := map[int64]string{}
			for range 25 {
				scramble(r, p.from, 12)
				p.onCall = func() error { return []error{errCut, nil, nil}[r.IntN(3)] }
				_, err := p.round()
				p.onCall = func() error { return nil }
				if errors.Is(err, errCut) {
					if r.IntN(2) == 0 {
						p.reopen()
					}
					scramble(r, p.from, 5)
					p.connect()
				} else {
					check(t, err)
				}
				p.send()
				history[p.store.Copy().Time.UnixNano()] = describe(t, p.from)
				if r.IntN(4) == 0 {
					p.expect(describe(t, p.from))
				}
			}
			p.converge()
			points := p.store.States().List()[1:]
			point := points[r.IntN(len(points))]
			check(t, p.store.Restore(t.Context(), point.Number, "restored", committed))
			p.expect(history[point.Time.UnixNano()])
		})
	}
}

func TestFirstCopyResumesAndFollowsAWriter(t *testing.T) {
	t.Parallel()
	const size = 6 << 20 // more than the cache
	p := newPair(t, t.TempDir())
	check(t, writeAt(p.from+"/big", 0, noise(1, size)))
	p.connect()
	p.onCall = func() error {
		if p.sent > size/6 {
			return errCut
		}
		return nil
	}
	if _, err := p.round(); !errors.Is(err, errCut) {
		t.Fatal(err)
	}
	if p.reopen(); p.store.Copy().Whole {
		t.Fatal("a part counts as a whole copy")
	}
	p.connect()
	p.onCall = func() error { return writeAt(p.from+"/big", size/4, []byte("overwritten")) }
	if confirmed, err := p.round(); confirmed || err != nil {
		t.Fatalf("a version with an overwritten block: %t, %v", confirmed, err)
	}
	p.onCall = func() error { return nil }
	p.converge()
	if kept := len(p.store.States().List()); p.sent > size*21/20 || kept > 0 {
		t.Errorf("%d bytes were sent for %d, and %d states saved", p.sent, size, kept)
	}
}

// saved returns the content of the matching files in all states that were saved for a reason.
func (p *pair) saved(reason packstore.Reason, pattern string) string {
	var all []byte
	for _, point := range p.store.States().List() {
		if point.Reason != reason {
			continue
		}
		past, err := p.store.States().OpenSnapshot(p.Context(), point.Number)
		check(p, err)
		for _, name := range past.CompleteFiles.SortedPaths() {
			size := past.CompleteFiles.Get(name).Size
			for n := range tree.Blocks(size) {
				var block tree.Block
				if matches, _ := filepath.Match("0/"+pattern, name); matches {
					check(p, past.Read(name, n, &block))
					all = append(all, block.Within(n, size)...)
				}
			}
		}
		past.Close()
	}
	return string(all)
}

func TestChangesFromOutside(t *testing.T) {
	for name, c := range map[string]struct {
		change func(p *pair) error
		reason packstore.Reason
		kept   string
	}{
		"edit":     {func(p *pair) error { return writeAt(p.to+"/db", 0, []byte("edited by hand")) }, packstore.Edited, "edited by hand"},
		"emptied":  {func(p *pair) error { return os.Remove(p.to + "/db") }, packstore.Edited, ""},
		"replaced": {func(p *pair) error { return errors.Join(os.Rename(p.to, p.to+".old"), os.Mkdir(p.to, 0o755)) }, packstore.Edited, ""},
		"state":    {func(p *pair) error { return os.Truncate(p.config.Dir+"/state.json", 9) }, packstore.Damaged, "one"},
		"bit rot": {func(p *pair) error {
			info, _ := os.Stat(p.to + "/db")
			return errors.Join(writeAt(p.to+"/db", 0, []byte("O")), os.Chtimes(p.to+"/db", time.Time{}, info.ModTime()))
		}, packstore.Damaged, "One two"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPair(t, t.TempDir())
			check(t, writeAt(p.from+"/db", 0, []byte("one")))
			p.connect()
			p.send()
			check(t, writeAt(p.from+"/db", 3, []byte(" two")))
			p.send()
			check(t, c.change(p))
			p.reopen()
			if name == "bit rot" {
				p.connect()
			}
			if p.store.Copy().Whole {
				t.Fatal("the program could start on this copy")
			}
			p.connect()
			p.converge()
			if kept := p.saved(c.reason, "db"); !strings.Contains(kept, c.kept) {
				t.Errorf("%q is kept, want %q", kept, c.kept)
			}
		})
	}
}

func TestOldHolderReturns(t *testing.T) {
	t.Parallel()
	p := newPair(t, t.TempDir())
	for _, dir := range []string{p.from, p.to} {
		check(t, errors.Join(writeAt(dir+"/db", 0, []byte("pages")), writeAt(dir+"/same", 0, []byte("same"))))
	}
	p.reopen()
	check(t, errors.Join(p.store.Adopt(t.Context(), dataID), p.store.BecomePrimary(t.Context(), takeover.Version{}.Next(3)), writeAt(p.to+"/db-wal", 0, []byte("last commit"))))
	if p.reopen(); !p.store.Copy().Whole {
		t.Fatal("the holder cannot start on its own files")
	}
	p.connect()
	p.converge()
	if got := p.saved(packstore.Failover, "*"); got != "pageslast commitsame" {
		t.Errorf("%q is kept, want all files, with the WAL", got)
	}
}

func TestHolderEmptiedByPowerCutCannotStart(t *testing.T) {
	p := newPair(t, t.TempDir())
	p.reopen()
	check(t, errors.Join(p.store.Adopt(t.Context(), dataID), p.store.BecomePrimary(t.Context(), p.store.Copy().Version.Next(1))))
	check(t, errors.Join(writeAt(p.to+"/db", 0, []byte("x")), p.store.NoteFilled(), os.Remove(p.to+"/db")))
	if p.reopen(); p.store.Copy().Whole {
		t.Error("an empty folder would replace the data of the standbys")
	}
	if _, err := store.Open(t.Context(), p.config); !errors.Is(err, store.ErrInUse) {
		t.Errorf("a second process: %v", err)
	}
}

func TestWhatStaysBehind(t *testing.T) {
	p := newPair(t, t.TempDir())
	check(t, errors.Join(writeAt(p.from+"/a.tmp", 0, nil), writeAt(p.to+"/b.tmp", 0, nil), syscall.Mkfifo(p.from+"/pipe", 0o600),
		writeAt(p.from+"/tool", 0, nil), syscall.Chmod(p.from+"/tool", 0o6755)))
	p.connect()
	p.send()
	if got := describe(t, p.to); strings.Count(got, "\n") != 3 || !strings.Contains(got, "b.tmp") || !strings.Contains(got, `tool" -rwxr-xr-x`) {
		t.Errorf("the standby has\n%s", got)
	}
}

func TestLimitsPreventAVersion(t *testing.T) {
	p := newPair(t, t.TempDir())
	p.connect()
	for _, exceed := range []func() error{
		func() error { return writeAt(p.from+"/x", tree.MaxBytes, []byte{1}) },
		func() error { return os.MkdirAll(p.from+strings.Repeat("/x", tree.MaxDepth+1), 0o755) },
	} {
		check(t, exceed())
		for range 2 {
			if _, err := p.round(); err == nil || !strings.Contains(err.Error(), "exceeds the limit") {
				t.Fatal(err)
			}
		}
		check(t, os.RemoveAll(p.from+"/x"))
		p.converge()
	}
}

func TestWritesThroughMmap(t *testing.T) {
	p := newPair(t, t.TempDir())
	p.program = os.Getpid()
	check(t, writeAt(p.from+"/mapped", 0, noise(1, 8192)))
	file, err := os.OpenFile(p.from+"/mapped", os.O_RDWR, 0)
	check(t, err)
	memory, err := syscall.Mmap(int(file.Fd()), 0, 8192, syscall.PROT_WRITE|syscall.PROT_READ, syscall.MAP_SHARED)
	check(t, errors.Join(err, file.Close()))
	defer syscall.Munmap(memory)
	p.connect()
	for i := range 4 {
		memory[i]++
		p.converge()
	}
}

func TestSparseFile(t *testing.T) {
	at := int64(20 << 20)
	if *large {
		at += 4 << 30
	}
	p := newPair(t, t.TempDir())
	p.connect()
	for _, text := range []string{"first copy", "by journal"} {
		check(t, writeAt(p.from+"/big", at-3, []byte(text)))
		p.send()
		check(t, p.store.Checkpoint(t.Context()))
		file, err := os.Open(p.to + "/big")
		check(t, err)
		got := make([]byte, len(text))
		_, err = file.ReadAt(got, at-3)
		if check(t, errors.Join(err, file.Close())); string(got) != text || p.sent > 1<<20 {
			t.Fatalf("the standby has %q after %d bytes", got, p.sent)
		}
	}
}

func TestWear(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var w Wear
		ops := []tree.Op{{Verb: tree.Write, Path: "0/db"}, {Verb: tree.Write, Path: "0/db"}, {Verb: tree.Write, Path: "0/log"}}
		for hour := range 4 {
			if w.Note(ops, 100<<20); w.High() != (hour > 0) || w.Excessive() != (hour == 3) || w.Busiest != "0/db" {
				t.Errorf("after %d hours: %+v", hour, w)
			}
			time.Sleep(time.Hour)
		}
		if w.Note(nil, 1<<20); w.High() || w.PerDay != 24<<20 {
			t.Errorf("after a quiet hour: %+v", w)
		}
	})
}

// No message may damage the last version, or reach beyond the folder.
func FuzzReceiver(f *testing.F) {
	file := tree.Meta{Kind: tree.File, Size: 1}
	for _, name := range []string{"0/new", "0/db", "0/out/victim", "0/../victim", "/victim", "1/x", "0"} {
		var b tree.Batch
		b.Add(tree.Op{Verb: tree.Write, Path: name, Meta: file, Data: []byte{1}})
		f.Add(`"kind":"ops"`, b.Bytes)
	}
	f.Add(`"kind":"hashes","path":"MC9kYg==","segment":4294967295`, bytes.Repeat([]byte{1}, 16))
	f.Add(`"kind":"groups"`, []byte{1})
	f.Add(`"kind":"ops","commit":{"id":"test","whole":true,"version":{"token":7,"number":9}}`, []byte{})
	f.Fuzz(func(t *testing.T, fields string, body []byte) {
		outside := t.TempDir()
		before := describe(t, outside)
		p := newPair(t, t.TempDir())
		check(t, errors.Join(writeAt(p.from+"/db", 0, []byte("one")), os.Symlink(outside, p.from+"/out")))
		p.connect()
		p.send()
		head := fmt.Sprintf("{\"stream\":%d,\"seq\":%d,%s}\n", p.sender.stream, p.sender.seq+1, fields)
		_, _ = p.receiver.Serve(t.Context(), "holder", tree.Compress([]byte(head), body))
		p.reopen()
		if p.expect(describe(t, p.from)); describe(t, outside) != before {
			t.Error("the stream has left the folder")
		}
	})
}

// Otherwise the first capture would take the damage of a large file for a write.
func TestChoiceKeepsTheHashesCertain(t *testing.T) {
	p := newPair(t, t.TempDir())
	check(t, writeAt(p.from+"/db", 0, []byte("one")))
	p.connect()
	p.converge()
	check(t, p.store.Adopt(t.Context(), dataID+".chosen"))
	p.reopen()
	if found, err := p.store.Inspect(t.Context()); err != nil || !found.Certain || found.Baseline.Get("0/db") == nil {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestFirstCopyIsPackedBeforeItIsConfirmed(t *testing.T) {
	p := newPair(t, t.TempDir())
	check(t, writeAt(p.from+"/db", 0, noise(1, 100_000)))
	p.connect()
	p.send()
	if usage := p.store.States().Usage(); usage.Bytes < 100_000 || p.sender.Packing {
		t.Errorf("the packs have %+v", usage)
	}
}
