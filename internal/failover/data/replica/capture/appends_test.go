package capture

import (
	"bytes"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const logBlocks = minAppendBytes / tree.BlockSize

// newLog returns a holder with a version of a large log that is open for appending.
func newLog(t *testing.T) (*holder, *os.File) {
	h := newHolder(t, t.TempDir())
	check(t, os.WriteFile(h.path("log"), bytes.Repeat(filled('a'), logBlocks), 0o644))
	log := h.open("log", os.O_WRONLY|os.O_APPEND)
	h.capture()
	return h, log
}

func (h *holder) append(log *os.File, content []byte) {
	h.Helper()
	_, err := log.Write(content)
	check(h, err)
}

func TestAppenderThatRewritesItsLog(t *testing.T) {
	for name, rewrite := range map[string]func(*holder, *os.File){
		"truncation": func(h *holder, log *os.File) {
			check(h, log.Truncate(0))
			h.append(log, filled('b'))
			h.append(log, bytes.Repeat(filled('a'), logBlocks-1))
		},
		"without O_APPEND for a moment": func(h *holder, log *os.File) {
			_, err := unix.FcntlInt(log.Fd(), unix.F_SETFL, 0)
			check(h, err)
			_, err = unix.Pwrite(int(log.Fd()), filled('b'), 0)
			check(h, err)
			_, err = unix.FcntlInt(log.Fd(), unix.F_SETFL, unix.O_APPEND)
			check(h, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, log := newLog(t)
			rewrite(h, log)
			h.append(log, filled('c'))
			h.expect("log", 0, hashOf('b'))
			h.expect("log", logBlocks, hashOf('c'))
			h.expectSuspects()
		})
	}
}

func TestLogMayGrowWhileItsOldPartIsRead(t *testing.T) {
	h, log := newLog(t)
	h.append(log, filled('b'))
	h.between = func(step string) {
		if step == "before the appends are confirmed" {
			h.append(log, filled('c'))
		}
	}
	h.expect("log", logBlocks, hashOf('b'))
	if size := h.Index().Get("0/log").Size; size != minAppendBytes+tree.BlockSize {
		t.Errorf("the version has %d bytes", size)
	}
	h.expect("log", logBlocks+1, hashOf('c'))
}

// The new directory is not watched yet, so the write has no event.
func TestWriteUnderTheOldDateInANewDirectory(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.Allowance = 0
	h.write("f", 1, 'g')
	h.capture()
	date := h.Index().Get("0/f").Date()
	check(t, os.Mkdir(h.path("d"), 0o755))
	check(t, os.Rename(h.path("f"), h.path("d/f")))
	h.write("d/f", 1, 'n')
	check(t, os.Chtimes(h.path("d/f"), date, date))
	h.expect("d/f", 1, hashOf('n'))
}
