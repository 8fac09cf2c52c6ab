package integration

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// foundingTogether starts blank devices that found a cluster together, while some of them are
// absent.
func foundingTogether(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	all := withKey(t, net, 3, append(peersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)
	one, two, three := all[0], all[1], all[2]
	odd := append(two.env[:len(two.env):len(two.env)], "EDGERAFT_BOOTSTRAP_EXPECT=2")
	return []whyFault{
		{"the others are not there yet", one.start, one, "founding", []string{"1 of 3 devices are there", one.name()}, "edgeraft status   (on the devices that are missing)", nil, nil},
		{"one was told another number", func() {
			two.env, odd = odd, two.env
			two.start()
		}, one, "founding", []string{"bootstrap_expect is 3 here and 2 on "}, "edgeraft status", func(string) {
			two.proc.Terminate(30 * time.Second * slowness)
			two.env = odd
			two.start()
			three.start()
		}, nil},
	}
}

// networkFaults starts three members and interrupts the network of some of them.
func networkFaults(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	one, two, three := newAgent(t, net, 1), newAgent(t, net, 2), newAgent(t, net, 3)
	formOf(t, one, two, three)
	return []whyFault{
		{"it is cut off", func() { net.Isolate(3) }, three, "awaiting_quorum",
			[]string{"There is no quorum: 2 of 3 voters are needed. device-3 does not hear device-1 and device-2."}, "edgeraft status", func(string) { net.Heal() }, nil},
		{"it hears nothing, though it is heard", func() { net.Deafen(3, true) }, three, "awaiting_quorum",
			[]string{"There is no quorum: 2 of 3 voters are needed. device-3 does not hear device-1 and device-2."}, "edgeraft status", func(string) { net.Deafen(3, false) }, nil},
		{"two of three are off", func() { two.proc.Kill(); three.proc.Kill() }, one, "awaiting_quorum",
			[]string{"2 of 3 voters are needed. device-1 does not hear device-2 and device-3."}, "edgeraft status", func(string) { two.start(); three.start() }, nil},
	}
}

// oneWayOut drops all packets from a member that still receives packets.
func oneWayOut(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	c := newCluster(t, net)
	formOf(t, c.agents...)
	leader := c.awaitLeader(c.agents)
	mute := c.others(leader)[0]
	return []whyFault{
		{"it is not heard, though it hears", func() { net.Mute(mute.i, true) }, mute, "member_silent",
			[]string{"No word from " + mute.name() + ".", "It hears the leader, " + leader.name() + ", but its own packets do not arrive there."}, "ping -c 3 ", func(string) { net.Mute(mute.i, false) }, nil},
	}
}

// wrongKeysAndNames starts devices that cannot join because of a wrong key or a wrong name.
func wrongKeysAndNames(t *testing.T) []whyFault {
	net := lab.New(t, 5)
	one, two, three, four, five := newAgent(t, net, 1), newAgent(t, net, 2), newAgent(t, net, 3), newAgent(t, net, 4), newAgent(t, net, 5)
	key := formOf(t, one, two)
	joins := func(a *agent, settings ...string) {
		a.env = append(a.env, settings...)
		if _, err := a.cli(key+"\n", "join"); err != nil {
			t.Fatal(err)
		}
		a.start()
	}
	return []whyFault{
		{"another key than the others have", func() {
			writeFile(t, filepath.Join(three.dir, "cluster.key"), []byte(three.must("keygen")))
			three.start()
		}, three, "wrong_key", []string{"its invitation may be the wrong one", "10.77.0.", "another invitation"}, "sudo edgeraft join --replace-key ", typed(three, key), nil},
		{"another name of the cluster", func() { joins(four, "EDGERAFT_CLUSTER=garden") }, four, "wrong_name",
			[]string{"may be the wrong one", `named "garden"`, "default"}, "sudo nano ", func(string) {
				four.proc.Terminate(30 * time.Second * slowness)
				four.env = four.env[:len(four.env)-1]
				four.start()
			}, nil},
		{"nobody to be found", func() { joins(five, "EDGERAFT_DISCOVERY=off") }, five, "looking_for_cluster",
			[]string{`device-5 is looking for the cluster "default".`, "discovery is off"}, "sudo edgeraft doctor", nil, nil},
		{"a second cluster was founded", func() {
			five.must("init", "--anyway") // a mistake: the device should have joined
			five.proc.Terminate(30 * time.Second * slowness)
			five.env = five.env[:len(five.env)-1]
			five.start()
		}, five, "second_cluster", []string{"A second cluster with this name and invitation exists: " + clusterIDOf(t, one)}, "edgeraft join --as-new", typed(five, "", "--yes"), nil},
	}
}

// admission starts a cluster that admits only added devices.
func admission(t *testing.T) []whyFault {
	net := lab.New(t, 2)
	one, two := newAgent(t, net, 1, "EDGERAFT_JOIN=manual"), newAgent(t, net, 2)
	key := formOf(t, one)
	var id string
	return []whyFault{
		{"it was not admitted", func() {
			if _, err := two.cli(key+"\n", "join"); err != nil {
				t.Fatal(err)
			}
			two.start()
		}, two, "not_admitted", []string{"The cluster has not admitted device-2."}, "sudo edgeraft members add ", typed(one, ""), nil},
		{"it was removed", func() {
			awaitVoters(t, one, two)
			st, err := two.status()
			if err != nil {
				t.Fatal(err)
			}
			id = st.Node.ID
			one.must("members", "remove", id)
		}, two, "removed", []string{"was removed from its cluster"}, "sudo edgeraft members add ", typed(one, ""), nil},
	}
}

// brokerFaults starts two devices that are connected only by a broker.
func brokerFaults(t *testing.T) []whyFault {
	if emulated() {
		t.Skip("NOT TESTED: says nothing about the machine code")
	}
	net := lab.New(t, 3)
	b := newBroker(t, net, 3, true)
	b.start()
	one, two := newAgent(t, net, 1, b.settings("mqtt")...), newAgent(t, net, 2, b.settings("mqtt")...)
	formOf(t, one, two)
	return []whyFault{
		{"the broker is down, and a device too", func() {
			b.proc.Kill()
			two.proc.Kill()
			awaitSilent(t, one, two) // so that there are two possible causes
		}, one, "mqtt_connecting",
			[]string{"There is no connection to the MQTT broker mqtts://10.77.0.3:8883", "refused"}, "sudo edgeraft doctor", nil, nil},
		{"then only the device is", b.start, one, "awaiting_quorum", []string{"2 of 2 voters are needed. device-1 does not hear device-2."}, "edgeraft status",
			func(string) { two.start() }, nil},
		{"the password is wrong", func() {
			b.write("password", "wrong\n")
			b.proc.Kill()
			b.start()
		}, one, "mqtt_connecting", []string{"not authorized", "mqtt.password_file"}, "sudo edgeraft doctor", func(string) { b.write("password", brokerPassword) }, nil},
	}
}

// awaitSilent waits until a device counts the silent device as missing.
func awaitSilent(t *testing.T, a, silent *agent) {
	t.Helper()
	lab.Eventually(t, a.name()+" misses "+silent.name(), 60*time.Second*slowness, func() error {
		st, err := a.status()
		if err != nil {
			return err
		}
		for _, m := range st.Members {
			if m.Name == silent.name() && m.LastContactMS != nil && *m.LastContactMS < 6000 {
				return fmt.Errorf("it was heard %d ms ago", *m.LastContactMS)
			}
		}
		return nil
	})
}

// givenUp recovers a cluster without a device that later returns.
func givenUp(t *testing.T) []whyFault {
	net := lab.New(t, 2)
	one, two := newAgent(t, net, 1), newAgent(t, net, 2)
	formOf(t, one, two)
	return []whyFault{
		{"the cluster was recovered without it", func() {
			old := clusterIDOf(t, one)
			two.proc.Kill()
			lab.Eventually(t, "the recovery", 60*time.Second*slowness, func() error {
				_, err := one.cli("", "recover", "--yes", "--cluster-id", old)
				return err
			})
			two.start()
		}, two, "recovered_without", []string{"was recovered without device-2."}, "edgeraft join --as-new", typed(two, "", "--yes"), nil},
	}
}
