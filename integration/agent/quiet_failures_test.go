package agent

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQuietFailuresAreFindings(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	b := harness.NewBroker(t, net, 2, true)
	b.Start()
	a := harness.NewAgent(t, net, 1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_ON_ALARM=/bin/echo --to me", "EDGERAFT_LIMITS_COMMAND_BYTES=1MiB",
		"EDGERAFT_HOME_ASSISTANT=mqtts://edgeraft:not it@"+net.Addr(2), "EDGERAFT_MQTT_CA_FILE="+b.Path("ca.pem"))
	a.Start()
	a.Must("init")
	a.AwaitFinding("alarm_failed", "no such file")
	a.AwaitFinding("home_assistant_failed", "not authorized")
	report := a.Doctor()
	report.Must(t, "on_alarm", "error", "no such file")
	report.Must(t, "home_assistant", "error", "not authorized")
	for i := range 16 {
		if _, err := a.CLI(strings.Repeat("x", 1e6), "put", strconv.Itoa(i), "-"); err != nil {
			t.Fatal(err)
		}
	}
	a.AwaitFinding("state_full", "of its 16 MiB are taken")
}

func TestSmallMTUIsAFinding(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "nft", "nftables")
	c := harness.QuietCluster(t)
	leader := c.AwaitLeader(c.Agents)
	victim := c.Others(leader)[0]
	nft := func(rules string) {
		if out, err := exec.Command("ip", "netns", "exec", c.Net.Namespace(victim.Number), "nft", rules).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	nft("table inet mtu { chain in { type filter hook input priority 0; meta length > 1100 drop; }; }")
	leader.Must("put", "large", strings.Repeat("x", 60_000))
	c.AwaitScreens("drops large packets between .* and " + victim.Name())
	nft("delete table inet mtu")
	c.AwaitScreens("^Everything is fine")
}
