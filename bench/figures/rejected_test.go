package figures

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/udpcomms"
)

// TestRejected measures how many packets per second a follower can reject on one core without
// missing a heartbeat.
func TestRejected(t *testing.T) {
	needFigures(t)
	testenv.Root(t)
	lab.NeedCommand(t, "taskset", "util-linux")
	fmt.Printf("a sealed packet is %d bytes longer than what it holds; of %d bytes of a datagram\n", seal.Overhead, udpcomms.MaxDatagram)
	c := agents.New(t, nil, 3)
	c.Found()
	leader := c.Leader()
	victim := c.Agents[(slices.Index(c.Agents, leader)+1)%3]
	captured := capture(t, victim.Addr, func() error { return propose(t, leader)(0) })
	if out, err := exec.Command("taskset", "-apc", "0", strconv.Itoa(victim.Process.PID())).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	random := rand.NewChaCha8([32]byte{2})
	for _, kind := range []struct {
		name  string
		forge func(datagram []byte)
	}{
		{"noise", func(d []byte) { random.Read(d) }},
		{"sealed with another key", func(d []byte) { d[1]++ }},
		{"recorded", func([]byte) {}},
		{"forged in a session that runs", func(d []byte) { d[len(d)-1]++ }},
		{"forged senders, sessions", func(d []byte) { random.Read(d[2:12]); random.Read(d[22:46]) }},
	} {
		var datagrams [][]byte
		for range 20 {
			for _, d := range captured {
				d = slices.Clone(d)
				kind.forge(d)
				datagrams = append(datagrams, d)
			}
		}
		flood(t, victim, kind.name, datagrams)
	}
}

// capture returns datagrams that other agents send to an address. Each call of send causes some.
func capture(t *testing.T, to string, send func() error) (captured [][]byte) {
	t.Helper()
	addr := netip.MustParseAddrPort(to)
	conn, err := net.ListenPacket("ip4:udp", addr.Addr().String()) // gets a copy of each packet
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const header = 8
	for packet := make([]byte, 64<<10); len(captured) < 300; {
		if err := send(); err != nil {
			t.Fatal(err)
		}
		n, _, err := conn.ReadFrom(packet)
		if err != nil {
			t.Fatal(err)
		}
		if binary.BigEndian.Uint16(packet[2:]) == addr.Port() {
			captured = append(captured, slices.Clone(packet[header:n]))
		}
	}
	return captured
}

// flood sends datagrams to an agent for a time, and prints the results.
func flood(t *testing.T, victim *agents.Agent, name string, datagrams [][]byte) {
	t.Helper()
	conn, err := net.Dial("udp", victim.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	rejected := func() (n uint64, st api.Status, rss int64) {
		st, err := victim.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range st.Traffic.Dropped {
			n += d
		}
		return n, st, lab.Numbers(t, fmt.Sprintf("/proc/%d/status", victim.Process.PID()))["VmRSS"][0]
	}
	before, stBefore, rssBefore := rejected()
	ctx, stop := context.WithTimeout(t.Context(), *lasts)
	defer stop()
	began, longest := time.Now(), int64(0)
	go func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = conn.Write(datagrams[i%len(datagrams)]) // a datagram may be lost, as on any network
		}
	}()
	for ctx.Err() == nil {
		pause(100 * time.Millisecond)
		_, st, _ := rejected()
		for _, m := range st.Members {
			if m.Leader && m.LastContactMS != nil {
				longest = max(longest, *m.LastContactMS)
			}
		}
	}
	after, stAfter, rssAfter := rejected()
	fmt.Printf("%-30s %7.0f packets/s rejected, longest silence of the leader %4d ms, term %d then %d, memory %+d KiB\n", name+":",
		float64(after-before)/time.Since(began).Seconds(), longest, stBefore.Node.Term, stAfter.Node.Term, rssAfter-rssBefore)
}
