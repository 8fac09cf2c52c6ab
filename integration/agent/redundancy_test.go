package agent

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestFollowersThatDoNotReachEachOther(t *testing.T) {
	t.Parallel()
	alarms := newAlarmLog(t)
	c := harness.NewCluster(t, lab.New(t, 3), alarms.setting())
	c.Net.ClientIsolation(true, 2, 3)
	c.Form()
	c.Agents[0].Fails([]string{"status", "--wait", "5s"}, 1, "was not reached")
	alarms.await("problem:single_point")
	for _, a := range c.Agents {
		a.AwaitFinding("single_point", "if "+c.Agents[0].Name()+" fails", c.Agents[1].Name(), c.Agents[2].Name(), "cable")
	}
	c.Net.ClientIsolation(false, 2, 3)
	awaitFine(c)
	alarms.await("problem:single_point", "over:single_point")
}

func TestADemotedThirdDevice(t *testing.T) {
	t.Parallel()
	c := harness.QuietCluster(t)
	awaitFine(c)
	c.Agents[0].Must("members", "demote", c.Agents[2].Name())
	var next string
	for _, a := range c.Agents {
		next = a.AwaitFinding("single_point", "the vote of "+c.Agents[2].Name()).Next
	}
	typed(c.Agents[0], "")(next)
	awaitFine(c)
}

func TestTheOnlyBrokerRunsOnAMember(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	b := harness.NewBroker(t, net, 2, false)
	b.Start()
	c := harness.NewCluster(t, net, b.Settings("mqtt")...)
	c.Form()
	for _, a := range c.Agents {
		a.AwaitFinding("single_point", "if "+c.Agents[1].Name()+" fails", "broker")
	}
}

func TestASpareBrokerCountsOnlyIfItAnswersElsewhere(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	first := harness.NewBroker(t, net, 1, false)
	first.Start()
	brokers := fmt.Sprintf("EDGERAFT_MQTT_BROKERS=mqtt://%s:1883,mqtt://%[1]s,mqtt://%s", net.Addr(1), net.Addr(2))
	c := harness.NewCluster(t, net, "EDGERAFT_TRANSPORTS=mqtt", brokers)
	c.Form()
	c.Agents[2].Fails([]string{"status", "--wait", "5s"}, 1, "was not reached")
	c.Agents[2].AwaitFinding("awaiting_redundancy", "spare MQTT broker")
	harness.NewBroker(t, net, 2, false).Start()
	awaitFine(c)
}

func TestCertificatesThatExpire(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	b := harness.NewBroker(t, net, 4, true) // its certificates are a year old, and have 30 days left
	b.Start()
	alarms := newAlarmLog(t)
	settings := append(b.Settings("mqtt"), alarms.setting(), "EDGERAFT_MQTT_EXPIRY_WARNING=31d")
	cert, key := b.ClientCert("device", true)
	c := &harness.Cluster{T: t, Net: net, Agents: []*harness.Agent{harness.NewAgent(t, net, 1, settings...), harness.NewAgent(t, net, 2, settings...)}}
	c.Agents = append(c.Agents, harness.NewAgent(t, net, 3, append(settings, "EDGERAFT_MQTT_CERT_FILE="+cert, "EDGERAFT_MQTT_KEY_FILE="+key)...))
	c.Form()
	c.AwaitScreens("certificate of the MQTT broker expires on", "certificate of "+c.Agents[2].Name()+" expires on")
	c.Agents[2].Doctor().Must(t, "broker", "warning", "this device's certificate")
	alarms.await("problem:certificate_expires", "problem:certificate_expires")
}
