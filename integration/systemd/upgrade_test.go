package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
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

// Debian's Mosquitto has --files under the last release, so the package refuses the upgrade. After the conversion that it
// names, the broker runs through a rolling upgrade. Then it moves with its retained messages: from an old supervisor to a
// new one, and on to an old one.
func TestMosquittoThroughUpgrade(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	const ip = "10.77.0.61"
	s := &Site{T: t, Net: lab.New(t, clientDevice)}
	s.Root = lab.DebianRoot(t, Oldest, "minbase", slices.Concat(Packages, []string{"mosquitto", "mosquitto-clients"})...)
	released := lab.ReleasePackage(t, lab.LastRelease)
	present := BuildPackage(t, "0.8.2")
	for i := range 3 {
		s.Machines = append(s.Machines, s.NewMachine(i+1))
	}
	all := s.Machines
	s.PowerOn(all...)
	for _, m := range all {
		m.InstallPackage(released)
		m.Put(present, "/root/new.deb")
		m.Write("/etc/mosquitto/conf.d/lan.conf", "listener 1883\nallow_anonymous true\n")
	}
	Form(t, all)
	one, two, three := all[0], all[1], all[2]
	publish := func(topic string) {
		t.Helper()
		three.awaitOutput("", "mosquitto_pub", "-h", ip, "-q", "1", "--retain", "-t", topic, "-m", "sent "+topic)
	}
	for _, m := range all {
		m.Says("edgeraft service add mosquitto --files /var/lib/mosquitto --ip " + ip + "/24 --ttl 20s")
	}
	s.Holder("mosquitto")
	publish("before")

	const upgrade = "dpkg --install /root/new.deb"
	const convert = `edgeraft service add mosquitto --data "/var/lib/mosquitto"`
	broker := brokerProcesses(all)
	for _, m := range []*Machine{one, two} {
		m.refuses(upgrade, convert)
		m.Says("edgeraft version && dpkg --status edgeraft", "0.7.0", "install ok installed")
	}
	if now := brokerProcesses(all); !slices.Equal(now, broker) {
		t.Fatalf("the broker was %q, and is %q after the refusals", broker, now)
	}
	for _, m := range all {
		m.Says(convert)
	}
	if holder := s.Holder("mosquitto"); holder != one {
		t.Fatalf("the broker runs on %s", holder.Name())
	}
	s.step("the other obstacles", func() { three.refusesOtherUpgrades(upgrade) })

	broker = brokerProcesses(all)
	topics := []string{"before"}
	for _, m := range []*Machine{two, one} {
		m.Says(upgrade+" && edgeraft version", "0.8.2")
		AwaitMembers(t, 3, all)
		publish(m.Name())
		topics = append(topics, m.Name())
	}
	if now := brokerProcesses(all); !slices.Equal(now, broker) {
		t.Fatalf("the broker was %q, and is %q after the upgrade", broker, now)
	}
	for _, to := range []*Machine{two, three} {
		s.Holder("mosquitto")
		one.Says("edgeraft service move mosquitto " + to.Name())
		for _, topic := range topics {
			one.awaitOutput("sent "+topic, "mosquitto_sub", "-h", ip, "-t", topic, "-C", "1", "-W", "5")
		}
		if now := brokerProcesses(all); len(now) != 1 {
			t.Fatalf("the brokers are %q", now)
		}
		publish("on-" + to.Name())
		topics = append(topics, "on-"+to.Name())
	}
}

// refusesOtherUpgrades has a drop-in unit, a lock with --files and an agent of release 0.6 stand in the way, in turn.
func (m *Machine) refusesOtherUpgrades(upgrade string) {
	const dropIn = "/etc/systemd/system/pump.service.d/zz-edgeraft-lock.conf"
	m.Write(dropIn, "[Service]\n")
	m.refuses(upgrade, "sudo edgeraft service add pump")
	m.Says("rm " + dropIn)

	m.Says("mkdir /srv/notes && systemd-run --unit notes edgeraft lock --restart --files /srv/notes notes -- sleep infinity")
	m.Soon("edgeraft locks", "notes")
	m.refuses(upgrade, "edgeraft lock --restart --files /srv/notes notes")
	m.Says("systemctl stop notes")

	const from06 = "dpkg-deb --control /root/new.deb /root/control && /root/control/preinst upgrade 0.6.0~dev2518-1"
	m.refuses(from06, "stop the whole cluster")
	m.Says("systemctl stop edgeraft && " + from06 + " && systemctl start edgeraft")
}

// The steps of docs/reference/older-releases.md, with the package's user and paths. Release 0.1 kept its key in /etc.
func TestPackageMigratesFirstRelease(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	m := boot(t, lab.New(t, 1), debianRoot(t, Oldest), 1)
	for _, device := range []string{"a", "c"} {
		m.Put("../../internal/agent/testdata/"+lab.FirstRelease+"/cluster-"+device+".tar.gz", "/root/"+device+".tar.gz")
	}
	m.InstallPackage(BuildPackage(t, "0.8.2"))
	m.must("sh", "-ec", `systemctl stop edgeraft; cd /var/lib/edgeraft; rm -rf ./*; tar -xzf /root/c.tar.gz; chown -R edgeraft: .
		mv cluster.key /etc/edgeraft; echo 'cluster = "home"' >/etc/edgeraft/edgeraft.toml; systemctl start edgeraft
		tar -xzf /root/a.tar.gz -C /root ./log.db`)
	m.must("edgeraft", "migrate", "/root/log.db")
	m.awaitOutput("closed", "edgeraft", "get", "door")
}

// Without the package, nothing refuses the upgrade. The service with --files then runs on, and only its holder can convert it.
func TestFilesAreConvertedAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	s := NewCustomSite(t, Oldest, lab.LastRelease, func(*Machine) {})
	stale, holder := s.Machines[0], s.Machines[1]
	pair := s.Machines[:2]
	present := BuildPackage(t, "0.8.2")
	for _, m := range pair {
		m.Write("/etc/systemd/system/notes.service", "[Service]\nExecStart=/bin/sh -c 'echo %H >>/srv/notes/runs; exec sleep infinity'\n")
		m.Says("mkdir /srv/notes && edgeraft service add notes --files /srv/notes")
		m.Put(present, "/root/new.deb")
	}
	s.Holder("notes", pair...)
	stale.Says("edgeraft service move notes " + holder.Name())
	s.On(pair, "dpkg-deb -x /root/new.deb /root/new && install /root/new/usr/bin/edgeraft /usr/bin && systemctl restart edgeraft")
	const convert = "edgeraft service add notes --data /srv/notes --on-stop wait"
	stale.Soon("edgeraft status --json; true", convert)

	stale.Says("systemctl restart edgeraft-service@notes")
	stale.Soon("edgeraft service status notes; true", "the option --files no longer exists")
	stale.refuses(convert, `"`+holder.Name()+`" ran it last`)
	holder.Says(convert)
	stale.Says(convert)
	s.Holder("notes", pair...)
	stale.Soon("cat /srv/notes/runs", stale.Name()+"\n"+holder.Name()+"\n"+holder.Name())
}
