package agent

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// mqttElection is the election timeout of agents that use MQTT.
const mqttElection = 3 * time.Second

// Three devices that are connected only by a broker lose no acknowledged command. The broker has
// TLS and a password, and allows exactly the topics in the documentation.
func TestThreeDevicesThroughABroker(t *testing.T) {
	t.Parallel()
	if harness.Emulated() {
		t.Skip("NOT TESTED: needs isolated ports and Mosquitto, and says nothing about the machine code")
	}
	c, b := harness.ThroughBroker(t, true)
	harness.DetectRaces(c.Agents...)
	c.Form()
	c.Load = harness.StartLoad(t, c.Agents)
	c.AwaitProgress(c.Agents)
	awaitFine(c)
	for _, a := range c.Agents {
		st, err := a.Status()
		if err != nil || st.MQTT == nil || !st.MQTT.Connected || len(st.MQTT.Refused) > 0 || st.Answer.Level != api.LevelFine {
			t.Errorf("status of %s: %+v, warnings %+v, %v", a.Name(), st.MQTT, st.Findings, err)
		}
	}

	leader := c.AwaitLeader(c.Agents)
	leader.Proc.Kill()
	c.AwaitLeader(c.Others(leader))
	c.AwaitProgress(c.Others(leader))
	leader.Start()
	c.AwaitProgress(c.Agents)
	c.Check("after kill -9 of the leader")

	b.Proc.Kill()
	b.Start()
	c.AwaitProgress(c.Agents)
	c.Check("after a restart of the broker")

	cut := c.AwaitLeader(c.Agents)
	c.Net.Isolate(cut.Number)
	c.AwaitLeader(c.Others(cut))
	c.AwaitProgress(c.Others(cut))
	c.Net.Heal()
	c.AwaitProgress(c.Agents)
	c.Load.End()
	c.Check("after the leader's link was cut")
}

// Agents report a missing broker and the operations that a broker refuses.
func TestBrokerTrouble(t *testing.T) {
	t.Parallel()
	if harness.Emulated() {
		t.Skip("NOT TESTED: says nothing about the machine code")
	}
	net := lab.New(t, 2)
	b := harness.NewBroker(t, net, 2, true)
	a := harness.NewAgent(t, net, 1, b.Settings("mqtt")...)
	a.Start()
	a.Must("init")
	warned := func(code string, parts ...string) {
		t.Helper()
		a.AwaitFinding(code, parts...)
	}
	warned("mqtt_connecting", "mqtts://10.77.0.2:8883", "refused")
	b.Write("password", "wrong\n")
	b.Start()
	warned("mqtt_connecting", "not authorized", "mqtt.password_file")
	b.Proc.Kill()
	b.Write("password", harness.BrokerPassword) // the agent reads the file again for each connection
	b.Write("acl", "user edgeraft\ntopic read edgeraft/default/#\n")
	b.Start()
	warned("mqtt_refused", "to publish to edgeraft/default/all", "not authorized")
	b.Proc.Kill()
	b.Write("acl", "user edgeraft\ntopic write edgeraft/default/#\n")
	b.Start()
	warned("mqtt_refused", "to receive what is published to edgeraft/default/all")
	out, err := a.CLI("", "status", "--json")
	if harness.ExitCodeOf(err) != 1 {
		t.Errorf("the exit code of status: %v", err)
	}
	if strings.Contains(out+a.Proc.Log(), harness.BrokerPassword) {
		t.Error("the password is shown")
	}
}

// A broker that requires client certificates accepts a device with a valid one. Any other device
// reports the missing certificate.
func TestClientCertificates(t *testing.T) {
	t.Parallel()
	if harness.Emulated() {
		t.Skip("NOT TESTED: says nothing about the machine code")
	}
	net := lab.New(t, 2)
	b := harness.NewBroker(t, net, 2, true)
	conf, err := os.ReadFile(b.Path("conf"))
	if err != nil {
		t.Fatal(err)
	}
	b.Write("conf", string(conf)+"require_certificate true\n")
	b.Start()
	cert, key := b.ClientCert("device", true)
	strange, strangeKey := b.ClientCert("stranger", false)
	for _, c := range []struct {
		name, cert, key string
		want            []string // nil: the broker accepts the device
	}{
		{"none", "", "", []string{"certificate", "mqtt.cert_file"}},
		{"of another authority", strange, strangeKey, []string{"certificate", "mqtt.cert_file"}},
		{"the right one", cert, key, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			set := b.Settings("mqtt")
			if c.cert != "" {
				set = append(set, "EDGERAFT_MQTT_CERT_FILE="+c.cert, "EDGERAFT_MQTT_KEY_FILE="+c.key)
			}
			a := harness.NewAgent(t, net, 1, set...)
			a.Start()
			a.Must("init")
			if c.want != nil {
				a.AwaitFinding("mqtt_connecting", c.want...)
				a.Must("put", "k", "v") // the agent also works without the broker
				a.Proc.Terminate(10 * time.Second)
				return
			}
			lab.Eventually(t, "it is let in", 30*time.Second, func() error {
				st, err := a.Status()
				if err == nil && (st.MQTT == nil || !st.MQTT.Connected || len(st.MQTT.Refused) > 0) {
					err = fmt.Errorf("%+v", st.MQTT)
				}
				return err
			})
			// A broker that hangs does not block the end of the agent.
			b.Proc.Pause()
			a.Proc.Terminate(10 * time.Second)
			b.Proc.Resume()
		})
	}
}

// usedPath returns the transport that a uses for the other members, if it is the same for all.
func usedPath(a *harness.Agent) (string, error) {
	st, err := a.Status()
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

func awaitPath(t *testing.T, a *harness.Agent, want string) {
	t.Helper()
	lab.Eventually(t, a.Name()+" uses "+want, 60*time.Second, func() error {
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
	leader := c.AwaitLeader(c.Agents)
	awaitPath(t, leader, "udp")
	before, err := leader.Status()
	if err != nil {
		t.Fatal(err)
	}

	paths := pathChanges{used: map[[2]string]string{}}
	paths.sample(c.Agents)
	cut := time.Now()
	c.Net.ClientIsolation(true, 1, 2, 3)
	c.AwaitProgress(c.Agents)
	awaitPath(t, leader, "mqtt")
	// TestPathsUnderLoss has only an upper bound, so it relies on this proof that the count works.
	if paths.sample(c.Agents); paths.count < 2 {
		t.Errorf("counted %d changes of path, want at least the leader's two", paths.count)
	}
	for _, a := range c.Agents {
		if gap := longestGap(c.Load, a, cut); gap > 2*mqttElection {
			t.Errorf("%s had nothing acknowledged for %v", a.Name(), gap)
		} else {
			t.Logf("the longest time without an acknowledgement on %s: %v", a.Name(), gap.Round(time.Millisecond))
		}
	}
	c.Net.ClientIsolation(false, 1, 2, 3)
	awaitPath(t, leader, "udp")
	c.AwaitProgress(c.Agents)
	c.Load.End()
	c.Check("after UDP was cut and healed")
	after, err := leader.Status()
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
func longestGap(l *harness.Load, a *harness.Agent, after time.Time) (gap time.Duration) {
	last := after
	for _, p := range l.SoFar() {
		if p.Outcome != harness.Acknowledged || p.Got.Before(after) || !strings.HasPrefix(p.Command, "load "+a.Name()+" ") {
			continue
		}
		gap = max(gap, p.Got.Sub(last))
		last = p.Got
	}
	return gap
}

// pathChanges counts how often the status of a device shows another transport to a member.
type pathChanges struct {
	used  map[[2]string]string // by the names of the device and the member
	count int
}

func (p *pathChanges) sample(agents []*harness.Agent) {
	for _, a := range agents {
		st, err := a.Status()
		if err != nil {
			a.T.Fatal(err)
		}
		for _, m := range st.Members {
			way := [2]string{a.Name(), m.Name}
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
	leader := c.AwaitLeader(c.Agents)
	before, err := leader.Status()
	if err != nil {
		t.Fatal(err)
	}
	paths := pathChanges{used: map[[2]string]string{}}
	paths.sample(c.Agents)
	c.Net.LoseUDP(30)
	const lasts = 20 * time.Second
	began := time.Now()
	for time.Since(began) < lasts {
		time.Sleep(50 * time.Millisecond)
		paths.sample(c.Agents)
	}
	c.AwaitProgress(c.Agents)
	n := paths.count
	t.Logf("%d changes of path on six ways in %v", n, lasts)
	// A device leaves a path at most once per second, and returns to it as often.
	if n > 60 {
		t.Errorf("%d changes of path in %v", n, lasts)
	}
	for _, a := range c.Agents {
		gap := longestGap(c.Load, a, began)
		t.Logf("the longest time without an acknowledgement on %s: %v", a.Name(), gap.Round(time.Millisecond))
		// A follower forwards its proposals, and repeats a lost one only after a timeout.
		if a == leader && gap > 2*mqttElection {
			t.Errorf("%s had nothing acknowledged for %v", a.Name(), gap)
		}
	}
	c.Net.Loss(0)
	c.Load.End()
	c.Check("after loss on UDP")
	after, err := c.AwaitLeader(c.Agents).Status()
	if err != nil {
		t.Fatal(err)
	}
	if !sameLeadership(before, after) {
		t.Errorf("the leader changed: %+v, was %+v", after.Node, before.Node)
	}
}

func busyClusterWithBothPaths(t *testing.T) *harness.Cluster {
	harness.NeedMulticast(t)
	net := lab.New(t, 4)
	b := harness.NewBroker(t, net, 4, false)
	b.Start()
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, b.Settings("udp,mqtt")...))
	}
	c.Form()
	c.Load = harness.StartLoad(t, c.Agents)
	c.AwaitProgress(c.Agents)
	return c
}
