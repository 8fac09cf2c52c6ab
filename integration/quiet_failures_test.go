package integration

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQuietFailuresAreFindings(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	b := newBroker(t, net, 2, true)
	b.start()
	a := newAgent(t, net, 1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_ON_ALARM=/bin/echo --to me", "EDGERAFT_LIMITS_COMMAND_BYTES=1MiB",
		"EDGERAFT_HOME_ASSISTANT=mqtts://edgeraft:not it@"+net.Addr(2), "EDGERAFT_MQTT_CA_FILE="+b.path("ca.pem"))
	a.start()
	a.must("init")
	a.awaitFinding("alarm_failed", "no such file")
	a.awaitFinding("home_assistant_failed", "not authorized")
	report := a.doctor()
	report.must(t, "on_alarm", "error", "no such file")
	report.must(t, "home_assistant", "error", "not authorized")
	for i := range 16 {
		if _, err := a.cli(strings.Repeat("x", 1e6), "put", strconv.Itoa(i), "-"); err != nil {
			t.Fatal(err)
		}
	}
	a.awaitFinding("state_full", "15 MiB of 16 MiB")
}

func TestSmallMTUIsAFinding(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "nft", "nftables")
	c := quietCluster(t)
	leader := c.awaitLeader(c.agents)
	victim := c.others(leader)[0]
	nft := func(rules string) {
		if out, err := exec.Command("ip", "netns", "exec", c.net.Namespace(victim.i), "nft", rules).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	nft("table inet mtu { chain in { type filter hook input priority 0; meta length > 1100 drop; }; }")
	leader.must("put", "large", strings.Repeat("x", 60_000))
	c.awaitScreens("drops large packets between .* and " + victim.name())
	nft("delete table inet mtu")
	c.awaitScreens("^Everything is fine")
}
