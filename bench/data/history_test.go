package data

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

var (
	historyMB    = flag.String("history-mb", "10", "sizes of the data in BenchmarkHistory, with commas between them")
	historyHours = flag.Int("history-hours", 24, "hourly states in BenchmarkHistory; at least 2")
)

// archiver keeps states of the holder's folder on a card.
type archiver interface {
	// save adds the present content as the next state. The first has the number 0.
	save()
	// space waits for the work in the background, and returns the bytes of all states.
	space() int64
	// restore returns the folder that has got a state.
	restore(state int) string
	// peak returns the largest resident size of a process so far.
	peak() int64
}

// BenchmarkHistory saves the hourly states of a day, and restores two. bench/history.sh explains the figures.
func BenchmarkHistory(b *testing.B) {
	for size := range strings.SplitSeq(*historyMB, ",") {
		mb, err := strconv.Atoi(size)
		if err != nil || mb < 1 || *historyHours < 2 {
			b.Fatalf("invalid -history-mb %q or -history-hours %d", *historyMB, *historyHours)
		}
		b.Run("sqlite-"+size, func(b *testing.B) { compareArchivers(b, recorderLoad(mb)) })
		b.Run("files-"+size, func(b *testing.B) { compareArchivers(b, filesLoad(mb)) })
		b.Run("postgres-"+size, func(b *testing.B) { compareArchivers(b, postgresLoad(mb)) })
	}
}

func compareArchivers(b *testing.B, load historyLoad) {
	seed := b.TempDir()
	load.create(&costBench{B: b}, seed)
	eachRelease(b, func(c *costBench) { c.liveDay(load, seed, newStandbyArchiver) })
	b.Run("restic", func(b *testing.B) { newCostBench(b, "").liveDay(load, seed, newResticArchiver) })
}

func (c *costBench) liveDay(load historyLoad, seed string, start func(c *costBench, cardDir string) archiver) {
	const mebibyte = 1 << 20
	began := time.Now()
	folder := c.holder.folder
	c.run("cp", "-aT", seed, folder)
	size := c.bytesBelow(folder)
	c.report(float64(size)/megabyte, "MB-data")
	card := lab.NewCard(c, c.TempDir(), 4096+int(10*size/mebibyte)) // no state ends for lack of room
	empty := card.Written()
	a := start(c, card.Dir)
	a.save()
	firstSpace := a.space()
	firstWritten := card.Written()
	c.report(float64(firstSpace)/megabyte, "MB-first-state")
	c.report(float64(firstWritten-empty)/megabyte, "MB-written-first")

	recent := *historyHours - 1 // the last version may be only in the folder
	digests := map[int]uint32{0: c.digest(folder)}
	for hour := 1; hour <= *historyHours; hour++ {
		load.work(c, folder, hour)
		a.save()
		if hour == recent {
			digests[hour] = c.digest(folder)
		}
	}
	space := a.space()
	c.report(float64(space)/megabyte, "MB-space")
	c.report(float64(space-firstSpace)/megabyte, "MB-growth")
	c.report(float64(card.Written()-firstWritten)/megabyte, "MB-written-day")
	c.report(float64(a.peak())/mebibyte, "MiB-peak")

	restore := func(state int, unit string) {
		card.DropCache()
		asked := time.Now()
		restored := a.restore(state)
		c.report(time.Since(asked).Seconds(), unit)
		if c.digest(restored) != digests[state] {
			c.Fatalf("the restore of hour %d has other content", state)
		}
		a.space() // the next restore begins at rest
	}
	restore(recent, "s-restore-recent")
	restore(0, "s-restore-oldest")
	c.report(float64(a.peak())/mebibyte, "MiB-peak-with-restores")
	c.report(time.Since(began).Seconds(), "s-benchmark")
}

// eachFile skips what is missing, or vanishes meanwhile.
func (c *costBench) eachFile(dir string, visit func(name string, size int64)) {
	c.must(filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil && info.Mode().IsRegular() {
			visit(name, info.Size())
		}
		return err
	}))
}

func (c *costBench) bytesBelow(dir string) (total int64) {
	c.eachFile(dir, func(_ string, size int64) { total += size })
	return total
}

func (c *costBench) digest(dir string) uint32 {
	sum := crc32.NewIEEE()
	c.eachFile(dir, func(name string, size int64) {
		fmt.Fprintln(sum, name[len(dir):], size)
		file, err := os.Open(name)
		c.must(err)
		_, err = io.Copy(sum, file)
		c.must(errors.Join(err, file.Close()))
	})
	return sum.Sum32()
}

// standbyArchiver is a standby whose folder and private directory lie on the card. Its agent does not write there.
type standbyArchiver struct {
	*costBench
	private string
	times   []time.Time // of the states
	memory  int64
}

// listedState has fields of `data list --json`.
type listedState struct {
	ID       uint64
	Device   string
	Time     time.Time
	Borrowed int64
}

func newStandbyArchiver(c *costBench, cardDir string) archiver {
	c.standby.folder = c.mkdir(cardDir, "folder")
	c.form(3)
	a := &standbyArchiver{costBench: c, private: cardDir + "/.folder.edgeraft"}
	a.start(c.holder)
	c.awaitRunning(c.holder)
	a.start(c.standby)
	c.awaitReady(c.standby)
	return a
}

// start sets a short --max-loss, which limits the holder's rest after it has read a large file.
func (a *standbyArchiver) start(d *costDevice) {
	a.startWrapper(d, append([]string{"--max-loss", "5s", "--data", d.folder, costLock, "--"}, idleProgram...)...)
}

func (a *standbyArchiver) save() {
	// This file grows by a byte with each state, so the size of a version tells whether it has all changes.
	marked := time.Now()
	a.must(os.WriteFile(a.holder.folder+"/hours", make([]byte, len(a.times)+1), 0o600))
	size := a.bytesBelow(a.holder.folder)
	a.await("the standby has the changes", func() error {
		has, err := a.describe(a.standby)
		if !has.Whole || has.Extent.Size != size || has.Time.Before(marked) {
			return errors.Join(err, fmt.Errorf("it has %+v with %d of %d bytes", has.Copy, has.Extent.Size, size))
		}
		a.times = append(a.times, has.Time)
		return nil
	})

	// A start replays the journal, as the end of an hour does. So would an orderly stop, but its memory could not be read.
	a.peak()
	a.standby.wrapper.Kill()
	a.start(a.standby)
	a.await("the standby has saved a state", func() error {
		if has, err := a.describe(a.standby); !has.Whole || len(has.Points) < len(a.times) {
			return errors.Join(err, fmt.Errorf("it has %d", len(has.Points)))
		}
		return nil
	})
}

func (a *standbyArchiver) states() []listedState {
	var list struct{ History []listedState }
	a.must(json.Unmarshal(a.edgeraft("data", "list", "--json", costLock), &list))
	return slices.DeleteFunc(list.History, func(s listedState) bool { return s.Device != a.standby.id })
}

func (a *standbyArchiver) space() int64 {
	s, err := a.service()
	a.must(err)
	if s.Device == a.standby.id { // after a restore; a holder packs nothing
		a.awaitReady(a.holder)
	} else {
		a.awaitReady(a.standby)
		a.await("the states borrow nothing", func() error {
			if states := a.states(); len(states) == 0 || slices.ContainsFunc(states, func(s listedState) bool { return s.Borrowed > 0 }) {
				time.Sleep(200 * time.Millisecond) // spares the processor
				return fmt.Errorf("%+v", states)
			}
			return nil
		})
	}
	return a.bytesBelow(a.private+"/history") + a.bytesBelow(a.private+"/points")
}

func (a *standbyArchiver) restore(state int) string {
	states := a.states()
	i := slices.IndexFunc(states, func(s listedState) bool { return !s.Time.Before(a.times[state]) })
	if i < 0 {
		a.Fatalf("no state has the time %v: %+v", a.times[state], states)
	}
	a.edgeraft("data", "restore", "--yes", costLock, "--id", fmt.Sprint(states[i].ID))
	a.awaitRunning(a.standby)
	return a.standby.folder
}

func (a *standbyArchiver) peak() int64 {
	a.memory = max(a.memory, a.standby.wrapper.PeakMemory())
	return a.memory
}

// resticArchiver has a repository with the default compression on the card.
type resticArchiver struct {
	*costBench
	cardDir   string
	snapshots []string
	memory    int64
}

func newResticArchiver(c *costBench, cardDir string) archiver {
	lab.NeedCommand(c, "restic", "restic")
	a := &resticArchiver{costBench: c, cardDir: cardDir}
	a.restic("init", "--repository-version=2")
	return a
}

// restic returns the last line of the output.
func (a *resticArchiver) restic(args ...string) []byte {
	cmd := exec.Command("restic", append([]string{"--no-cache", "--quiet", "--repo", a.cardDir + "/repository"}, args...)...)
	cmd.Dir = a.holder.folder
	cmd.Env = []string{"RESTIC_PASSWORD=benchmark", "TMPDIR=" + os.TempDir()}
	out, err := cmd.CombinedOutput()
	if err != nil {
		a.Fatalf("%v: %v: %s", cmd, err, out)
	}
	a.memory = max(a.memory, int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)<<10)
	text := strings.TrimSpace(string(out))
	return []byte(text[strings.LastIndex(text, "\n")+1:])
}

func (a *resticArchiver) save() {
	var summary struct {
		ID string `json:"snapshot_id"`
	}
	a.must(json.Unmarshal(a.restic("backup", "--json", "."), &summary))
	a.snapshots = append(a.snapshots, summary.ID)
}

func (a *resticArchiver) space() int64 { return a.bytesBelow(a.cardDir + "/repository") }

func (a *resticArchiver) restore(state int) string {
	target := a.mkdir(a.cardDir, fmt.Sprint("restored-", state))
	a.restic("restore", a.snapshots[state], "--target", target)
	a.run("sync", "--file-system", target) // edgeraft flushes too
	return target
}

func (a *resticArchiver) peak() int64 { return a.memory }
