package data

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/service"
)

// archiveEvent is a line in the record of testdata/archive.py.
type archiveEvent struct {
	kind    string
	seconds float64
	beats   int
}

// BenchmarkCostMove moves a large SQLite database between slow cards, and then reboots the standby. The
// program closes its database on SIGTERM, or just dies.
func BenchmarkCostMove(b *testing.B) {
	for _, ending := range []string{"closes", "dies"} {
		b.Run(ending, func(b *testing.B) { eachRelease(b, func(c *costBench) { c.moveDatabase(ending) }) })
	}
}

func (c *costBench) moveDatabase(ending string) {
	program, record := c.makeDatabase(scaled(4000*megabyte), ending)
	for _, d := range c.devices() {
		d.memory = lab.NewMemory(c)
	}
	c.form(3) // no reboot hits the leader
	c.startBoth(program(c.holder), program(c.standby))
	c.slowCards()
	for _, d := range c.devices() {
		d.memory.Limit(max(150, int(scaled(512)))) // so that a second read comes from the card too
	}
	c.checkCalm()

	reads := c.countReads()
	c.report(c.move(), "s-move")
	moved := time.Now()
	c.report(c.downtime(record), "s-down")
	reads("until-start")
	c.awaitVersion(moved) // until then it is ready only for the data of its own run
	c.awaitReady(c.standby)
	c.report(time.Since(moved).Seconds(), "s-old-holder-ready")
	reads("until-ready")

	c.shutDown(c.standby)
	reads = c.countReads()
	booted := time.Now()
	c.standby.Start()
	c.wrap(c.standby, program(c.standby)...)
	c.awaitReady(c.standby)
	c.report(time.Since(booted).Seconds(), "s-rebooted-shown-ready") // it may still read, and fall behind meanwhile
	c.awaitVersion(booted)
	c.awaitReady(c.standby)
	c.report(time.Since(booted).Seconds(), "s-rebooted-ready")
	reads("after-reboot")
	c.checkCalm()

	for _, d := range c.devices() {
		d.card.Throttle(0)
	}
	c.move() // back, so that the check covers both copies
	c.run("python3", "testdata/archive.py", "check", c.holder.folder+"/db")
}

// BenchmarkCostDowntime moves 1 GB of SQLite between slow cards. The database fits into the memory, but is not in it.
func BenchmarkCostDowntime(b *testing.B) {
	var before float64
	b.Run(lab.LastRelease, func(b *testing.B) {
		c := newCostBench(b, lab.ReleaseBinary(b, lab.LastRelease))
		c.releaseLimit = *costLimit // without its figure there is no ratio
		before = c.moveUncached()
	})
	b.Run("present", func(b *testing.B) {
		c := newCostBench(b, "")
		down := c.moveUncached()
		if before > 0 {
			c.report(down/before, "of-"+lab.LastRelease)
		}
	})
}

// moveUncached returns the downtime in seconds.
func (c *costBench) moveUncached() float64 {
	program, record := c.makeDatabase(scaled(1000*megabyte), "closes")
	c.form(3)
	c.startBoth(program(c.holder), program(c.standby))
	c.slowCards()
	reads := c.countReads()
	c.report(c.move(), "s-move")
	down := c.downtime(record)
	c.report(down, "s-down")
	reads("until-start")
	for _, d := range c.devices() {
		d.card.Throttle(0)
	}
	c.run("python3", "testdata/archive.py", "check", c.holder.folder+"/db")
	return down
}

// makeDatabase puts a database on the holder's card. It returns the program for it, and the path of its record.
func (c *costBench) makeDatabase(size int64, ending string) (program func(*costDevice) []string, record string) {
	c.useCards(size)
	c.run("python3", "testdata/archive.py", "make", c.holder.folder+"/db", fmt.Sprint(size))
	record = c.TempDir() + "/record"
	return func(d *costDevice) []string {
		return []string{"python3", "testdata/archive.py", "run", d.folder + "/db", record, ending}
	}, record
}

// downtime returns the seconds between the first two runs of the program.
func (c *costBench) downtime(record string) float64 {
	events := c.awaitEvents(record, 3)
	end := events[1]
	start := events[2]
	if end.kind != "end" || start.beats != end.beats {
		c.Fatalf("the move has lost commits, or killed the program: %+v", events)
	}
	return start.seconds - end.seconds
}

// countReads returns a function that reports what both cards have read since its last call.
func (c *costBench) countReads() func(step string) {
	total := func() int64 {
		one, _ := c.holder.card.Counters()
		two, _ := c.standby.card.Counters()
		return one + two
	}
	last := total()
	return func(step string) {
		now := total()
		c.report(float64(now-last)/megabyte, "MB-read-"+step)
		last = now
	}
}

func (c *costBench) awaitEvents(record string, count int) (events []archiveEvent) {
	c.Helper()
	c.await("the program records its start", func() error {
		text, err := os.ReadFile(record)
		events = nil
		for line := range strings.Lines(string(text)) {
			var e archiveEvent
			if _, err := fmt.Sscanf(line, "%s %f %d\n", &e.kind, &e.seconds, &e.beats); err != nil {
				return err
			}
			events = append(events, e)
		}
		if len(events) < count {
			return errors.Join(err, fmt.Errorf("the record has %+v", events))
		}
		return nil
	})
	return events
}

// shutDown ends a standby cleanly and mounts its card again. It waits until the device no longer counts as ready.
func (c *costBench) shutDown(d *costDevice) {
	c.Helper()
	c.must(syscall.Kill(d.wrapper.PID(), syscall.SIGTERM))
	c.await("the wrapper ends", func() error {
		if d.wrapper.Running() {
			return errors.New("it runs")
		}
		return nil
	})
	c.await("the standby is missed", func() error {
		s, err := c.service()
		if b, _ := service.StandbyOn(s, d.id); b.Ready {
			return errors.New("it counts as ready")
		}
		return err
	})
	d.Process.Terminate(time.Minute)
	d.card.Remount()
}
