package integration

import (
	"fmt"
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
	a.awaitFinding("state_full", "of its 16 MiB are taken")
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

// The bridge has a login of its own. Home Assistant's broker gets that of [mqtt], without TLS.
func TestPasswordsStayPrivate(t *testing.T) {
	t.Parallel()
	const wrong = "not the password"
	net := lab.New(t, 2)
	b := newBroker(t, net, 2, true)
	b.write("acl", "user edgeraft\ntopic readwrite #\n")
	appendTo(t, b.path("conf"), "listener 1883\n")
	b.start()
	b.write("wrong", wrong)
	a := newAgent(t, net, 1, append(b.settings("udp"), "EDGERAFT_LOG_LEVEL=debug", "EDGERAFT_MQTT_PASSWORD_FILE="+b.path("wrong"),
		"EDGERAFT_HOME_ASSISTANT=mqtt://"+net.Addr(2), "EDGERAFT_BRIDGE_BROKER=mqtt://other:"+wrong+"@"+net.Addr(2), "EDGERAFT_BRIDGE_PROPOSE=true",
		"EDGERAFT_BRIDGE_USER=edgeraft", "EDGERAFT_BRIDGE_PASSWORD_FILE="+b.path("password"))...)
	formOf(t, a)
	a.awaitFinding("password_exposed", "The broker of home_assistant has no TLS")
	a.awaitFinding("home_assistant_failed", "not authorized")
	(&bridged{cluster: &cluster{t: t}}).awaitOnline([]*agent{a})
	b.login = []string{"-u", "edgeraft", "-P", brokerPassword}
	status, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	for place, text := range map[string]string{
		"the status": fmt.Sprintf("%+v %+v", status, status.Bridge), "doctor": fmt.Sprint(a.doctor()), "the log": a.proc.Log(), "the broker": fmt.Sprint(b.retained()),
	} {
		if len(text) < 20 || strings.Contains(text, wrong) || strings.Contains(text, brokerPassword) {
			t.Errorf("%s is empty, or shows a password: %s", place, text)
		}
	}
}
