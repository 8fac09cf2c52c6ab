package data

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// The programs take the path of their file, and keep it open.
const (
	appendScript = `exec 3>>"$0"; while sleep 1; do echo "the door is closed, and it is 21 degrees" >&3; done`
	pokeScript   = `import os, random, sys, time
file = os.open(sys.argv[1], os.O_WRONLY)
while True:
    os.pwrite(file, b"x", random.randrange(os.fstat(file).st_size))
    time.sleep(1)`
)

// BenchmarkCostRename renames a folder of large files. The cards are not throttled, and their cache is empty.
// The content compresses to about a hundredth, which keeps the first copy short.
func BenchmarkCostRename(b *testing.B) {
	eachRelease(b, func(c *costBench) {
		const files = 100
		size := scaled(1000 * megabyte)
		c.useCards(size)
		dir := c.mkdir(c.holder.folder, "before")
		for n := range files {
			c.writeText(fmt.Sprint(dir, "/", n), size/files)
		}
		c.form(1)
		c.startBoth(idleProgram, idleProgram)
		counters := func() map[string]int64 {
			n := map[string]int64{"sent": c.net.Sent(1)}
			for role, d := range map[string]*costDevice{"holder": c.holder, "standby": c.standby} {
				n["written-"+role] = d.card.Written()
				n["read-"+role], _ = d.card.Counters()
			}
			return n
		}
		for _, d := range c.devices() {
			d.card.DropCache()
		}
		before := counters()
		renamed := time.Now()
		c.must(os.Rename(dir, c.holder.folder+"/after"))
		c.report(c.awaitVersion(renamed), "s")
		for name, after := range counters() {
			c.report(float64(after-before[name])/megabyte, "MB-"+name)
		}
		// The standby may put off the work in its folders until a move.
		c.checkCopy()
		c.report(float64(c.holder.card.Written()-before["written-standby"])/megabyte, "MB-written-standby-with-move")
	})
}

// awaitVersion returns the seconds until the standby has a version from after this time.
func (c *costBench) awaitVersion(after time.Time) float64 {
	c.Helper()
	return c.await("the standby has a new version", func() error {
		if has, err := c.describe(c.standby); !has.Whole || !has.Time.After(after) {
			return errors.Join(err, fmt.Errorf("it has %+v", has.Copy))
		}
		return nil
	})
}

// BenchmarkCostAppend adds a line a second to a large log.
func BenchmarkCostAppend(b *testing.B) {
	eachRelease(b, func(c *costBench) {
		log := c.holder.folder + "/log"
		c.writeText(log, scaled(1000*megabyte))
		c.follow("sh", "-c", appendScript, log)
	})
}

// BenchmarkCostSparse changes a byte a second in a sparse file.
func BenchmarkCostSparse(b *testing.B) {
	eachRelease(b, func(c *costBench) {
		image := c.holder.folder + "/image"
		c.writeText(image, 4096)
		c.must(os.Truncate(image, scaled(2<<30)))
		c.follow("python3", "-c", pokeScript, image)
	})
}

// follow reports what the holder reads for each version of a program's changes, and the age of the standby's copy.
func (c *costBench) follow(program ...string) {
	c.form(1)
	c.startBoth(program, idleProgram)
	c.awaitVersion(time.Now())
	last, err := c.describe(c.standby)
	c.must(err)
	read := c.holder.wrapper.BytesRead()
	var versions int
	var worst time.Duration
	began := time.Now()
	// The count ends with a version, so that it has the whole work for each.
	for time.Since(began) < *costLasts {
		c.awaitVersion(last.Time)
		worst = max(worst, time.Since(last.Time))
		last, err = c.describe(c.standby)
		c.must(err)
		versions++
	}
	c.report(float64(c.holder.wrapper.BytesRead()-read)/1e3/float64(versions), "kB-read/version")
	c.report(time.Since(began).Seconds()/float64(versions), "s/version")
	c.report(worst.Seconds(), "s-worst-lag")
	c.checkCopy()
}

// BenchmarkCostWear counts the writes to the holder's card, with those of its agent, for one log line a second.
// The kernel writes a changed page back after 30 s, so the count lasts for twice that time at the full scale.
// The three cases run side by side.
func BenchmarkCostWear(b *testing.B) {
	eachRelease(b, func(followed *costBench) {
		plain := newCostBench(followed.B, followed.release)
		alone := newCostBench(followed.B, followed.release)
		cases := map[string]*costBench{"without-data": plain, "no-standby": alone, "with-standby": followed}
		for _, c := range cases {
			c.useCards(0)
			c.form(1)
			program := []string{"sh", "-c", appendScript, c.holder.folder + "/log"}
			switch c {
			case plain:
				c.startWrapper(c.holder, append([]string{costLock, "--"}, program...)...)
			case alone:
				c.wrap(c.holder, program...)
			default:
				c.startBoth(program, idleProgram)
			}
			c.awaitRunning(c.holder)
		}
		lasts := max(*costLasts, time.Duration(scaled(int64(time.Minute))))
		time.Sleep(lasts / 2) // the agents store the addresses of their peers once
		before := map[*lab.Card]int64{}
		for _, c := range cases {
			before[c.holder.card] = c.holder.card.Written()
		}
		time.Sleep(lasts)
		for name, c := range cases {
			followed.report(float64(c.holder.card.Written()-before[c.holder.card])/1e3/lasts.Seconds(), "kB/s-"+name)
			c.checkCalm()
		}
		followed.checkCopy()
	})
}
