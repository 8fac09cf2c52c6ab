package doctor

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"sort"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

const checkSpeed = "card speed"

// The measurement overwrites SpeedWrites pages, one after the other, and syncs each, as
// the log does.
const (
	SpeedWrites = 50
	speedPage   = 4096
	speedPlace  = 4 // pages
	// speedFor limits the measurement of a slow card.
	speedFor = 8 * time.Second
)

// SpeedBytes is the number of bytes that a measurement writes.
const SpeedBytes = (SpeedWrites + speedPlace) * speedPage

// The limits for synced writes. A good card takes 3 to 15 ms, and pauses of 50 to 300 ms are usual. A
// change is committed when a majority has written it.
const (
	slowMedian  = 50 * time.Millisecond
	awfulMedian = 250 * time.Millisecond
	slowMost    = time.Second
	slowWorst   = 3 * time.Second
)

// sample is the result of the measurement.
type sample struct {
	took []time.Duration
	// pending is the duration of the write that did not end, or 0 if all writes ended.
	pending time.Duration
	err     error
}

// MeasureEnv is the environment variable with the directory in which a child process calls Measure.
const MeasureEnv = "EDGERAFT_DOCTOR_MEASURE"

// speed measures the card below dir. The agent's own database is not touched.
func speed(dir string) []Finding {
	at := storage.Nearest(dir)
	return []Finding{judgeSpeed(at, measure(at))}
}

// measure writes in a child process, because a process cannot end while one of its threads hangs in the
// kernel.
func measure(dir string) sample {
	results, out, err := os.Pipe()
	if err != nil {
		return sample{err: err}
	}
	defer results.Close()
	child := exec.Command("/proc/self/exe", "doctor")
	child.Env, child.Stdout = append(os.Environ(), MeasureEnv+"="+dir), out
	err = errors.Join(child.Start(), out.Close(), results.SetReadDeadline(time.Now().Add(speedFor)))
	if err != nil {
		return sample{err: err}
	}
	text, err := io.ReadAll(results)
	s := readSample(string(text))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.pending = speedFor
		for _, took := range s.took {
			s.pending -= took
		}
	}
	_ = child.Process.Kill()
	go func() { _ = child.Wait() }()
	return s
}

// readSample reads the output of Measure.
func readSample(text string) (s sample) {
	for line := range strings.Lines(text) {
		var took, errno int64
		if _, err := fmt.Sscan(line, &took, &errno); err != nil {
			break
		}
		if errno != 0 {
			s.err = unix.Errno(errno)
			break
		}
		s.took = append(s.took, time.Duration(took))
	}
	return s
}

// Measure is the task of the child process. It makes the writes in dir, one after the other. For each it
// prints the duration in nanoseconds and the error number, which is 0 without an error.
func Measure(out io.Writer, dir string) {
	f, err := os.CreateTemp(dir, ".doctor-*")
	if err == nil {
		// A file without a name ends with this process, also after a crash.
		err = os.Remove(f.Name())
		defer f.Close()
	}
	if err == nil {
		_, err = f.Write(make([]byte, speedPlace*speedPage))
	}
	if err == nil {
		err = f.Sync()
	}
	page := make([]byte, speedPage)
	for i := 0; i < SpeedWrites && err == nil; i++ {
		page[0] = byte(i + 1)
		began := time.Now()
		if _, err = f.WriteAt(page, int64(i%speedPlace)*speedPage); err == nil {
			err = unix.Fdatasync(int(f.Fd()))
		}
		if err == nil {
			fmt.Fprintln(out, time.Since(began).Nanoseconds(), 0)
		}
	}
	if err != nil {
		errno := unix.EIO
		errors.As(err, &errno)
		fmt.Fprintln(out, 0, int(errno))
	}
}

func judgeSpeed(dir string, s sample) Finding {
	say := func(l Level, format string, args ...any) Finding {
		return found(groupStorage, checkSpeed, l, format, args...)
	}
	switch {
	case errors.Is(s.err, fs.ErrPermission):
		return say(Note, "this user may not write into %s, so it was not measured", dir).typing("sudo edgeraft doctor")
	case errors.Is(s.err, unix.ENOSPC):
		return say(Error, "there was no room in %s for the %d KiB of the measurement", dir, SpeedBytes>>10).typing("df -h %s", dir)
	case errors.Is(s.err, unix.EROFS):
		return say(Note, "not measured: %s cannot be written", dir)
	case s.err != nil:
		return say(Error, "a synced write into %s failed: %v", dir, s.err).
			do("the card or its contacts are bad: make a backup, replace it").typing("dmesg | grep -iE 'mmc|I/O error' | tail")
	case len(s.took) == 0:
		return say(Error, "no synced write came back within %v: the disk is stuck", s.pending.Round(time.Second)).
			do("if it stays so, start the device anew, and replace the card").typing("dmesg | tail")
	}
	sort.Slice(s.took, func(i, j int) bool { return s.took[i] < s.took[j] })
	n := len(s.took)
	median, most, worst := s.took[(n-1)/2], s.took[max(n-2, 0)], s.took[n-1]
	worst = max(worst, s.pending)
	text := fmt.Sprintf("%d synced writes of 4 KiB: half within %v, all but one within %v, the slowest %v", n, short(median), short(most), short(worst))
	const better = "a better card (class A1 or A2, or industrial) makes each change as much quicker"
	switch {
	case median >= awfulMedian:
		return say(Warning, "%s. This is very slow, and each change waits for such a write on a quorum of devices", text).
			do("%s", better)
	case most >= slowMost:
		return say(Warning, "%s. It pauses often, as cards do that are worn or nearly full", text).
			do("make room on it and run fstrim; if that does not help, replace it").typing("sudo fstrim -v %s", dir)
	case median >= slowMedian:
		return say(Note, "%s. This is slow", text).do("%s", better)
	case worst >= slowWorst:
		return say(Note, "%s. Cards pause to clean up, and the cluster stands that", text)
	}
	return say(OK, "%s", text)
}

// short rounds a time to its first digits.
func short(d time.Duration) time.Duration {
	switch {
	case d >= time.Second:
		return d.Round(10 * time.Millisecond)
	case d >= 10*time.Millisecond:
		return d.Round(time.Millisecond)
	}
	return d.Round(10 * time.Microsecond)
}
