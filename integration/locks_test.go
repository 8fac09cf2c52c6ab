package integration

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

// roleWorker runs the program under the lock (runs.Work).
const roleWorker = "worker"

// locked is a cluster of three devices. Each device runs a worker under the same lock.
type locked struct {
	*cluster
	file     string
	wrappers map[*agent]*lab.Process
	started  int           // the number of started wrappers
	ttl      time.Duration // 0: lockTTL
}

// startWrapper starts the wrapper of a device. Every second worker ignores SIGTERM.
func (c *locked) startWrapper(a *agent) {
	c.started++
	mode := []string{"stubborn", "obedient"}[c.started%2]
	self, err := os.Executable()
	if err != nil {
		c.t.Fatal(err)
	}
	c.wrappers[a] = c.net.Start(a.i, lab.Command{
		Name: "the wrapper of " + a.name(), Env: append([]string{envRole + "=" + roleWorker}, a.env...),
		Args: a.commandLine("lock", "--restart", "--ttl", cmp.Or(c.ttl, lockTTL).String(), "boiler", "--", self, c.file, strconv.Itoa(a.i), mode),
	})
}

var lockRounds = flag.Int("lock-rounds", 1, "how often each fault befalls the owner of a lock")

// lockTTL is the TTL of the lock: four election timeouts.
const lockTTL = 4 * time.Second

// workers returns all runs of the program so far.
func (c *locked) workers() []runs.Run {
	c.t.Helper()
	all, err := runs.Read(c.file)
	if err != nil {
		c.t.Fatal(err)
	}
	return all
}

// owner waits until a worker runs that started after the given time, and returns its device.
func (c *locked) owner(after time.Duration) (*agent, runs.Run) {
	c.t.Helper()
	lab.Eventually(c.t, "a worker runs", 6*lockTTL*slowness, func() error {
		all := c.workers()
		if len(all) == 0 || all[len(all)-1].First() <= after {
			return fmt.Errorf("%d workers so far", len(all))
		}
		return nil
	})
	newest := c.newest()
	return c.agents[newest.Device-1], newest
}

// Three devices run one program under a lock. After each fault of the owner, another worker runs
// within seconds. Two workers never run at the same time.
func TestLockedProgram(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &locked{cluster: &cluster{t: t, net: net}, wrappers: map[*agent]*lab.Process{}, file: filepath.Join(t.TempDir(), "runs")}
	if err := runs.Create(c.file); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		c.agents = append(c.agents, newAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521",
			"EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s"))
	}
	c.form()
	// A device that loses the race for a free lock writes an entry too, possibly after the winner's program has started.
	c.startWrapper(c.agents[rand.IntN(len(c.agents))])
	owner, worker := c.owner(0)
	c.awaitLogOf(owner)
	for _, a := range c.others(owner) {
		c.startWrapper(a)
	}
	c.writesNothing()
	var faults []int
	for range *lockRounds {
		faults = append(faults, rand.Perm(len(lockFaults))...)
	}
	for _, i := range faults {
		fault := lockFaults[i]
		fault.harm(c, owner)
		next, successor := c.owner(worker.First())
		gap := runs.LongestGap(c.workers(), worker.First(), successor.First())
		t.Logf("%s: %s, and then %s, after a gap of %v", fault.name, owner.name(), next.name(), gap.Round(time.Millisecond))
		fault.mend(c, owner)
		c.awaitMembers()
		owner, worker = next, successor
	}
	c.judge()
}

// awaitLogOf waits until all devices have stored and applied the entries that one of them has.
func (c *locked) awaitLogOf(first *agent) {
	c.t.Helper()
	want, err := first.status()
	if err != nil {
		c.t.Fatal(err)
	}
	for _, a := range c.agents {
		lab.Eventually(c.t, a.name()+" has the whole log", 30*time.Second*slowness, func() error {
			st, err := a.status()
			if err != nil {
				return err
			}
			if min(st.Node.Stable, st.Node.Applied) < want.Node.Last {
				return fmt.Errorf("it lacks entry %d: %+v", want.Node.Last, st.Node)
			}
			return nil
		})
	}
}

// writesNothing checks that no device writes to its log while the lock is held.
func (c *locked) writesNothing() {
	c.t.Helper()
	const watched = 3 * lockTTL
	totals := func() (saves, packets uint64) {
		for _, a := range c.agents {
			st, err := a.status()
			if err != nil {
				c.t.Fatal(err)
			}
			saves, packets = saves+st.Storage.Saves, packets+st.Traffic.SentPackets
		}
		return saves, packets
	}
	saves, packets := totals()
	from := runs.Now()
	lab.Eventually(c.t, "the program goes on", 2*watched*slowness, func() error {
		if newest := c.newest(); newest.Last() < from+watched {
			return fmt.Errorf("the newest worker is %+v", newest)
		}
		return nil
	})
	savesAfter, packetsAfter := totals()
	if savesAfter != saves {
		c.t.Errorf("while a lock was held for %v, the devices wrote %d times", watched, savesAfter-saves)
	}
	c.t.Logf("while a lock was held, three devices sent %.1f packets a second", float64(packetsAfter-packets)/watched.Seconds())
}

// judge checks that no two workers ran at the same time, and that the tokens grew.
func (c *locked) judge() {
	all := c.workers()
	overlaps := runs.Overlaps(all)
	for _, o := range overlaps {
		c.t.Errorf("%+v started while %+v ran", o.New, o.Old)
	}
	for i, r := range all[1:] {
		if r.Token < all[i].Token {
			c.t.Errorf("%+v has an older token than %+v before it", r, all[i])
		}
	}
	gap := runs.LongestGap(all, 0, runs.Now())
	c.t.Logf("%d workers, %d overlaps, longest gap %v with a TTL of %v", len(all), len(overlaps), gap.Round(time.Millisecond), cmp.Or(c.ttl, lockTTL))
}

// lockFaults are faults of the device that runs the program, with their repair.
var lockFaults = []struct {
	name       string
	harm, mend func(*locked, *agent)
}{
	{"the device loses its power", func(c *locked, a *agent) {
		a.proc.Kill()
		c.wrappers[a].Kill() // the guard of the wrapper ends the program
	}, func(c *locked, a *agent) {
		a.start()
		c.startWrapper(a)
	}},
	{"the device is cut off", func(c *locked, a *agent) { c.net.Isolate(a.i) }, func(c *locked, _ *agent) { c.net.Heal() }},
	{"the agent is killed and does not return", func(_ *locked, a *agent) { a.proc.Kill() }, func(_ *locked, a *agent) { a.start() }},
	{"the wrapper is stopped", func(c *locked, a *agent) { c.wrappers[a].Pause() }, func(c *locked, a *agent) { c.wrappers[a].Resume() }},
	{"the wrapper is killed", func(c *locked, a *agent) { c.wrappers[a].Kill() }, func(c *locked, a *agent) { c.startWrapper(a) }},
	{"the lock is moved", func(c *locked, a *agent) {
		a.must("locks", "move", "boiler", c.others(a)[0].name())
	}, func(*locked, *agent) {}},
	{"the program is killed", func(c *locked, _ *agent) { c.kill(c.newest().PID) }, func(*locked, *agent) {}},
	{"the guard is killed", func(c *locked, _ *agent) {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.newest().PID))
		if err != nil {
			c.t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(text), ") ") // the state and the parent of the process follow
		guard, err := strconv.Atoi(strings.Fields(rest)[1])
		if err != nil {
			c.t.Fatal(err)
		}
		c.kill(guard)
	}, func(*locked, *agent) {}},
	{"the agent is stopped", func(_ *locked, a *agent) { a.proc.Pause() }, func(_ *locked, a *agent) { a.proc.Resume() }},
	{"the device is not heard", func(c *locked, a *agent) { c.net.Mute(a.i, true) }, func(c *locked, a *agent) { c.net.Mute(a.i, false) }},
	{"the device hears nothing", func(c *locked, a *agent) { c.net.Deafen(a.i, true) }, func(c *locked, a *agent) { c.net.Deafen(a.i, false) }},
}

func (c *locked) newest() runs.Run {
	all := c.workers()
	return all[len(all)-1]
}

func (c *locked) kill(pid int) {
	if err := unix.Kill(pid, unix.SIGKILL); err != nil {
		c.t.Error(err)
	}
}

// On a terminal, the program under a lock reads the input. After its end the shell reads the input.
func TestLockOnTerminal(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "script", "bsdutils")
	a := newAgent(t, lab.New(t, 1), 1)
	a.start()
	a.must("init")
	line := strings.Join(program, " ") + ` lock boiler -- sh -c 'read a; echo "program: $a"'; read b; echo "shell: $b"`
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second*slowness)
	defer cancel()
	cmd := exec.CommandContext(ctx, "script", "--quiet", "--echo", "never", "--command", line, "/dev/null")
	cmd.Env = append(os.Environ(), a.env...)
	cmd.Stdin = strings.NewReader("one\ntwo\n")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "program: one") || !strings.Contains(string(out), "shell: two") {
		t.Errorf("%v: %s", err, out)
	}
}
