package figures

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// usage has the resources that an agent has used since its start.
type usage struct {
	rss, anon                 int64 // now, in KiB
	cpu                       time.Duration
	waits, preempted          int64 // context switches
	sent, received, sentBytes int64 // on the device's network interface, including mDNS
	saves, written            int64 // saves of the log, and bytes written to files
	logged                    int64 // lines
}

func used(t *testing.T, a *agents.Agent) (u usage) {
	t.Helper()
	pid := a.Process.PID()
	proc := fmt.Sprintf("/proc/%d/", pid)
	status, traffic := lab.Numbers(t, proc+"status"), lab.Numbers(t, proc+"net/dev")["eth0"]
	u.rss, u.anon = status["VmRSS"][0], status["RssAnon"][0]
	u.cpu = agents.ProcessorTime(t, pid)
	threads, _ := filepath.Glob(proc + "task/*/status")
	for _, thread := range threads {
		s := lab.Numbers(t, thread)
		u.waits, u.preempted = u.waits+s["voluntary_ctxt_switches"][0], u.preempted+s["nonvoluntary_ctxt_switches"][0]
	}
	u.received, u.sentBytes, u.sent = traffic[1], traffic[8], traffic[9]
	st, err := a.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	u.saves, u.written = int64(st.Storage.Saves), lab.Numbers(t, proc+"io")["write_bytes"][0]
	u.logged = int64(strings.Count(a.Process.Log(), "\n"))
	return u
}

func usedByAll(t *testing.T, c *agents.Cluster) (all []usage) {
	t.Helper()
	for _, a := range c.Agents {
		all = append(all, used(t, a))
	}
	return all
}

// TestIdle measures the resources of idle agents.
func TestIdle(t *testing.T) {
	c, _ := found(t)
	for i := range 20 {
		if err := propose(t, c.Agents[i%3])(i); err != nil {
			t.Fatal(err)
		}
	}
	leader := c.Leader()
	pause(30 * time.Second) // Discovery sends fewer queries by then, and the log has saved its last commit index.
	before := usedByAll(t, c)
	pause(*idle)
	after := usedByAll(t, c)
	fmt.Printf("idle for %v, each agent:\n%-10s %-8s %8s %9s %9s %10s %9s %7s %7s %9s %6s %13s %10s\n", *idle, "device", "role", "RSS KiB",
		"anon KiB", "CPU ms/s", "wake-ups/s", "preempt/s", "sent/s", "rcvd/s", "sent B/s", "saves", "disk bytes/h", "log lines")
	for i, a := range c.Agents {
		role := "follower"
		if a == leader {
			role = "leader"
		}
		b, e := before[i], after[i]
		rate := func(before, after int64) float64 { return float64(after-before) / idle.Seconds() }
		fmt.Printf("%-10s %-8s %8d %9d %9.2f %10.1f %9.1f %7.2f %7.2f %9.0f %6d %13.0f %10d\n", a.Name, role, e.rss, e.anon,
			rate(b.cpu.Microseconds(), e.cpu.Microseconds())/1000, rate(b.waits, e.waits), rate(b.preempted, e.preempted),
			rate(b.sent, e.sent), rate(b.received, e.received), rate(b.sentBytes, e.sentBytes), e.saves-b.saves,
			rate(b.written, e.written)*3600, e.logged-b.logged)
	}
}

// TestTraffic measures the bytes that all agents send for each write of 64 bytes, with the traffic
// of idle agents.
func TestTraffic(t *testing.T) {
	c, _ := found(t)
	write := propose(t, c.Leader())
	for _, rate := range []int{1, 10} {
		before, n := usedByAll(t, c), rate*int(*idle/2/time.Second)
		for _, call := range agents.Offer(t, rate, n, func(_ context.Context, i int) error { return write(i) }) {
			if call.Err != nil {
				t.Fatal(call.Err)
			}
		}
		var bytes int64
		for i, after := range usedByAll(t, c) {
			bytes += after.sentBytes - before[i].sentBytes
		}
		fmt.Printf("%2d writes a second: %d bytes between the devices for each\n", rate, bytes/int64(n))
	}
}

// TestCalm counts unnecessary elections under packet loss and without idle processor time. Each
// measurement lasts -idle. TestSlowDisk measures slow disks.
func TestCalm(t *testing.T) {
	needFigures(t)
	for _, disturbance := range []struct {
		name    string
		disturb func(*testing.T, *lab.Network)
	}{
		{"5 % loss", func(_ *testing.T, net *lab.Network) { net.Loss(5) }},
		{"20 % loss", func(_ *testing.T, net *lab.Network) { net.Loss(20) }},
		{"no idle processor", burn},
	} {
		t.Run(disturbance.name, func(t *testing.T) {
			c, net := found(t)
			c.Leader()
			disturbance.disturb(t, net)
			before := newestTerm(t, c)
			pause(*idle)
			fmt.Printf("%s for %v: %d elections\n", disturbance.name, *idle, newestTerm(t, c)-before)
		})
	}
}

// burn starts two busy programs for each core.
func burn(t *testing.T, _ *lab.Network) {
	for range 2 * runtime.NumCPU() {
		lab.Start(t, lab.Command{Name: "a busy program", Args: []string{"sh", "-c", "while :; do :; done"}})
	}
}
