package failover

import (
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

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

var lockRounds = flag.Int("lock-rounds", 1, "how often each fault befalls the owner of a lock")

// Three devices run one program under a lock. After each fault of the owner, another worker runs
// within seconds. Two workers never run at the same time.
func TestLockedProgram(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Locked{Cluster: &harness.Cluster{T: t, Net: net}, Wrappers: map[*harness.Agent]*lab.Process{}, File: filepath.Join(t.TempDir(), "runs")}
	if err := runs.Create(c.File); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521",
			"EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s"))
	}
	c.Form()
	// A device that loses the race for a free lock writes an entry too, possibly after the winner's program has started.
	c.StartWrapper(c.Agents[rand.IntN(len(c.Agents))])
	owner, worker := c.Owner(0)
	awaitLogOf(c, owner)
	for _, a := range c.Others(owner) {
		c.StartWrapper(a)
	}
	writesNothing(c)
	var faults []int
	for range *lockRounds {
		faults = append(faults, rand.Perm(len(lockFaults))...)
	}
	for _, i := range faults {
		fault := lockFaults[i]
		fault.harm(c, owner)
		next, successor := c.Owner(worker.First())
		gap := runs.LongestGap(c.Workers(), worker.First(), successor.First())
		t.Logf("%s: %s, and then %s, after a gap of %v", fault.name, owner.Name(), next.Name(), gap.Round(time.Millisecond))
		fault.mend(c, owner)
		c.AwaitMembers()
		owner, worker = next, successor
	}
	c.Judge()
}

// awaitLogOf waits until all devices have stored and applied the entries that one of them has.
func awaitLogOf(c *harness.Locked, first *harness.Agent) {
	c.T.Helper()
	want, err := first.Status()
	if err != nil {
		c.T.Fatal(err)
	}
	for _, a := range c.Agents {
		lab.Eventually(c.T, a.Name()+" has the whole log", 30*time.Second*harness.Slowness, func() error {
			st, err := a.Status()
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
func writesNothing(c *harness.Locked) {
	c.T.Helper()
	const watched = 3 * harness.LockTTL
	totals := func() (saves, packets uint64) {
		for _, a := range c.Agents {
			st, err := a.Status()
			if err != nil {
				c.T.Fatal(err)
			}
			saves, packets = saves+st.Storage.Saves, packets+st.Traffic.SentPackets
		}
		return saves, packets
	}
	saves, packets := totals()
	from := runs.Now()
	lab.Eventually(c.T, "the program goes on", 2*watched*harness.Slowness, func() error {
		if newest := c.Newest(); newest.Last() < from+watched {
			return fmt.Errorf("the newest worker is %+v", newest)
		}
		return nil
	})
	savesAfter, packetsAfter := totals()
	if savesAfter != saves {
		c.T.Errorf("while a lock was held for %v, the devices wrote %d times", watched, savesAfter-saves)
	}
	c.T.Logf("while a lock was held, three devices sent %.1f packets a second", float64(packetsAfter-packets)/watched.Seconds())
}

// lockFaults are faults of the device that runs the program, with their repair.
var lockFaults = []struct {
	name       string
	harm, mend func(*harness.Locked, *harness.Agent)
}{
	{"the device loses its power", func(c *harness.Locked, a *harness.Agent) {
		a.Proc.Kill()
		c.Wrappers[a].Kill() // the guard of the wrapper ends the program
	}, func(c *harness.Locked, a *harness.Agent) {
		a.Start()
		c.StartWrapper(a)
	}},
	{"the device is cut off", func(c *harness.Locked, a *harness.Agent) { c.Net.Isolate(a.Number) }, func(c *harness.Locked, _ *harness.Agent) { c.Net.Heal() }},
	{"the agent is killed and does not return", func(_ *harness.Locked, a *harness.Agent) { a.Proc.Kill() }, func(_ *harness.Locked, a *harness.Agent) { a.Start() }},
	{"the wrapper is stopped", func(c *harness.Locked, a *harness.Agent) { c.Wrappers[a].Pause() }, func(c *harness.Locked, a *harness.Agent) { c.Wrappers[a].Resume() }},
	{"the wrapper is killed", func(c *harness.Locked, a *harness.Agent) { c.Wrappers[a].Kill() }, func(c *harness.Locked, a *harness.Agent) { c.StartWrapper(a) }},
	{"the lock is moved", func(c *harness.Locked, a *harness.Agent) {
		a.Must("locks", "move", "boiler", c.Others(a)[0].Name())
	}, func(*harness.Locked, *harness.Agent) {}},
	{"the program is killed", func(c *harness.Locked, _ *harness.Agent) { killProcess(c, c.Newest().PID) }, func(*harness.Locked, *harness.Agent) {}},
	{"the guard is killed", func(c *harness.Locked, _ *harness.Agent) {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.Newest().PID))
		if err != nil {
			c.T.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(text), ") ") // the state and the parent of the process follow
		guard, err := strconv.Atoi(strings.Fields(rest)[1])
		if err != nil {
			c.T.Fatal(err)
		}
		killProcess(c, guard)
	}, func(*harness.Locked, *harness.Agent) {}},
	{"the agent is stopped", func(_ *harness.Locked, a *harness.Agent) { a.Proc.Pause() }, func(_ *harness.Locked, a *harness.Agent) { a.Proc.Resume() }},
	{"the device is not heard", func(c *harness.Locked, a *harness.Agent) { c.Net.Mute(a.Number, true) }, func(c *harness.Locked, a *harness.Agent) { c.Net.Mute(a.Number, false) }},
	{"the device hears nothing", func(c *harness.Locked, a *harness.Agent) { c.Net.Deafen(a.Number, true) }, func(c *harness.Locked, a *harness.Agent) { c.Net.Deafen(a.Number, false) }},
}

func killProcess(c *harness.Locked, pid int) {
	if err := unix.Kill(pid, unix.SIGKILL); err != nil {
		c.T.Error(err)
	}
}

// On a terminal, the program under a lock reads the input. After its end the shell reads the input.
func TestLockOnTerminal(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "script", "bsdutils")
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	a.Start()
	a.Must("init")
	line := strings.Join(harness.Program, " ") + ` lock boiler -- sh -c 'read a; echo "program: $a"'; read b; echo "shell: $b"`
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second*harness.Slowness)
	defer cancel()
	cmd := exec.CommandContext(ctx, "script", "--quiet", "--echo", "never", "--command", line, "/dev/null")
	cmd.Env = append(os.Environ(), a.Env...)
	cmd.Stdin = strings.NewReader("one\ntwo\n")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "program: one") || !strings.Contains(string(out), "shell: two") {
		t.Errorf("%v: %s", err, out)
	}
}
