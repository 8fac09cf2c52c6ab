package data

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

var (
	dataMB    = flag.Int("data-mb", 200, "size of the database in BenchmarkData")
	dataFiles = flag.Int("data-files", 0, "small files beside it")
	dataLasts = flag.Duration("data-lasts", time.Minute, "how long BenchmarkData measures")
)

// copyBench has a recorder on device 1, and a card for its copy on device 2.
type copyBench struct {
	*testing.B
	net         *lab.Network
	firstCopies int64 // bytes on the card that do not count
	card        *lab.Card
	from, to    string
}

func newCopyBench(b *testing.B, cardDir string) *copyBench {
	c := &copyBench{B: b, net: lab.New(b, 2), from: b.TempDir(), card: lab.NewCard(b, cardDir, 400+3**dataMB+*dataFiles/40)}
	c.to = c.card.Dir + "/copy"
	c.sh(`mkdir %s && python3 testdata/recorder.py make %s %d %d`, c.to, c.from, *dataMB, *dataFiles)
	return c
}

func (c *copyBench) sh(format string, args ...any) (number float64) {
	c.Helper()
	out, err := exec.Command("sh", "-c", fmt.Sprintf(format, args...)).CombinedOutput()
	if err != nil {
		c.Fatalf("%s: %v: %s", format, err, out)
	}
	_, _ = fmt.Sscan(string(out), &number) // not every command prints one
	return number
}

func (c *copyBench) start(device int, args ...string) *lab.Process {
	return c.net.Start(device, lab.Command{Name: args[0], Args: args})
}

func recorder(dir string) []string { return []string{"python3", "testdata/recorder.py", "run", dir} }

func (c *copyBench) sentByNetwork() float64 {
	return c.sh(`ip netns exec %s awk '/:/ && !/lo:/ { n += $10 } END { printf "%%.0f", n }' /proc/net/dev`, c.net.Namespace(1))
}

func (c *copyBench) reportMemory(who string, p *lab.Process) {
	c.ReportMetric(c.sh(`awk '/VmHWM/ { print $2 / 1024 }' /proc/%d/status`, p.PID()), "peak-MiB-"+who)
}

// measure waits for the first copy, and watches the steady state. asOf returns the time that the copy shows.
func (c *copyBench) measure(asOf func() time.Time, sent func() float64) {
	const look = 100 * time.Millisecond
	began := time.Now()
	for ; asOf().IsZero(); time.Sleep(look) {
		if time.Since(began) > 15*time.Minute {
			c.Fatal("there is no first copy")
		}
	}
	c.ReportMetric(time.Since(began).Seconds(), "s-first-copy")
	c.card.Written()
	for settled := time.Now().Add(10 * time.Second); time.Now().Before(settled); time.Sleep(look) {
		asOf()
	}
	writtenBefore := c.card.Written() - c.firstCopies
	sentBefore := sent()
	last := asOf()
	var worst time.Duration
	for began = time.Now(); time.Since(began) < *dataLasts; time.Sleep(look) {
		next := asOf()
		if worst = max(worst, time.Since(last)); next.After(last) {
			last = next
		}
	}
	ms := float64(time.Since(began).Milliseconds())
	c.ReportMetric(worst.Seconds(), "s-worst-lag")
	c.ReportMetric((sent()-sentBefore)/ms, "kB/s-sent")
	c.ReportMetric(float64(c.card.Written()-c.firstCopies-writtenBefore)/ms, "kB/s-written")
}

// edgeraft has the standby's agent on the same card as the copy.
func (c *copyBench) edgeraft() {
	cluster := agents.New(c, c.net, 2)
	one := cluster.Agents[0]
	two := cluster.Agents[1]
	two.KeepDataIn(c.card.Dir + "/agent")
	cluster.Found()
	wrap := func(a *agents.Agent, args ...string) *lab.Process {
		return c.net.Start(a.Number, a.Edgeraft(append([]string{"lock", "--restart"}, args...)...))
	}
	plain := wrap(one, "plain", "--", "sleep", "1d")
	holder := wrap(one, append([]string{"--data", c.from, "ha", "--"}, recorder(c.from)...)...)
	var token uint64
	lab.Eventually(c, "the recorder runs", 5*time.Minute, func() error {
		set, err := two.Data(c.Context(), "ha", "")
		if token = set.Token; set.ID == "" {
			return errors.Join(err, errors.New("there is no data"))
		}
		return nil
	})
	before, _ := two.AskStatus()
	standby := wrap(two, append([]string{"--data", c.to, "ha", "--"}, recorder(c.to)...)...)
	c.measure(func() time.Time {
		if d, _ := replica.Describe(c.Context(), two.Client, "ha", before.Node.ID); d.Whole {
			return d.Time
		}
		return time.Time{}
	}, c.sentByNetwork)
	c.reportMemory("without-data", plain)
	c.reportMemory("holder", holder)
	c.reportMemory("standby", standby)
	after, _ := two.AskStatus()
	if set, _ := two.Data(c.Context(), "ha", ""); set.Token != token || after.Node.Term != before.Node.Term {
		c.Error("the copy has caused an election, or cost the lease")
	}
	written := c.card.Written()
	_ = syscall.Kill(standby.PID(), syscall.SIGTERM)
	_ = standby.Wait(time.Minute) // it has not got the lock
	c.ReportMetric(float64(c.card.Written()-written)/1e3, "kB-checkpoint")
}

// litestream writes to the card directly. What it would send is the size of the files that it creates.
func (c *copyBench) litestream() {
	c.start(1, recorder(c.from)...)
	p := c.start(1, "litestream", "replicate", c.from+"/db", "file://"+c.to)
	seen := map[string]bool{}
	var sent float64
	var newest time.Time
	c.measure(func() time.Time {
		files, _ := filepath.Glob(c.to + "/ltx/*/*.ltx")
		for _, name := range files {
			if info, err := os.Stat(name); err == nil && !seen[name] {
				seen[name] = true
				// Snapshots and compactions of the first copy do not belong to the steady state.
				if !strings.HasPrefix(info.Name(), "0000000000000001-") {
					sent += float64(info.Size())
				} else {
					c.firstCopies += info.Size()
				}
				if strings.Contains(name, "/ltx/0/") {
					newest = info.ModTime()
				}
			}
		}
		return newest
	}, func() float64 { return sent })
	c.reportMemory("holder", p)
}

// rsync runs again and again. Its copy of a live database need not be consistent.
func (c *copyBench) rsync() {
	config := c.TempDir() + "/rsyncd.conf"
	c.sh(`printf 'reverse lookup=no\n[copy]\npath=%s\nread only=no\nuid=0\ngid=0\n' >%s`, c.to, config)
	c.start(2, "rsync", "--daemon", "--no-detach", "--config", config)
	lab.Eventually(c, "rsync listens", time.Minute, func() error {
		return exec.Command("ip", "netns", "exec", c.net.Namespace(1), "rsync", "rsync://"+c.net.Addr(2)).Run()
	})
	c.start(1, recorder(c.from)...)
	pace := time.Tick(time.Second)
	c.measure(func() time.Time {
		<-pace
		began := time.Now()
		c.sh("ip netns exec %s rsync -az --inplace --fsync --delete %s/ rsync://%s/copy", c.net.Namespace(1), c.from, c.net.Addr(2))
		return began
	}, c.sentByNetwork)
}

func BenchmarkData(b *testing.B) {
	b.Run("edgeraft", func(b *testing.B) { newCopyBench(b, b.TempDir()).edgeraft() })
	b.Run("litestream", func(b *testing.B) { newCopyBench(b, b.TempDir()).litestream() })
	b.Run("rsync", func(b *testing.B) { newCopyBench(b, b.TempDir()).rsync() })
	b.Run("slow-card", func(b *testing.B) {
		const bytesPerSecond = 2e6
		dir := b.TempDir() + "/disk"
		disk := lab.Disk(b, dir)
		c := newCopyBench(b, dir)
		var unflushed atomic.Int64
		disk.Fail(func(e powercut.Event) syscall.Errno {
			unflushed.Add(int64(len(e.Data)))
			return 0
		})
		disk.Slow(func() time.Duration { return time.Duration(unflushed.Swap(0)) * time.Second / bytesPerSecond })
		c.edgeraft()
	})
}
