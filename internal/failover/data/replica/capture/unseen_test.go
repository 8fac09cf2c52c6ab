package capture

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

func inMemory(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "capture")
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	return dir
}

// open makes this process the program, with an open file.
func (h *holder) open(name string, flags int) *os.File {
	h.pids = []int{os.Getpid()}
	file, err := os.OpenFile(h.path(name), flags, 0)
	check(h, err)
	h.Cleanup(func() { _ = file.Close() })
	return file
}

// mapFile maps blocks 0 and 1, because a mapping begins at a page, which may be larger than a block. It reads block 1
// through the mapping, after which tmpfs notices no write to it.
func (h *holder) mapFile(file *os.File) []byte {
	memory, err := unix.Mmap(int(file.Fd()), 0, 2*tree.BlockSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	check(h, err)
	if memory[tree.BlockSize] == 0 {
		h.Fatal("the block is empty")
	}
	return memory
}

func TestMappedFileOnTmpfs(t *testing.T) {
	h := newHolder(t, inMemory(t))
	h.write("f", 1, 'a')
	file := h.open("f", os.O_RDWR)
	h.capture()
	memory := h.mapFile(file)
	copy(memory[tree.BlockSize:], filled('b'))
	check(t, unix.Munmap(memory))
	h.expect("f", 1, hashOf('b'))

	memory = h.mapFile(file)
	check(t, file.Close())
	copy(memory[tree.BlockSize:], filled('c'))
	h.expect("f", 1, hashOf('c'))

	clear(h.unsettled.read) // as after settleTime
	copy(memory[tree.BlockSize:], filled('d'))
	check(t, unix.Munmap(memory))
	h.expect("f", 1, hashOf('d'))
	h.expectSuspects()
}

// A direct write that ends after the read leaves what misremember does: other content, and the same stamp.
func TestDirectWriteEndsLate(t *testing.T) {
	for name, end := range map[string]func(h *holder, file *os.File){
		"open":   func(*holder, *os.File) {},
		"closed": func(h *holder, file *os.File) { check(h, file.Close()); h.pids = nil; h.mapped = mapped{} },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHolder(t, t.TempDir())
			h.write("f", 1, 'b')
			file := h.open("f", os.O_WRONLY|unix.O_DIRECT)
			h.capture()
			h.misremember("f")
			end(h, file)
			h.expect("f", 1, hashOf('b'))
		})
	}
}

func TestLargeFileWithDirectWrites(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.write("f", 1, 'b')
	check(t, h.open("f", os.O_WRONLY|unix.O_DIRECT).Truncate(maxConfirmedBytes+1))
	h.capture()
	h.misremember("f")
	h.expect("f", 1, hashOf('b'))
}

func TestDifferenceInAMappedFileIsASuspect(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.write("f", 1, 'b')
	defer unix.Munmap(h.mapFile(h.open("f", os.O_RDWR)))
	h.capture()
	h.misremember("f")
	h.Scrub(t.Context())
	h.expect("f", 1, hashOf('b'))
	h.expectSuspects("0/f")
}

func TestWritesThroughANameOutside(t *testing.T) {
	h := newHolder(t, t.TempDir())
	outside := &holder{T: t, dir: t.TempDir()}
	h.write("f", 0, 'a')
	h.capture()
	check(t, os.Link(h.path("f"), outside.path("f")))
	for _, b := range []byte("bc") {
		outside.write("f", 0, b)
		h.expect("f", 0, hashOf(b))
	}
}

func TestWriteThroughANewNameInside(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.write("f", 0, 'a')
	h.capture()
	for range filesPerPoll + 1 {
		h.links.unpolled = append(h.links.unpolled, "0/other")
	}
	check(t, os.Link(h.path("f"), h.path("second")))
	h.write("second", 0, 'b')
	h.expect("f", 0, hashOf('b'))
}

func TestNotes(t *testing.T) {
	h := newHolder(t, t.TempDir(), "*.log")
	for _, name := range []string{"CURRENT", "a", "b"} {
		h.write(name, 0, 'a')
	}
	check(t, errors.Join(unix.Chmod(h.path("a"), 0o4755), unix.Chmod(h.path("b"), 0o4755),
		os.Symlink("../x", h.path("out")), os.Symlink("a", h.path("in")), os.Symlink(h.path("a"), h.path("absolute"))))
	h.capture()
	want := fmt.Sprintf("[%s (%s) %s (%s and 1 more) %s (%s)]",
		noteTexts[0].text, h.path("CURRENT"), noteTexts[1].text, h.path("a"), noteTexts[4].text, h.path("out"))
	if got := fmt.Sprint(h.Notes()); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	check(t, errors.Join(os.Remove(h.path("CURRENT")), os.Remove(h.path("out")), os.Remove(h.path("a")), os.Chmod(h.path("b"), 0o755)))
	if h.capture(); h.Notes() != nil {
		t.Errorf("%q remain", h.Notes())
	}
}

func TestHopelessPauseIsNotRepeated(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.Subscribe()
	h.lastAttempt = 2 * MaxPause
	if !h.mayPause() {
		t.Error("the first pause is not tried")
	}
	if h.pauseFailed = true; h.mayPause() {
		t.Error("a pause that is too short is repeated")
	}
	if h.lastAttempt = MaxPause / 2; !h.mayPause() {
		t.Error("a pause that would do is not tried")
	}
}
