package agent

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// foundingTogether starts blank devices that found a cluster together, while some of them are
// absent.
func foundingTogether(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	all := harness.WithKey(t, net, 3, append(harness.PeersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)
	one, two, three := all[0], all[1], all[2]
	odd := append(two.Env[:len(two.Env):len(two.Env)], "EDGERAFT_BOOTSTRAP_EXPECT=2")
	return []whyFault{
		{"the others are not there yet", one.Start, one, "founding", []string{"1 of 3 devices are there", one.Name()}, "edgeraft status   (on the devices that are missing)", nil, nil},
		{"one was told another number", func() {
			two.Env, odd = odd, two.Env
			two.Start()
		}, one, "founding", []string{"bootstrap_expect is 3 here and 2 on "}, "edgeraft status", func(string) {
			two.Proc.Terminate(30 * time.Second * harness.Slowness)
			two.Env = odd
			two.Start()
			three.Start()
		}, nil},
	}
}

// networkFaults starts three members and interrupts the network of some of them.
func networkFaults(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	one, two, three := harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3)
	harness.FormOf(t, one, two, three)
	return []whyFault{
		{"it is cut off", func() { net.Isolate(3) }, three, "awaiting_quorum",
			[]string{"There is no quorum: 2 of 3 voters are needed. device-3 does not hear device-1 and device-2."}, "edgeraft status", func(string) { net.Heal() }, nil},
		{"it hears nothing, though it is heard", func() { net.Deafen(3, true) }, three, "awaiting_quorum",
			[]string{"There is no quorum: 2 of 3 voters are needed. device-3 does not hear device-1 and device-2."}, "edgeraft status", func(string) { net.Deafen(3, false) }, nil},
		{"two of three are off", func() { two.Proc.Kill(); three.Proc.Kill() }, one, "awaiting_quorum",
			[]string{"2 of 3 voters are needed. device-1 does not hear device-2 and device-3."}, "edgeraft status", func(string) { two.Start(); three.Start() }, nil},
	}
}

// oneWayOut drops all packets from a member that still receives packets.
func oneWayOut(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	harness.FormOf(t, c.Agents...)
	leader := c.AwaitLeader(c.Agents)
	mute := c.Others(leader)[0]
	return []whyFault{
		{"it is not heard, though it hears", func() { net.Mute(mute.Number, true) }, mute, "member_silent",
			[]string{"No word from " + mute.Name() + ".", "It hears the leader, " + leader.Name() + ", but its own packets do not arrive there."}, "ping -c 3 ", func(string) { net.Mute(mute.Number, false) }, nil},
	}
}

// wrongKeysAndNames starts devices that cannot join because of a wrong key or a wrong name.
func wrongKeysAndNames(t *testing.T) []whyFault {
	net := lab.New(t, 5)
	one, two, three, four, five := harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3), harness.NewAgent(t, net, 4), harness.NewAgent(t, net, 5)
	key := harness.FormOf(t, one, two)
	joins := func(a *harness.Agent, settings ...string) {
		a.Env = append(a.Env, settings...)
		if _, err := a.CLI(key+"\n", "join"); err != nil {
			t.Fatal(err)
		}
		a.Start()
	}
	return []whyFault{
		{"another key than the others have", func() {
			writeFile(t, filepath.Join(three.Dir, "cluster.key"), []byte(three.Must("keygen")))
			three.Start()
		}, three, "wrong_key", []string{"its invitation may be the wrong one", "10.77.0.", "another invitation"}, "sudo edgeraft join --replace-key ", typed(three, key), nil},
		{"another name of the cluster", func() { joins(four, "EDGERAFT_CLUSTER=garden") }, four, "wrong_name",
			[]string{"may be the wrong one", `named "garden"`, "default"}, "sudo nano ", func(string) {
				four.Proc.Terminate(30 * time.Second * harness.Slowness)
				four.Env = four.Env[:len(four.Env)-1]
				four.Start()
			}, nil},
		{"nobody to be found", func() { joins(five, "EDGERAFT_DISCOVERY=off") }, five, "looking_for_cluster",
			[]string{`device-5 is looking for the cluster "default".`, "discovery is off"}, "sudo edgeraft doctor", nil, nil},
		{"a second cluster was founded", func() {
			five.Must("init", "--anyway") // a mistake: the device should have joined
			five.Proc.Terminate(30 * time.Second * harness.Slowness)
			five.Env = five.Env[:len(five.Env)-1]
			five.Start()
		}, five, "second_cluster", []string{"A second cluster with this name and invitation exists: " + harness.ClusterIDOf(t, one)}, "edgeraft join --as-new", typed(five, "", "--yes"), nil},
	}
}

// admission starts a cluster that admits only added devices.
func admission(t *testing.T) []whyFault {
	net := lab.New(t, 2)
	one, two := harness.NewAgent(t, net, 1, "EDGERAFT_JOIN=manual"), harness.NewAgent(t, net, 2)
	key := harness.FormOf(t, one)
	var id string
	return []whyFault{
		{"it was not admitted", func() {
			if _, err := two.CLI(key+"\n", "join"); err != nil {
				t.Fatal(err)
			}
			two.Start()
		}, two, "not_admitted", []string{"The cluster has not admitted device-2."}, "sudo edgeraft members add ", typed(one, ""), nil},
		{"it was removed", func() {
			harness.AwaitVoters(t, one, two)
			st, err := two.Status()
			if err != nil {
				t.Fatal(err)
			}
			id = st.Node.ID
			one.Must("members", "remove", id)
		}, two, "removed", []string{"was removed from its cluster"}, "sudo edgeraft members add ", typed(one, ""), nil},
	}
}

// brokerFaults starts two devices that are connected only by a broker.
func brokerFaults(t *testing.T) []whyFault {
	if harness.Emulated() {
		t.Skip("NOT TESTED: says nothing about the machine code")
	}
	net := lab.New(t, 3)
	b := harness.NewBroker(t, net, 3, true)
	b.Start()
	one, two := harness.NewAgent(t, net, 1, b.Settings("mqtt")...), harness.NewAgent(t, net, 2, b.Settings("mqtt")...)
	harness.FormOf(t, one, two)
	return []whyFault{
		{"the broker is down, and a device too", func() {
			b.Proc.Kill()
			two.Proc.Kill()
			awaitSilent(t, one, two) // so that there are two possible causes
		}, one, "mqtt_connecting",
			[]string{"There is no connection to the MQTT broker mqtts://10.77.0.3:8883", "refused"}, "sudo edgeraft doctor", nil, nil},
		{"then only the device is", b.Start, one, "awaiting_quorum", []string{"2 of 2 voters are needed. device-1 does not hear device-2."}, "edgeraft status",
			func(string) { two.Start() }, nil},
		{"the password is wrong", func() {
			b.Write("password", "wrong\n")
			b.Proc.Kill()
			b.Start()
		}, one, "mqtt_connecting", []string{"not authorized", "mqtt.password_file"}, "sudo edgeraft doctor", func(string) { b.Write("password", harness.BrokerPassword) }, nil},
	}
}

// awaitSilent waits until a device counts the silent device as missing.
func awaitSilent(t *testing.T, a, silent *harness.Agent) {
	t.Helper()
	lab.Eventually(t, a.Name()+" misses "+silent.Name(), 60*time.Second*harness.Slowness, func() error {
		st, err := a.Status()
		if err != nil {
			return err
		}
		for _, m := range st.Members {
			if m.Name == silent.Name() && m.LastContactMS != nil && *m.LastContactMS < 6000 {
				return fmt.Errorf("it was heard %d ms ago", *m.LastContactMS)
			}
		}
		return nil
	})
}

// givenUp recovers a cluster without a device that later returns.
func givenUp(t *testing.T) []whyFault {
	net := lab.New(t, 2)
	one, two := harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2)
	harness.FormOf(t, one, two)
	return []whyFault{
		{"the cluster was recovered without it", func() {
			old := harness.ClusterIDOf(t, one)
			two.Proc.Kill()
			lab.Eventually(t, "the recovery", 60*time.Second*harness.Slowness, func() error {
				_, err := one.CLI("", "recover", "--yes", "--cluster-id", old)
				return err
			})
			two.Start()
		}, two, "recovered_without", []string{"was recovered without device-2."}, "edgeraft join --as-new", typed(two, "", "--yes"), nil},
	}
}
