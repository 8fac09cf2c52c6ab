package programs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The bridge has a login of its own. Home Assistant's broker gets that of [mqtt], without TLS.
func TestPasswordsStayPrivate(t *testing.T) {
	t.Parallel()
	const wrong = "not the password"
	net := lab.New(t, 2)
	b := harness.NewBroker(t, net, 2, true)
	b.Write("acl", "user edgeraft\ntopic readwrite #\n")
	harness.AppendTo(t, b.Path("conf"), "listener 1883\n")
	b.Start()
	b.Write("wrong", wrong)
	a := harness.NewAgent(t, net, 1, append(b.Settings("udp"), "EDGERAFT_LOG_LEVEL=debug", "EDGERAFT_MQTT_PASSWORD_FILE="+b.Path("wrong"),
		"EDGERAFT_HOME_ASSISTANT=mqtt://"+net.Addr(2), "EDGERAFT_BRIDGE_BROKER=mqtt://other:"+wrong+"@"+net.Addr(2), "EDGERAFT_BRIDGE_PROPOSE=true",
		"EDGERAFT_BRIDGE_USER=edgeraft", "EDGERAFT_BRIDGE_PASSWORD_FILE="+b.Path("password"))...)
	harness.FormOf(t, a)
	a.AwaitFinding("password_exposed", "The broker of home_assistant has no TLS")
	a.AwaitFinding("home_assistant_failed", "not authorized")
	(&bridged{Cluster: &harness.Cluster{T: t}}).awaitOnline([]*harness.Agent{a})
	b.Login = []string{"-u", "edgeraft", "-P", harness.BrokerPassword}
	status, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	for place, text := range map[string]string{
		"the status": fmt.Sprintf("%+v %+v", status, status.Bridge), "doctor": fmt.Sprint(a.Doctor()), "the log": a.Proc.Log(), "the broker": fmt.Sprint(retained(b)),
	} {
		if len(text) < 20 || strings.Contains(text, wrong) || strings.Contains(text, harness.BrokerPassword) {
			t.Errorf("%s is empty, or shows a password: %s", place, text)
		}
	}
}
