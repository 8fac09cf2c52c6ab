package outbox

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// promise is what the card must have from a position of its recording on.
type promise struct {
	from int
	// The jobs before swept must be gone, and those from needed up to added must be there. Those between are doubtful.
	swept, needed, added int
}

func recordedDisk(t *testing.T) (*powercut.Disk, string) {
	testenv.Slow(t)
	dir := filepath.Join(t.TempDir(), "data")
	return lab.Disk(t, dir), dir
}

// afterEachCut opens the outbox after a power cut at each position of a recording, with each kind of torn write.
func afterEachCut(t *testing.T, disk *powercut.Disk, first int, check func(at int, mode powercut.Mode, b *Box)) {
	history := powercut.NewHistory(disk.Recording(), powercut.Faults{})
	dir := filepath.Join(t.TempDir(), "data")
	for at := first; at < history.Len() && !t.Failed(); at++ {
		seen := map[uint64]bool{}
		for _, mode := range powercut.Modes() {
			card := history.State(at, mode, 1)
			if seen[card.Sum()] {
				continue
			}
			seen[card.Sum()] = true
			must(t, os.RemoveAll(dir))
			must(t, card.Materialise(dir))
			check(at, mode, openIn(t, dir))
		}
	}
}

func TestPowerCutAtEveryWrite(t *testing.T) {
	t.Parallel()
	disk, dir := recordedDisk(t)
	b := openIn(t, dir)
	promises := []promise{{}}
	var now promise
	note := func() {
		now.from = disk.Len()
		promises = append(promises, now)
	}
	add := func(jobs int) {
		for range jobs {
			p := putOf(fmt.Sprint(now.added))
			p.Command = fmt.Appendf(p.Command, " %s", strings.Repeat("x", []int{1100, 1100, 900, 1100, 1100, 1100, 5000}[now.added%7]))
			must(t, b.Add(p))
			now.added++
			note()
		}
	}
	remove := func(jobs int, do func()) {
		now.needed += jobs
		note()
		do()
		now.swept = now.needed
		note()
	}
	sweep := func(jobs int) {
		forward(b, jobsOf(t, b)[:jobs])
		remove(jobs, func() { must(t, b.sweepAll()) })
	}
	add(24)
	sweep(2)
	sweep(13)
	add(10)
	sweep(19)
	add(20)
	firstDropped := now.needed
	remove(20, func() { _, err := b.Drop("q"); must(t, err) })
	add(2)

	afterEachCut(t, disk, 0, func(at int, mode powercut.Mode, b *Box) {
		i := slices.IndexFunc(append(promises, promise{from: at + 1}), func(p promise) bool { return p.from > at })
		want := promises[i-1]
		var got []int
		for _, j := range jobsOf(t, b) {
			var n int
			_, err := fmt.Sscan(string(j.Command), &n)
			must(t, err)
			if n < want.swept || (len(got) > 0 && n != got[len(got)-1]+1) {
				t.Errorf("a cut at %d (%v) brings job %d after %v, against %+v", at, mode, n, got, want)
			}
			got = append(got, n)
		}
		for n := range want.added {
			isWaiting := slices.Contains(got, n)
			isDropped := n >= firstDropped && n < want.needed
			isKnown := b.Knows(fmt.Sprint(n))
			if (n >= want.needed && !isWaiting) || (!isDropped && !isKnown) || (isDropped && !isWaiting && isKnown) {
				t.Errorf("after a cut at %d (%v), job %d waits: %v, its key is known: %v, against %+v", at, mode, n, isWaiting, isKnown, want)
			}
		}
		// What the cut has left must not pass for damage later, either.
		must(t, b.Add(Put{Job: Job{Queue: "q", Command: make([]byte, maxSegmentBytes/4)}}))
		_, err := b.Drop("q")
		must(t, err)
		b = openIn(t, filepath.Dir(b.folder.path))
		// Only a card that turns a block into garbage has done damage.
		if b.Damaged() != "" && mode != powercut.Garbage {
			t.Errorf("a cut at %d (%v) counts as damage", at, mode)
		}
	})
}

func TestPowerCutAtEveryWriteOfABatch(t *testing.T) {
	t.Parallel()
	disk, dir := recordedDisk(t)
	b := openIn(t, dir)
	const jobs = 20
	for range 6 {
		must(t, b.Add(batchOf(t, slices.Repeat([]string{strings.Repeat("x", 200)}, jobs)...)))
	}
	afterEachCut(t, disk, 0, func(at int, mode powercut.Mode, b *Box) {
		if got := len(valuesOf(jobsOf(t, b))); got%jobs != 0 && (mode != powercut.Garbage || b.Damaged() == "") {
			t.Errorf("a cut at %d (%v) leaves %d jobs, which is a part of a batch", at, mode, got)
		}
	})
}

func TestPowerCutAtEveryWriteOfTheConversion(t *testing.T) {
	t.Parallel()
	disk, dir := recordedDisk(t)
	want := writeDatabase(t, dir, 12, 30_000)
	first := disk.Len()
	openIn(t, dir)
	afterEachCut(t, disk, first, func(at int, mode powercut.Mode, b *Box) {
		if got := valuesOf(jobsOf(t, b)); !slices.Equal(got, want) || !b.Knows("forwarded") || !b.Knows("job 0") {
			t.Errorf("a cut at %d (%v) leaves %d of %d jobs, and %d keys", at, mode, len(got), len(want), len(b.keys.inOrder))
		}
	})
}

func TestAConversionWithoutRoomKeepsTheDatabase(t *testing.T) {
	t.Parallel()
	disk, dir := recordedDisk(t)
	want := writeDatabase(t, dir, 3, 10)
	disk.Fail(func(e powercut.Event) syscall.Errno {
		if e.Kind == powercut.Write {
			return syscall.ENOSPC
		}
		return 0
	})
	b := Open(storageIn(dir))
	disk.Fail(nil)
	if err := b.Add(putOf("would overtake")); err == nil || !slices.Equal(valuesOf(jobsOf(t, openIn(t, dir))), want) {
		t.Errorf("a put gets %v, or jobs are lost", err)
	}
}
