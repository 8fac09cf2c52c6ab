package agent

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A few lost ARP packets would otherwise stop all packets to a device for seconds.
func TestWritesKeepANeighbourReachableWithoutARP(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	net.NoIPv6()
	a := harness.NewAgent(t, net, 1)
	harness.FormOf(t, a, harness.NewAgent(t, net, 2))
	ip := func(device int, command string) string {
		out, err := exec.Command("ip", strings.Fields("-n "+net.Namespace(device)+" "+command)...).CombinedOutput()
		if err != nil {
			t.Fatalf("ip %s: %v: %s", command, err, out)
		}
		return string(out)
	}
	for _, device := range []int{1, 2} { // on a slow machine, the kernel must not give up before the test does
		ip(device, "ntable change name arp_cache dev eth0 ucast_probes 1000")
	}
	net.LoseARP()
	doubt := "neigh change " + net.Addr(2) + " dev eth0 nud stale"
	ip(1, doubt)
	lab.Eventually(t, "the kernel trusts its neighbour again", time.Minute, func() error {
		if _, err := a.Propose("x"); err != nil {
			return err
		}
		state := ip(1, "neigh show "+net.Addr(2))
		if strings.Contains(state, "REACHABLE") {
			return nil
		}
		if strings.Contains(state, "PROBE") { // only ARP ends this state
			ip(1, doubt)
		}
		return fmt.Errorf("its entry is %s", state)
	})
	if dropped := a.MustStatus().Traffic.Dropped; dropped["too_short"] > 0 {
		t.Errorf("the confirmations were sent as packets: %v", dropped)
	}
}
