package data

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const filesPerFolder = 100

// BenchmarkCostMemory reports the peak memory of the wrappers for each small file, beyond that for a single file.
func BenchmarkCostMemory(b *testing.B) {
	eachRelease(b, func(c *costBench) {
		files := scaled(200_000)
		empty := newCostBench(c.B, c.release).peaks(1)
		for name, peak := range c.peaks(files) {
			c.report(float64(peak-empty[name])/1024/float64(files), "KiB/file-"+name)
		}
		c.report(float64(empty["holder"])/(1<<20), "MiB-empty")
	})
}

// peaks returns the peak memory of each wrapper after the first copy, and after a move.
func (c *costBench) peaks(files int64) map[string]int64 {
	c.useCards(files * 4096)
	c.writeSmallFiles(c.holder.folder, 0, files, filesPerFolder)
	c.form(1)
	c.startBoth(idleProgram, idleProgram)
	peaks := map[string]int64{"holder": c.holder.wrapper.PeakMemory(), "standby": c.standby.wrapper.PeakMemory()}
	c.checkCopy()
	c.awaitReady(c.standby)
	peaks["new-holder"] = c.holder.wrapper.PeakMemory()
	peaks["old-holder"] = c.standby.wrapper.PeakMemory()
	return peaks
}

// BenchmarkCostOutgrow adds files until the holder, under a limit of 128 MiB, reports data_stuck or is killed.
// It ends a tenth above the limit of 1,000,000 entries. A smaller scale also has less memory, down to 32 MiB.
func BenchmarkCostOutgrow(b *testing.B) {
	eachRelease(b, func(c *costBench) {
		const steps = 22
		step := scaled(50_000)
		c.useCards(steps * step * 4096)
		c.holder.memory = lab.NewMemory(c)
		c.holder.memory.Limit(max(32, int(scaled(128))))
		c.form(1)
		c.startBoth(idleProgram, idleProgram)
		var files int64
		var stuck bool
		for files < steps*step && !stuck && c.holder.wrapper.Running() {
			c.writeSmallFiles(c.holder.folder, files, files+step, filesPerFolder)
			files += step
			written := time.Now()
			c.writeSmallFiles(c.holder.folder, 0, 1, 1) // so that there is a version after that time
			c.await("the standby has the files", func() error {
				stuck = c.isStuck()
				has, err := c.describe(c.standby)
				if !stuck && c.holder.wrapper.Running() && !has.Time.After(written) {
					return errors.Join(err, errors.New("it has not"))
				}
				return nil
			})
		}
		survives := c.holder.wrapper.Running()
		c.report(float64(files), "files")
		c.report(oneIf(stuck), "data_stuck")
		c.report(oneIf(survives), "survives")
		if survives {
			c.report(float64(c.holder.wrapper.PeakMemory())/(1<<20), "peak-MiB")
			c.checkCalm()
		} else if c.release == "" {
			c.Error("the wrapper was killed")
		}
	})
}

func (c *costBench) isStuck() bool {
	status, _ := c.voter.AskStatus() // a failed call has no findings
	return slices.ContainsFunc(status.Findings, func(f api.Finding) bool { return f.Code == api.WarningDataStuck })
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
