package figures

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// linkHeaders is the length of the headers of Ethernet, IPv4 and UDP.
const linkHeaders = 14 + 20 + 8

// shortLog is the least value of limits.log_bytes.
const shortLog = 1 << 20

// missed is what a device misses while it is off.
type missed struct {
	values, size int
	snapshot     bool // the log is too short for the values
}

// TestCatchUp measures the time and the bytes for a device that catches up over 2 Mbit/s with a queue of
// 200 ms.
func TestCatchUp(t *testing.T) {
	needFigures(t)
	for _, m := range []missed{
		{8, 60_000, false}, {240, 2000, false}, {8, 60_000, true},
		{80, 60_000, false}, {2400, 2000, false}, {80, 60_000, true},
	} {
		t.Run(m.String(), func(t *testing.T) {
			t.Parallel() // the link is the limit, and each cluster has its own
			fmt.Printf("catch-up at 2 Mbit/s, %-25s %s\n", m.String()+":", catchUp(t, m))
		})
	}
}

func (m missed) String() string {
	if m.snapshot {
		return fmt.Sprintf("snapshot of %d kB", m.values*m.size/1000)
	}
	return fmt.Sprintf("%d kB in values of %d kB", m.values*m.size/1000, m.size/1000)
}

// catchUp returns the figures as a text.
func catchUp(t *testing.T, m missed) string {
	net := lab.New(t, 3)
	logBytes := 64 << 20
	if m.snapshot {
		logBytes = shortLog
	}
	c := agents.New(t, net, 3, fmt.Sprint("EDGERAFT_LIMITS_LOG_BYTES=", logBytes))
	c.Found()
	leader := c.Leader()
	late := (slices.Index(c.Agents, leader) + 1) % 3
	c.Agents[late].Process.Kill()
	pause(2 * time.Second) // until the leader keeps nothing for it
	payload := m.write(t, leader)

	limit := fmt.Sprintf("tc qdisc add dev p%d root tbf rate 2mbit burst 32kb latency 200ms", late+1)
	if tc := net.StartOnSwitch(lab.Command{Name: "tc", Args: strings.Fields(limit)}); tc.Wait(time.Minute) != nil {
		t.Fatalf("%s: %s", limit, tc.Log())
	}
	before := statusOf(t, leader)
	began := time.Now()
	c.Agents[late].Start()
	lab.Eventually(t, "the device has caught up", 5*time.Minute, func() error {
		st, err := c.Agents[late].Status(t.Context())
		if err == nil && st.Node.Applied < before.Node.Commit {
			err = fmt.Errorf("it is at %d of %d", st.Node.Applied, before.Node.Commit)
		}
		return err
	})
	took := time.Since(began)
	after := statusOf(t, leader)
	powerOff(c)
	sent := after.Traffic.SentBytes - before.Traffic.SentBytes + linkHeaders*(after.Traffic.SentPackets-before.Traffic.SentPackets)
	return fmt.Sprintf("%4.1f s, %.2f times the bytes, %d elections", took.Seconds(), float64(sent)/float64(payload), after.Node.Term-before.Node.Term)
}

func statusOf(t testing.TB, a *agents.Agent) api.Status {
	t.Helper()
	st, err := a.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return st
}

// write writes the values, and returns the bytes that the device has to get. For a snapshot it
// overwrites them until the log has lost its start, and the entries after the snapshot count too.
func (m missed) write(t *testing.T, a *agents.Agent) (payload int) {
	count := m.values
	if m.snapshot {
		count += 2 * shortLog / m.size
	}
	value := make([]byte, m.size)
	for i := range count {
		rand.Read(value)
		if _, err := a.Put(t.Context(), fmt.Sprint("k/", i%m.values), value, client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	payload = m.values * m.size
	if m.snapshot {
		pause(time.Second) // for a snapshot that is due
		st := statusOf(t, a)
		payload += int(st.Node.Commit-st.Storage.Snapshot) * m.size
	}
	return payload
}
