package stream

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var cutEvery = flag.Int("cut-every", 25, "TestPowerCuts cuts the power at one in so many writes, and after each confirmation")

// The standby runs on ext4, whose writes to its device are recorded. Each state that a power cut could
// leave is mounted, and must have the last confirmed version or the next one.
func TestPowerCuts(t *testing.T) {
	testenv.Root(t)
	t.Parallel()
	recorded := filepath.Join(t.TempDir(), "disk")
	disk := lab.Disk(t, recorded)
	card := lab.NewCard(t, recorded, 16)
	p := newPair(t, card.Dir)
	check(t, writeAt(p.to+"/own", 0, []byte("only here")))
	check(t, smallfile.SyncDir(recorded))
	card.Written()
	r := rand.New(rand.NewPCG(1, 0))
	confirmedAt := []int{disk.Len()}
	versions := []string{""}
	p.connect()
	for n := range 12 {
		scramble(r, p.from, 15)
		check(t, writeAt(p.from+"/db", int64(n)*1000, noise(uint64(n), 9000)))
		if n%3 == 1 { // a Move, and a new file at its old path
			check(t, errors.Join(os.Mkdir(fmt.Sprint(p.from, "/old", n), 0o755), os.Rename(p.from+"/log", fmt.Sprint(p.from, "/old", n, "/log"))))
		}
		if n%3 < 2 {
			check(t, writeAt(p.from+"/log", 0, noise(uint64(100+n), 20_000)))
		}
		p.send()
		confirmedAt = append(confirmedAt, disk.Len())
		versions = append(versions, describe(t, p.from))
	}
	recording := powercut.NewHistory(disk.Recording(), powercut.Faults{})
	modes := []powercut.Mode{powercut.Nothing, powercut.Sectors, powercut.Blocks, powercut.Everything}
	image := filepath.Join(t.TempDir(), "image")
	var confirmed, cuts int
	for at := confirmedAt[0]; confirmed < len(versions)-1; at++ {
		mode := modes[r.IntN(len(modes))]
		if at >= confirmedAt[confirmed+1] {
			confirmed++
			mode = powercut.Nothing
		} else if at%*cutEvery != 0 {
			continue
		}
		p.close()
		card.Unmount()
		check(t, errors.Join(os.RemoveAll(image), recording.State(min(at, recording.Len()-1), mode, uint64(at)).Materialise(image)))
		card.Mount(image)
		p.reopen()
		has := 0
		if own := p.store.Copy(); own.Whole {
			has = int(own.Version.Number)
			p.expect(versions[has])
		}
		if has != confirmed && has != confirmed+1 {
			t.Fatalf("cut at %d (%v): the standby has version %d, and has confirmed %d", at, mode, has, confirmed)
		}
		if own, _ := os.ReadFile(p.to + "/own"); string(own) != "only here" && p.saved(packstore.Initial, "own") != "only here" {
			t.Fatalf("cut at %d (%v): the standby's own file is lost", at, mode)
		}
		cuts++
	}
	t.Logf("%d power cuts", cuts)
}

func TestFullDiskAndIdleFolder(t *testing.T) {
	t.Parallel()
	card := lab.NewCard(t, t.TempDir(), 16)
	p := newPair(t, card.Dir)
	check(t, writeAt(p.from+"/db", 0, noise(1, 50_000)))
	p.connect()
	p.converge()
	last := describe(t, p.from)
	check(t, errors.Join(p.store.Maintain(t.Context()), p.store.Pack(t.Context()), p.store.States().Maintain(t.Context())))
	before := card.Written()
	p.send()
	check(t, errors.Join(p.store.Maintain(t.Context()), p.store.Pack(t.Context()), p.store.States().Maintain(t.Context())))
	if written := card.Written() - before; written > 0 {
		t.Errorf("an idle folder has written %d bytes", written)
	}

	check(t, errors.Join(writeAt(card.Dir+"/other", 0, make([]byte, 7<<20)), writeAt(p.from+"/db", 10, noise(2, 2<<20))))
	if _, err := p.round(); !errors.Is(err, store.ErrFull) {
		t.Fatal(err)
	}
	if err := writeAt(card.Dir+"/other", 0, make([]byte, 16<<20)); err == nil {
		t.Fatal("another program could not fill the disk")
	}
	// ext4 reserves more for a delayed write than it takes in the end, so only allocation fills the card.
	card.Written()
	other, err := os.OpenFile(card.Dir+"/other", os.O_WRONLY, 0)
	check(t, err)
	for at := int64(0); syscall.Fallocate(int(other.Fd()), 0, at, 4096) == nil; {
		at += 4096
	}
	check(t, other.Close())
	if err := p.store.Obstacle(); !errors.Is(err, store.ErrFull) {
		t.Errorf("the standby counts as ready: %v", err)
	}
	p.close()
	if s, err := store.Open(t.Context(), p.config); err == nil {
		s.Close() // ext4 had a block left
	} else if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	check(t, os.Remove(card.Dir+"/other"))
	card.Written()
	p.reopen()
	p.expect(last)
	p.connect()
	p.converge()
}
