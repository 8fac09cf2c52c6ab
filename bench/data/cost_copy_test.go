package data

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// copyCase is the content of a first copy, and the link that it crosses.
type copyCase struct {
	name        string
	bytes       int64 // in one file of random data
	files       int64 // small ones in one directory
	megabits    int   // 0: unlimited
	roundTrip   time.Duration
	loss        float64 // percent in each direction
	lostBatches bool    // the standby loses all batches of UDP packets
}

// BenchmarkCostFirstCopy measures the time from the standby's start until its copy is whole. The processor
// time runs from the holder's first read until the standby is ready, so it includes the packs for restore points.
func BenchmarkCostFirstCopy(b *testing.B) {
	size := scaled(150 * megabyte)
	for _, k := range []copyCase{
		{name: "unlimited", bytes: size},
		{name: "files", files: scaled(50_000)},
		{name: "100Mbit", bytes: size, megabits: 100},
		{name: "lossy", bytes: size, megabits: 100, roundTrip: 20 * time.Millisecond, loss: 1},
		{name: "lostBatches", bytes: size, lostBatches: true},
	} {
		b.Run(k.name, func(b *testing.B) {
			eachRelease(b, k.edgeraft)
			b.Run("rsync", func(b *testing.B) { k.rsync(newCostBench(b, "")) })
		})
	}
}

func (k copyCase) prepare(c *costBench) {
	if k.bytes > 0 {
		c.writeRandom(c.holder.folder+"/random", k.bytes)
	}
	c.writeSmallFiles(c.holder.folder, 0, k.files, k.files)
	c.run("sync", "--file-system", c.holder.folder)
	if k.megabits > 0 {
		c.net.Limit(1, k.megabits)
	}
	if k.lostBatches {
		c.net.LoseBatches(2)
	}
	if k.roundTrip > 0 {
		c.net.Delay(2, k.roundTrip, k.loss)
	}
}

func (k copyCase) report(c *costBench, seconds float64) {
	c.report(seconds, "s")
	if k.bytes > 0 {
		c.report(float64(c.net.Sent(1))/float64(k.bytes), "sent/size")
	}
	if k.megabits > 0 {
		c.report(100*float64(8*k.bytes)/seconds/(float64(k.megabits)*1e6), "%-of-link")
	}
}

func (k copyCase) edgeraft(c *costBench) {
	k.prepare(c)
	c.form(1) // the leader's heartbeats share the link with the copy
	agents := func() time.Duration { return c.holder.Process.CPU() + c.standby.Process.CPU() }
	before := agents()
	c.wrap(c.holder, idleProgram...)
	c.awaitRunning(c.holder)
	seconds := c.firstCopy(idleProgram...)
	c.awaitReady(c.standby)
	used := map[string]time.Duration{"agents": agents() - before, "holder": c.holder.wrapper.CPU(), "standby": c.standby.wrapper.CPU()}
	used["all"] = used["agents"] + used["holder"] + used["standby"]
	k.report(c, seconds)
	if k.bytes > 0 {
		c.report(float64(c.standby.wrapper.BytesWritten())/float64(k.bytes), "written/size")
	}
	peak := c.holder.Process.PeakMemory() + c.holder.wrapper.PeakMemory() + c.standby.Process.PeakMemory() + c.standby.wrapper.PeakMemory()
	c.report(float64(peak)/(1<<20), "peak-MiB-all")
	for who, cpu := range used {
		if k.bytes > 0 {
			c.report(cpu.Seconds()*1e3/(float64(k.bytes)/megabyte), "CPU-ms/MB-"+who)
		} else {
			c.report(cpu.Seconds(), "CPU-s-"+who)
		}
	}
	c.checkCopy()
}

func (k copyCase) rsync(c *costBench) {
	lab.NeedCommand(c, "rsync", "rsync")
	k.prepare(c)
	config := c.TempDir() + "/rsyncd.conf"
	c.must(os.WriteFile(config, fmt.Appendf(nil, "reverse lookup=no\n[copy]\npath=%s\nread only=no\nuid=0\ngid=0\n", c.standby.folder), 0o600))
	c.net.Start(2, lab.Command{Name: "the rsync daemon", Args: []string{"rsync", "--daemon", "--no-detach", "--config", config}})
	server := "rsync://" + c.net.Addr(2)
	c.await("rsync listens", func() error { return exec.Command("ip", "netns", "exec", c.net.Namespace(1), "rsync", server).Run() })
	began := time.Now()
	client := c.net.Start(1, lab.Command{Name: "rsync", Args: []string{"rsync", "--archive", "--fsync", c.holder.folder + "/", server + "/copy"}})
	c.must(client.Wait(*costLimit))
	k.report(c, time.Since(began).Seconds())
	c.compare()
}
