package capture

import (
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// A round takes no longer than the patience. Where it cannot, it is as fast as pollForLinks, and sweeps keep their pace.
func TestRoundKeepsThePatience(t *testing.T) {
	for _, patience := range []time.Duration{2500 * time.Millisecond, 30 * time.Second, time.Hour} {
		for entries := 1; entries < 1e6; entries += entries/3 + 1 {
			p := paceOf(entries, quietAfter, patience)
			round := time.Duration((entries+p.batch-1)/p.batch) * p.step
			polling := time.Duration(entries/filesPerPoll) * Interval
			if round > max(patience, polling+p.step) || (round > patience && p.sweep > paceOf(entries, 0, 0).sweep) {
				t.Errorf("with a patience of %v, a round of %d entries takes %v", patience, entries, round)
			}
		}
	}
}

func TestOnlyQuietFoldersAreSearchedSlowly(t *testing.T) {
	busy := pace{sweep: 31 * time.Second, list: listEvery}
	if got := paceOf(200, quietAfter-1, time.Minute); got != busy {
		t.Errorf("after a change, the pace is %+v", got)
	}
	if got := paceOf(200, time.Hour, 0); got != busy {
		t.Errorf("without patience, the pace is %+v", got)
	}
	if got := paceOf(200, quietAfter, time.Minute); got.step != stepEvery || got.batch > 20 || got.sweep < 5*time.Minute || got.list != time.Minute {
		t.Errorf("in quiet folders, the pace is %+v", got)
	}
}

// countingProgram counts how often its processes are listed.
type countingProgram struct {
	Program
	lists int
}

func (p *countingProgram) Processes() []int {
	p.lists++
	return p.Program.Processes()
}

// newQuietHolder returns a holder whose file "d/f" has not changed for long. No slow search is due within a test.
func newQuietHolder(t *testing.T, dir string) *holder {
	h := newHolder(t, dir)
	check(t, os.Mkdir(h.path("d"), 0o755))
	h.write("d/f", 1, 'a')
	h.Patience = 24 * time.Hour
	h.capture()
	h.rest()
	return h
}

// rest lets the last change and the last list age, and makes as many versions as follow the start of a watch.
func (h *holder) rest() {
	for range 4 {
		h.age()
		h.capture()
	}
	h.age()
}

func (h *holder) age() {
	h.changed = h.succeeded.Add(-quietAfter)
	h.mapped.listed = time.Now().Add(-listEvery)
}

func TestQuietFoldersNeedNoListOfOpenFiles(t *testing.T) {
	h := newQuietHolder(t, t.TempDir())
	program := &countingProgram{Program: h}
	h.program = program
	if h.rest(); program.lists > 0 {
		t.Errorf("the processes were listed %d times", program.lists)
	}
}

func TestFileThatIsMappedInQuietFolders(t *testing.T) {
	for name, dir := range map[string]func(testing.TB) string{"disk": testenv.DiskDir, "tmpfs": inMemory} {
		t.Run(name, func(t *testing.T) {
			h := newQuietHolder(t, dir(t))
			h.mapAndExpect("d/f")
		})
	}
}

func TestFileThatIsMappedInALaterDirectory(t *testing.T) {
	h := newQuietHolder(t, t.TempDir())
	check(t, os.Mkdir(h.path("later"), 0o755))
	h.write("later/f", 1, 'a')
	h.capture()
	h.rest()
	h.mapAndExpect("later/f")
}

// mapAndExpect writes to a file without an event, and expects that in the next version.
func (h *holder) mapAndExpect(name string) {
	h.Helper()
	memory := h.mapFile(h.open(name, os.O_RDWR))
	defer unix.Munmap(memory)
	copy(memory[tree.BlockSize:], filled('b'))
	h.expect(name, 1, hashOf('b'))
}

// roundSoon makes a whole round due, and returns the times that are reported as overlooked.
func (h *holder) roundSoon() *[]time.Time {
	var overlooked []time.Time
	h.Overlooked = func(since time.Time) { overlooked = append(overlooked, since) }
	h.round = round{}
	h.Patience = stepEvery
	return &overlooked
}

func TestRoundFindsAWriteThroughANameThatIsGone(t *testing.T) {
	h := newQuietHolder(t, t.TempDir())
	outside := &holder{T: t, dir: t.TempDir()}
	check(t, os.Link(h.path("d/f"), outside.path("f")))
	before := time.Now()
	outside.write("f", 1, 'b')
	check(t, os.Remove(outside.path("f")))
	overlooked := h.roundSoon()
	h.expect("d/f", 1, hashOf('b'))
	if len(*overlooked) != 1 || (*overlooked)[0].After(before) {
		t.Errorf("the write at %v was overlooked since %v", before, *overlooked)
	}
}

func TestChangeWithAnEventWasNotOverlooked(t *testing.T) {
	for name, change := range map[string]func(h *holder){
		"write":  func(h *holder) { h.write("d/f", 1, 'b') },
		"rename": func(h *holder) { check(h, os.Rename(h.path("d"), h.path("e"))) },
	} {
		h := newQuietHolder(t, t.TempDir())
		change(h)
		overlooked := h.roundSoon()
		if h.capture(); len(*overlooked) > 0 {
			t.Errorf("a %s counts as overlooked", name)
		}
	}
}

func TestRoundFindsAMount(t *testing.T) {
	testenv.Root(t)
	h := newQuietHolder(t, t.TempDir())
	check(t, unix.Mount("none", h.path("d"), "tmpfs", 0, ""))
	defer unix.Unmount(h.path("d"), unix.MNT_DETACH)
	h.roundSoon()
	if _, err := h.Capture(t.Context()); err == nil || !strings.Contains(err.Error(), "mounted there") {
		t.Errorf("the capture gives %v", err)
	}
}

func TestQuietFoldersKeepNoBlocks(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.Patience = time.Hour
	defer h.Subscribe().Close()
	h.write("f", 0, 'a')
	h.capture()
	var block tree.Block
	if h.capture(); !h.cache.Get(hashOf('a'), &block) {
		t.Error("a new block is not in the cache")
	}
	if h.rest(); h.cache.Get(hashOf('a'), &block) {
		t.Error("an old block is in the cache")
	}
}

// A sender may still need the blocks of the last version, which the program has overwritten meanwhile.
func TestTimeWithoutAVersionIsNotQuiet(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.Patience = time.Hour
	defer h.Subscribe().Close()
	h.write("f", 0, 'a')
	h.capture()
	h.changed = h.changed.Add(-time.Minute)
	h.succeeded = h.changed
	h.write("f", 0, 'b')
	if h.capture(); !h.cache.Get(hashOf('a'), new(tree.Block)) {
		t.Error("the block of the last version is gone")
	}
}
