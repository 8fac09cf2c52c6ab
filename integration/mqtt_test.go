package integration

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// mqttElection is the election timeout of agents that use MQTT.
const mqttElection = 3 * time.Second

// throughBroker prepares three devices that cannot reach each other, and a broker on a fourth
// device that they can reach.
func throughBroker(t *testing.T, secure bool) (*cluster, *broker) {
	net := lab.New(t, 4)
	net.ClientIsolation(true, 1, 2, 3)
	b := newBroker(t, net, 4, secure)
	b.start()
	c := &cluster{t: t, net: net}
	for i := range 3 {
		c.agents = append(c.agents, newAgent(t, net, i+1, b.settings("mqtt")...))
	}
	return c, b
}

// Three devices that are connected only by a broker lose no acknowledged command. The broker has
// TLS and a password, and allows exactly the topics in the documentation.
func TestThreeDevicesThroughABroker(t *testing.T) {
	t.Parallel()
	if emulated() {
		t.Skip("NOT TESTED: needs isolated ports and Mosquitto, and says nothing about the machine code")
	}
	c, b := throughBroker(t, true)
	detectRaces(c.agents...)
	c.form()
	c.load = startLoad(t, c.agents)
	c.awaitProgress(c.agents)
	c.awaitFine()
	for _, a := range c.agents {
		st, err := a.status()
		if err != nil || st.MQTT == nil || !st.MQTT.Connected || len(st.MQTT.Refused) > 0 || st.Answer.Level != api.LevelFine {
			t.Errorf("status of %s: %+v, warnings %+v, %v", a.name(), st.MQTT, st.Findings, err)
		}
	}

	leader := c.awaitLeader(c.agents)
	leader.proc.Kill()
	c.awaitLeader(c.others(leader))
	c.awaitProgress(c.others(leader))
	leader.start()
	c.awaitProgress(c.agents)
	c.check("after kill -9 of the leader")

	b.proc.Kill()
	b.start()
	c.awaitProgress(c.agents)
	c.check("after a restart of the broker")

	cut := c.awaitLeader(c.agents)
	c.net.Isolate(cut.i)
	c.awaitLeader(c.others(cut))
	c.awaitProgress(c.others(cut))
	c.net.Heal()
	c.awaitProgress(c.agents)
	c.load.end()
	c.check("after the leader's link was cut")
}

// Agents report a missing broker and the operations that a broker refuses.
func TestBrokerTrouble(t *testing.T) {
	t.Parallel()
	if emulated() {
		t.Skip("NOT TESTED: says nothing about the machine code")
	}
	net := lab.New(t, 2)
	b := newBroker(t, net, 2, true)
	a := newAgent(t, net, 1, b.settings("mqtt")...)
	a.start()
	a.must("init")
	warned := func(code string, parts ...string) {
		t.Helper()
		a.awaitFinding(code, parts...)
	}
	warned("mqtt_connecting", "mqtts://10.77.0.2:8883", "refused")
	b.write("password", "wrong\n")
	b.start()
	warned("mqtt_connecting", "not authorized", "mqtt.password_file")
	b.proc.Kill()
	b.write("password", brokerPassword) // the agent reads the file again for each connection
	b.write("acl", "user edgeraft\ntopic read edgeraft/default/#\n")
	b.start()
	warned("mqtt_refused", "to publish to edgeraft/default/all", "not authorized")
	b.proc.Kill()
	b.write("acl", "user edgeraft\ntopic write edgeraft/default/#\n")
	b.start()
	warned("mqtt_refused", "to receive what is published to edgeraft/default/all")
	out, err := a.cli("", "status", "--json")
	if exitCodeOf(err) != 1 {
		t.Errorf("the exit code of status: %v", err)
	}
	if strings.Contains(out+a.proc.Log(), brokerPassword) {
		t.Error("the password is shown")
	}
}

// A broker that requires client certificates accepts a device with a valid one. Any other device
// reports the missing certificate.
func TestClientCertificates(t *testing.T) {
	t.Parallel()
	if emulated() {
		t.Skip("NOT TESTED: says nothing about the machine code")
	}
	net := lab.New(t, 2)
	b := newBroker(t, net, 2, true)
	conf, err := os.ReadFile(b.path("conf"))
	if err != nil {
		t.Fatal(err)
	}
	b.write("conf", string(conf)+"require_certificate true\n")
	b.start()
	cert, key := b.clientCert("device", true)
	strange, strangeKey := b.clientCert("stranger", false)
	for _, c := range []struct {
		name, cert, key string
		want            []string // nil: the broker accepts the device
	}{
		{"none", "", "", []string{"certificate", "mqtt.cert_file"}},
		{"of another authority", strange, strangeKey, []string{"certificate", "mqtt.cert_file"}},
		{"the right one", cert, key, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			set := b.settings("mqtt")
			if c.cert != "" {
				set = append(set, "EDGERAFT_MQTT_CERT_FILE="+c.cert, "EDGERAFT_MQTT_KEY_FILE="+c.key)
			}
			a := newAgent(t, net, 1, set...)
			a.start()
			a.must("init")
			if c.want != nil {
				a.awaitFinding("mqtt_connecting", c.want...)
				a.must("put", "k", "v") // the agent also works without the broker
				a.proc.Terminate(10 * time.Second)
				return
			}
			lab.Eventually(t, "it is let in", 30*time.Second, func() error {
				st, err := a.status()
				if err == nil && (st.MQTT == nil || !st.MQTT.Connected || len(st.MQTT.Refused) > 0) {
					err = fmt.Errorf("%+v", st.MQTT)
				}
				return err
			})
			// A broker that hangs does not block the end of the agent.
			b.proc.Pause()
			a.proc.Terminate(10 * time.Second)
			b.proc.Resume()
		})
	}
}

// usedPath returns the transport that a uses for the other members, if it is the same for all.
func usedPath(a *agent) (string, error) {
	st, err := a.status()
	if err != nil {
		return "", err
	}
	path := ""
	for _, m := range st.Members {
		if m.Self {
			continue
		}
		used := "all"
		for _, p := range m.Paths {
			if p.Used {
				used = p.Transport
			}
		}
		if path != "" && used != path {
			return "different ones", nil
		}
		path = used
	}
	return path, nil
}

func awaitPath(t *testing.T, a *agent, want string) {
	t.Helper()
	lab.Eventually(t, a.name()+" uses "+want, 60*time.Second, func() error {
		got, err := usedPath(a)
		if err == nil && got != want {
			err = fmt.Errorf("it uses %q", got)
		}
		return err
	})
}

// If UDP fails between devices with a broker, the leader stays and the interruption is short. The
// devices return to UDP later.
func TestUDPIsCut(t *testing.T) {
	t.Parallel()
	c := busyClusterWithBothPaths(t)
	leader := c.awaitLeader(c.agents)
	awaitPath(t, leader, "udp")
	before, err := leader.status()
	if err != nil {
		t.Fatal(err)
	}

	paths := pathChanges{used: map[[2]string]string{}}
	paths.sample(c.agents)
	cut := time.Now()
	c.net.ClientIsolation(true, 1, 2, 3)
	c.awaitProgress(c.agents)
	awaitPath(t, leader, "mqtt")
	// TestPathsUnderLoss has only an upper bound, so it relies on this proof that the count works.
	if paths.sample(c.agents); paths.count < 2 {
		t.Errorf("counted %d changes of path, want at least the leader's two", paths.count)
	}
	for _, a := range c.agents {
		if gap := c.load.longestGap(a, cut); gap > 2*mqttElection {
			t.Errorf("%s had nothing acknowledged for %v", a.name(), gap)
		} else {
			t.Logf("the longest time without an acknowledgement on %s: %v", a.name(), gap.Round(time.Millisecond))
		}
	}
	c.net.ClientIsolation(false, 1, 2, 3)
	awaitPath(t, leader, "udp")
	c.awaitProgress(c.agents)
	c.load.end()
	c.check("after UDP was cut and healed")
	after, err := leader.status()
	if err != nil {
		t.Fatal(err)
	}
	if !sameLeadership(before, after) {
		t.Errorf("the leader changed: %+v, was %+v", after.Node, before.Node)
	}
}

func sameLeadership(a, b api.Status) bool {
	return a.Node.Term == b.Node.Term && a.Cluster.Leader == b.Cluster.Leader
}

// longestGap returns the longest time between two acknowledgements on a device after an instant.
func (l *load) longestGap(a *agent, after time.Time) (gap time.Duration) {
	last := after
	for _, p := range l.soFar() {
		if p.outcome != acknowledged || p.got.Before(after) || !strings.HasPrefix(p.command, "load "+a.name()+" ") {
			continue
		}
		gap = max(gap, p.got.Sub(last))
		last = p.got
	}
	return gap
}

// pathChanges counts how often the status of a device shows another transport to a member.
type pathChanges struct {
	used  map[[2]string]string // by the names of the device and the member
	count int
}

func (p *pathChanges) sample(agents []*agent) {
	for _, a := range agents {
		st, err := a.status()
		if err != nil {
			a.t.Fatal(err)
		}
		for _, m := range st.Members {
			way := [2]string{a.name(), m.Name}
			for _, path := range m.Paths {
				if !path.Used {
					continue
				}
				if before, ok := p.used[way]; ok && before != path.Transport {
					p.count++
				}
				p.used[way] = path.Transport
			}
		}
	}
}

// With constant loss on UDP, devices change to the broker and back, but not too often. The leader
// stays.
func TestPathsUnderLoss(t *testing.T) {
	c := busyClusterWithBothPaths(t)
	leader := c.awaitLeader(c.agents)
	before, err := leader.status()
	if err != nil {
		t.Fatal(err)
	}
	paths := pathChanges{used: map[[2]string]string{}}
	paths.sample(c.agents)
	c.net.LoseUDP(30)
	const lasts = 20 * time.Second
	began := time.Now()
	for time.Since(began) < lasts {
		time.Sleep(50 * time.Millisecond)
		paths.sample(c.agents)
	}
	c.awaitProgress(c.agents)
	n := paths.count
	t.Logf("%d changes of path on six ways in %v", n, lasts)
	// A device leaves a path at most once per second, and returns to it as often.
	if n > 60 {
		t.Errorf("%d changes of path in %v", n, lasts)
	}
	for _, a := range c.agents {
		gap := c.load.longestGap(a, began)
		t.Logf("the longest time without an acknowledgement on %s: %v", a.name(), gap.Round(time.Millisecond))
		// A follower forwards its proposals, and repeats a lost one only after a timeout.
		if a == leader && gap > 2*mqttElection {
			t.Errorf("%s had nothing acknowledged for %v", a.name(), gap)
		}
	}
	c.net.Loss(0)
	c.load.end()
	c.check("after loss on UDP")
	after, err := c.awaitLeader(c.agents).status()
	if err != nil {
		t.Fatal(err)
	}
	if !sameLeadership(before, after) {
		t.Errorf("the leader changed: %+v, was %+v", after.Node, before.Node)
	}
}

func busyClusterWithBothPaths(t *testing.T) *cluster {
	needMulticast(t)
	net := lab.New(t, 4)
	b := newBroker(t, net, 4, false)
	b.start()
	c := &cluster{t: t, net: net}
	for i := range 3 {
		c.agents = append(c.agents, newAgent(t, net, i+1, b.settings("udp,mqtt")...))
	}
	c.form()
	c.load = startLoad(t, c.agents)
	c.awaitProgress(c.agents)
	return c
}
