package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// awaitOutput repeats a command until it succeeds, and its output contains want.
func (m *Machine) awaitOutput(want string, args ...string) {
	m.T.Helper()
	lab.Eventually(m.T, fmt.Sprintf("%q on %s prints %q", args, m.Name(), want), settleTime, func() error {
		out, err := m.try(args...)
		if err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("it prints %q", out)
		}
		return err
	})
}

// brokerProcesses returns each process of Mosquitto, with the name of its machine.
func brokerProcesses(all []*Machine) (found []string) {
	for _, m := range all {
		pids, _ := m.try("pgrep", "--exact", "mosquitto") // fails if there is none
		for pid := range strings.FieldsSeq(pids) {
			found = append(found, m.Name()+" "+pid)
		}
	}
	return found
}

// Debian's Mosquitto, added by the previous release, runs through a rolling upgrade of the packages. Then
// it moves with its retained messages: from an old wrapper to a new one, and on to an old one.
func TestMosquittoThroughUpgrade(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	const ip = "10.77.0.61"
	root := lab.DebianRoot(t, Oldest, "minbase", slices.Concat(Packages, []string{"mosquitto", "mosquitto-clients"})...)
	previous := lab.ReleasePackage(t, lab.PreviousRelease)
	present := BuildPackage(t, "0.0.2")
	net := lab.New(t, 3)
	var all []*Machine
	for i := range 3 {
		m := boot(t, net, root, i+1)
		m.InstallPackage(previous)
		m.Write("/etc/mosquitto/conf.d/lan.conf", "listener 1883\nallow_anonymous true\n")
		all = append(all, m)
	}
	Form(t, all)
	one, two, three := all[0], all[1], all[2]
	publish := func(topic string) {
		t.Helper()
		three.awaitOutput("", "mosquitto_pub", "-h", ip, "-q", "1", "--retain", "-t", topic, "-m", "sent "+topic)
	}
	for _, m := range all {
		m.must("edgeraft", "service", "add", "mosquitto", "--files", "/var/lib/mosquitto", "--ip", ip+"/24", "--ttl", "20s")
		publish("before")
	}
	broker := brokerProcesses(all)
	if len(broker) != 1 || !strings.HasPrefix(broker[0], one.Name()) {
		t.Fatalf("the brokers are %q, want one on %s", broker, one.Name())
	}

	for _, m := range []*Machine{two, one, three} {
		m.InstallPackage(present)
		AwaitMembers(t, 3, all)
		if st, err := m.Status(); err != nil || st.Version != "0.0.2" {
			t.Fatalf("%s runs version %q: %v", m.Name(), st.Version, err)
		}
	}
	publish("after")
	if now := brokerProcesses(all); !slices.Equal(now, broker) {
		t.Fatalf("the broker was %q, and is %q after the upgrade", broker, now)
	}

	two.must("systemctl", "restart", "mosquitto") // the old drop-in now starts the new program
	topics := []string{"before", "after"}
	for _, to := range []*Machine{two, three} {
		one.awaitOutput("", "edgeraft", "locks", "move", "mosquitto", to.Name())
		to.awaitOutput("", "pgrep", "--exact", "mosquitto")
		for _, topic := range topics {
			one.awaitOutput("sent "+topic, "mosquitto_sub", "-h", ip, "-t", topic, "-C", "1", "-W", "5")
		}
		if now := brokerProcesses(all); len(now) != 1 {
			t.Fatalf("the brokers are %q", now)
		}
		publish(to.Name())
		topics = append(topics, to.Name())
	}
}

// The steps of docs/operate/upgrading.md, with the packages' users and paths. Release 0.1 kept its key in /etc.
func TestPackageOfFirstRelease(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	root := debianRoot(t, Oldest)
	first := lab.ReleasePackage(t, lab.FirstRelease)
	present := BuildPackage(t, "0.0.2")
	net := lab.New(t, 2)
	all := []*Machine{boot(t, net, root, 1), boot(t, net, root, 2)}
	one, two := all[0], all[1]
	for _, m := range all {
		m.InstallPackage(first)
	}
	one.must("edgeraft", "init")
	clustertest.Join(t, two, one.must("cat", "/etc/edgeraft/cluster.key"))
	AwaitMembers(t, 2, all)
	one.must("edgeraft", "put", "door", "closed")

	for _, m := range all {
		m.InstallPackage(present)
	}
	one.Put(two.path("/var/lib/edgeraft/log.db.623af0f"), "/root/two.db")
	one.must("edgeraft", "migrate", "/root/two.db")
	AwaitMembers(t, 2, all)
	two.awaitOutput("closed", "edgeraft", "get", "door")
}
