package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// alarmLog is a program for on_alarm, which notes the state and the code of each alarm.
type alarmLog struct {
	t       *testing.T
	program string
}

func newAlarmLog(t *testing.T) alarmLog {
	l := alarmLog{t, filepath.Join(t.TempDir(), "alarm")}
	if err := os.WriteFile(l.program, []byte("#!/bin/sh\n[ ! -e $0.refuses ] && echo $1:$EDGERAFT_CODE >> $0.log\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return l
}

func (l alarmLog) setting() string { return "EDGERAFT_ON_ALARM=" + l.program }

// refuse makes the program fail until accept is called.
func (l alarmLog) refuse() {
	if err := os.WriteFile(l.program+".refuses", nil, 0o600); err != nil {
		l.t.Fatal(err)
	}
}

func (l alarmLog) accept() {
	if err := os.Remove(l.program + ".refuses"); err != nil {
		l.t.Fatal(err)
	}
}

func (l alarmLog) await(want ...string) {
	l.t.Helper()
	lab.Eventually(l.t, fmt.Sprint("the alarms ", want), 4*time.Minute*slowness, func() error {
		text, _ := os.ReadFile(l.program + ".log")
		if !slices.Equal(strings.Fields(string(text)), want) {
			return fmt.Errorf("they are %q", text)
		}
		return nil
	})
}

func (c *cluster) awaitFine() {
	c.t.Helper()
	c.awaitScreens("^Everything is fine")
}

func TestFollowersThatDoNotReachEachOther(t *testing.T) {
	t.Parallel()
	alarms := newAlarmLog(t)
	c := newCluster(t, lab.New(t, 3), alarms.setting())
	c.net.ClientIsolation(true, 2, 3)
	c.form()
	c.agents[0].fails([]string{"status", "--wait", "5s"}, 1, "was not reached")
	alarms.await("problem:single_point")
	for _, a := range c.agents {
		a.awaitFinding("single_point", "if "+c.agents[0].name()+" fails", c.agents[1].name(), c.agents[2].name(), "cable")
	}
	c.net.ClientIsolation(false, 2, 3)
	c.awaitFine()
	alarms.await("problem:single_point", "over:single_point")
}

func TestADemotedThirdDevice(t *testing.T) {
	t.Parallel()
	c := quietCluster(t)
	c.awaitFine()
	c.agents[0].must("members", "demote", c.agents[2].name())
	var next string
	for _, a := range c.agents {
		next = a.awaitFinding("single_point", "the vote of "+c.agents[2].name()).Next
	}
	typed(c.agents[0], "")(next)
	c.awaitFine()
}

func TestTheOnlyBrokerRunsOnAMember(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	b := newBroker(t, net, 2, false)
	b.start()
	c := newCluster(t, net, b.settings("mqtt")...)
	c.form()
	for _, a := range c.agents {
		a.awaitFinding("single_point", "if "+c.agents[1].name()+" fails", "broker")
	}
}

func TestASpareBrokerCountsOnlyIfItAnswersElsewhere(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	first := newBroker(t, net, 1, false)
	first.start()
	brokers := fmt.Sprintf("EDGERAFT_MQTT_BROKERS=mqtt://%s:1883,mqtt://%[1]s,mqtt://%s", net.Addr(1), net.Addr(2))
	c := newCluster(t, net, "EDGERAFT_TRANSPORTS=mqtt", brokers)
	c.form()
	c.agents[2].fails([]string{"status", "--wait", "5s"}, 1, "was not reached")
	c.agents[2].awaitFinding("awaiting_redundancy", "spare MQTT broker")
	newBroker(t, net, 2, false).start()
	c.awaitFine()
}

func TestCertificatesThatExpire(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	b := newBroker(t, net, 4, true) // its certificates are a year old, and have 30 days left
	b.start()
	alarms := newAlarmLog(t)
	settings := append(b.settings("mqtt"), alarms.setting(), "EDGERAFT_MQTT_EXPIRY_WARNING=31d")
	cert, key := b.clientCert("device", true)
	c := &cluster{t: t, net: net, agents: []*agent{newAgent(t, net, 1, settings...), newAgent(t, net, 2, settings...)}}
	c.agents = append(c.agents, newAgent(t, net, 3, append(settings, "EDGERAFT_MQTT_CERT_FILE="+cert, "EDGERAFT_MQTT_KEY_FILE="+key)...))
	c.form()
	c.awaitScreens("certificate of the MQTT broker expires on", "certificate of "+c.agents[2].name()+" expires on")
	c.agents[2].doctor().must(t, "broker", "warning", "this device's certificate")
	alarms.await("problem:certificate_expires", "problem:certificate_expires")
}
