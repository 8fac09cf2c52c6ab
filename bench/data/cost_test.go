package data

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/service"
)

// The equipment of the benchmarks BenchmarkCost*, which `bench/data.sh costs` runs.

var (
	costScale        = flag.Float64("cost-scale", 0.1, "multiplies the sizes of BenchmarkCost*")
	costLimit        = flag.Duration("cost-limit", 10*time.Minute, "a step of BenchmarkCost* fails after this time")
	costReleaseLimit = flag.Duration("cost-release-limit", time.Minute, "BenchmarkCost* gives up on a step of the earlier release after this time")
	costLasts        = flag.Duration("cost-lasts", 20*time.Second, "how long BenchmarkCost* watches a steady state")
)

const (
	costLock = "cost"
	costPoll = 25 * time.Millisecond
	cardRate = 20e6 // bytes a second
	megabyte = 1e6
)

var idleProgram = []string{"sleep", "1d"}

func scaled(full int64) int64 { return max(int64(float64(full)**costScale), 1) }

// costDevice is a device with a copy of the data.
type costDevice struct {
	*agents.Agent
	id      string
	card    *lab.Card   // nil: the disk of the test machine
	memory  *lab.Memory // of the wrapper and its program; nil: no limit
	folder  string
	wrapper *lab.Process
}

// costBench is a cluster of a first holder, a standby and a third voter, with the default timing.
type costBench struct {
	*testing.B
	net             *lab.Network
	holder, standby *costDevice
	voter           *agents.Agent
	release         string // the binary of the earlier release; "": the present code
	releaseLimit    time.Duration
	figures         []string
	term, token     uint64 // at the start of the service
}

// eachRelease runs a benchmark for the present code and for the last release.
func eachRelease(b *testing.B, run func(*costBench)) {
	b.Run("present", func(b *testing.B) { run(newCostBench(b, "")) })
	b.Run(lab.LastRelease, func(b *testing.B) { run(newCostBench(b, lab.ReleaseBinary(b, lab.LastRelease))) })
}

func newCostBench(b *testing.B, release string) *costBench {
	c := &costBench{B: b, net: lab.New(b, 3), release: release, releaseLimit: *costReleaseLimit}
	c.holder = &costDevice{folder: c.mkdir(b.TempDir(), "folder")}
	c.standby = &costDevice{folder: c.mkdir(b.TempDir(), "folder")}
	b.ReportMetric(0, "ns/op")
	b.Cleanup(func() {
		if b.Failed() || b.Skipped() { // the testing package prints no metrics then
			fmt.Printf("%s did not finish: %s\n", b.Name(), strings.Join(c.figures, "; "))
		}
	})
	return c
}

func (c *costBench) devices() []*costDevice { return []*costDevice{c.holder, c.standby} }

func (c *costBench) report(value float64, unit string) {
	c.ReportMetric(value, unit)
	c.figures = append(c.figures, fmt.Sprintf("%.4g %s", value, unit))
}

func (c *costBench) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *costBench) run(args ...string) string {
	c.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		c.Fatalf("%s: %v: %.2000s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

func (c *costBench) mkdir(elements ...string) string {
	path := filepath.Join(elements...)
	c.must(os.MkdirAll(path, 0o755))
	return path
}

// useCards gives holder and standby a card each, for the folder and for the agent. It has room for the
// journal and the saved states of data of this size.
func (c *costBench) useCards(bytes int64) {
	for _, d := range c.devices() {
		d.card = lab.NewCard(c, c.TempDir(), 1024+int(4*bytes>>20))
		d.folder = c.mkdir(d.card.Dir, "folder")
	}
}

// slowCards throttles the cards, and empties their page cache.
func (c *costBench) slowCards() {
	for _, d := range c.devices() {
		d.card.DropCache()
		d.card.Throttle(cardRate)
	}
}

// form starts the agents. The device with the number leader founds the cluster.
func (c *costBench) form(leader int) {
	cluster := agents.New(c, c.net, 3)
	if c.release != "" {
		cluster.Use(c.release)
	}
	for i, d := range c.devices() {
		d.Agent = cluster.Agents[i]
		if d.card != nil {
			d.KeepDataIn(d.card.Dir + "/agent")
		}
	}
	c.voter = cluster.Agents[2]
	cluster.Agents[0], cluster.Agents[leader-1] = cluster.Agents[leader-1], cluster.Agents[0] // the first one founds
	cluster.Found()
	for _, d := range c.devices() {
		status, err := d.AskStatus()
		c.must(err)
		d.id = status.Node.ID
	}
}

// await returns the seconds until reached returns nil. The earlier release may take too long without failing.
func (c *costBench) await(what string, reached func() error) float64 {
	c.Helper()
	began := time.Now()
	for pace := time.Tick(costPoll); ; <-pace {
		err := reached()
		switch took := time.Since(began); {
		case err == nil:
			return took.Seconds()
		case c.release != "" && took > c.releaseLimit:
			c.figures = append(c.figures, fmt.Sprintf("gave up after %v on: %s", c.releaseLimit, what))
			c.Skip(err)
		case took > *costLimit:
			c.Fatalf("not within %v: %s: %v", *costLimit, what, err)
		}
	}
}

// wrap starts a wrapper with --data.
func (c *costBench) wrap(d *costDevice, program ...string) {
	c.startWrapper(d, append([]string{"--data", d.folder, costLock, "--"}, program...)...)
}

func (c *costBench) startWrapper(d *costDevice, args ...string) {
	command := d.Edgeraft(append([]string{"lock", "--restart"}, args...)...)
	command.Memory = d.memory
	d.wrapper = c.net.Start(d.Number, command)
}

// edgeraft runs a command on the third voter, and returns its output.
func (c *costBench) edgeraft(args ...string) []byte {
	c.Helper()
	command := c.voter.Edgeraft(args...)
	cmd := exec.Command(command.Args[0], command.Args[1:]...)
	cmd.Env = command.Env
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	c.must(err)
	return out
}

// service returns the view of the third voter, whose processor time counts in no figure.
func (c *costBench) service() (api.Service, error) {
	status, err := c.voter.AskStatus()
	found, _ := service.Find(status.Services, costLock)
	return found, err
}

// awaitRunning returns the seconds until the program runs on a device, and notes the term and the token.
func (c *costBench) awaitRunning(d *costDevice) float64 {
	c.Helper()
	return c.await("the program runs on "+d.Name, func() error {
		status, err := c.voter.AskStatus()
		s, _ := service.Find(status.Services, costLock)
		if s.Device != d.id || s.State != api.ServiceRunning {
			return errors.Join(err, fmt.Errorf("%+v", s))
		}
		c.term = status.Node.Term
		c.token = s.Token
		return nil
	})
}

// awaitReady returns the seconds until a device is a ready standby that follows the holder.
func (c *costBench) awaitReady(d *costDevice) float64 {
	c.Helper()
	return c.await(d.Name+" is ready", func() error {
		s, err := c.service()
		if b, _ := service.StandbyOn(s, d.id); !b.Ready || b.Data == nil || b.Data.State != api.DataFollowing {
			return errors.Join(err, fmt.Errorf("%+v, with %+v", s, b.Data))
		}
		return nil
	})
}

func (c *costBench) describe(d *costDevice) (replica.Description, error) {
	return replica.Describe(c.Context(), d.Client, costLock, d.id)
}

// firstCopy starts the standby, and returns the seconds until its copy is whole.
func (c *costBench) firstCopy(program ...string) float64 {
	c.Helper()
	c.wrap(c.standby, program...)
	return c.await("the first copy", func() error {
		if has, err := c.describe(c.standby); !has.Whole {
			return errors.Join(err, fmt.Errorf("the standby has %+v", has.Copy))
		}
		return nil
	})
}

// startBoth runs a program on the holder, and waits for a ready standby on which another would run.
func (c *costBench) startBoth(onHolder, onStandby []string) {
	c.Helper()
	c.wrap(c.holder, onHolder...)
	c.awaitRunning(c.holder)
	c.firstCopy(onStandby...)
	c.awaitReady(c.standby)
}

// move returns the seconds until the program runs on the standby. Holder and standby swap their roles.
func (c *costBench) move() float64 {
	c.Helper()
	began := time.Now()
	c.await("the move is accepted", func() error {
		_, err := c.voter.MoveLock(c.Context(), costLock, c.standby.id)
		return err
	})
	c.holder, c.standby = c.standby, c.holder
	c.awaitRunning(c.holder)
	return time.Since(began).Seconds()
}

// checkCalm fails if there was an election, or the lease was lost, since the program has started.
func (c *costBench) checkCalm() {
	c.Helper()
	status, err := c.voter.AskStatus()
	c.must(err)
	s, _ := service.Find(status.Services, costLock)
	if status.Node.Term == c.term && s.Token == c.token {
		return
	}
	text := fmt.Sprintf("the term has gone from %d to %d, and the token from %d to %d", c.term, status.Node.Term, c.token, s.Token)
	if c.release != "" {
		c.figures = append(c.figures, text)
		c.Skip(text)
	}
	c.Fatal(text)
}

// checkCopy moves the service, so that the standby applies its journal, and compares the folders. The
// standby's program must not write.
func (c *costBench) checkCopy() {
	c.Helper()
	c.awaitReady(c.standby)
	c.checkCalm()
	c.move()
	c.compare()
}

func (c *costBench) compare() {
	c.Helper()
	c.run("diff", "--recursive", "--brief", "--exclude=.edgeraft", c.holder.folder, c.standby.folder)
}
