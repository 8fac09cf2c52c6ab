package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// report is the output of doctor.
type report struct {
	Well     bool
	Findings []struct{ Group, Check, Level, Text, Remedy, Command string }
	exit     int
	took     time.Duration
}

// doctor runs `edgeraft doctor` in the network of the device. by is an optional command that runs
// it.
func (a *agent) doctor(by ...string) report {
	a.t.Helper()
	argv := slices.Concat([]string{"ip", "netns", "exec", a.net.Namespace(a.i)}, by, program, []string{"doctor", "--json"})
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "EDGERAFT_") }), a.env...)
	began := time.Now()
	out, err := cmd.Output()
	r := report{exit: exitCodeOf(err), took: time.Since(began)}
	if e := json.Unmarshal(out, &r); e != nil {
		a.t.Errorf("doctor on %s: %v: %q (%v)", a.name(), e, out, err)
	}
	return r
}

func (r report) String() string {
	var b strings.Builder
	for _, f := range r.Findings {
		fmt.Fprintf(&b, "\n%-7s %s: %s -> %s $ %s", f.Level, f.Check, f.Text, f.Remedy, f.Command)
	}
	return b.String()
}

// lacks returns nil if a check has a finding with these words at this level.
func (r report) lacks(check, level, words string) error {
	for _, f := range r.Findings {
		if f.Check == check && f.Level == level && strings.Contains(f.Text+" -> "+f.Remedy+" $ "+f.Command, words) {
			return nil
		}
	}
	return fmt.Errorf("no %s of %q with %q among:%s", level, check, words, r)
}

func (r report) must(t *testing.T, check, level, words string) {
	t.Helper()
	if err := r.lacks(check, level, words); err != nil {
		t.Error(err)
	}
}

// complaints returns the checks with warnings or errors.
func (r report) complaints() (out []string) {
	for _, f := range r.Findings {
		if f.Level == "warning" || f.Level == "error" {
			out = append(out, f.Check)
		}
	}
	return out
}

// doctors runs doctor on all devices at the same time.
func (c *cluster) doctors() []report {
	c.t.Helper()
	out := make([]report, len(c.agents))
	var wg sync.WaitGroup
	for i, a := range c.agents {
		wg.Go(func() { out[i] = a.doctor() })
	}
	wg.Wait()
	return out
}

// nft replaces the firewall table of device i by the given lines. Without lines it deletes the
// table.
func nft(t testing.TB, net *lab.Network, i int, lines ...string) {
	t.Helper()
	lab.NeedCommand(t, "nft", "nftables")
	script := "add table inet filter\ndelete table inet filter\n"
	if len(lines) > 0 {
		script += "table inet filter {\n" + strings.Join(lines, "\n") + "\n}\n"
	}
	cmd := exec.Command("ip", "netns", "exec", net.Namespace(i), "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("nft: %v: %s", err, out)
	}
}

// Doctor has no complaint about a healthy cluster. It names each network fault on the right device.
func TestDoctorOfCluster(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 3)
	net.NoIPv6() // the expected texts have IPv4 addresses
	c := newCluster(t, net)
	c.form()
	c.awaitFine()

	var all []report
	lab.Eventually(t, "all is well", 60*time.Second*slowness, func() error {
		all = c.doctors()
		for i, r := range all {
			if bad := r.complaints(); len(bad) > 0 || r.exit != 0 || !r.Well {
				return fmt.Errorf("%s: %v, exit code %d:%s", c.agents[i].name(), bad, r.exit, r)
			}
			for j, other := range c.agents {
				if j == i {
					continue
				}
				if err := errors.Join(r.lacks("multicast", "ok", other.name()), r.lacks("members", "ok", other.name()+" answers at")); err != nil {
					return err
				}
			}
		}
		return nil
	})
	all[0].must(t, "multicast", "ok", "this device itself")
	all[0].must(t, "members", "ok", "also to packets of 1200 bytes")
	for _, check := range []string{"key file", "data_dir", "agent", "card speed"} {
		all[0].must(t, check, "ok", "")
	}
	if st, err := c.agents[1].status(); err != nil || st.Answer.Level != api.LevelFine {
		t.Errorf("after doctors: %+v, %v", st.Findings, err)
	}

	nft(t, net, 1, "chain input { type filter hook input priority 0; policy accept; udp dport 5353 drop; }")
	lab.Eventually(t, "multicast to device 1 is blocked", 30*time.Second*slowness, func() error {
		all = c.doctors()
		return errors.Join(all[0].lacks("multicast", "warning", "sudo ufw allow 5353/udp"),
			all[1].lacks("multicast", "warning", "is in the same subnet, but is not heard; device-3, this device itself answered"))
	})
	nft(t, net, 1)

	net.Multicast(false)
	net.Narrow(2)
	nft(t, net, 3, "chain input { type filter hook input priority 0; policy drop; iifname lo accept; meta l4proto { icmp, icmpv6 } accept; }")
	lab.Eventually(t, "the switch keeps multicast, and long packets to device 2; device 3 lets nothing in", 30*time.Second*slowness, func() error {
		all = c.doctors()
		return errors.Join(all[0].lacks("multicast", "warning", "IGMP snooping"),
			all[0].lacks("members", "warning", c.agents[1].name()+" answers at 10.77.0.2:7521, but not to packets of 1200 bytes"),
			all[0].lacks("members", "warning", c.agents[2].name()+" does not answer by UDP"),
			all[0].lacks("members", "warning", "sudo ufw allow 7521/udp"))
	})
}

// Doctor checks each interface separately, because a firewall may block only one of them.
func TestDoctorOfInterfaces(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 1)
	net.Second()
	a := newAgent(t, net, 1)
	// No other device answers yet, but this device receives its own query.
	a.doctor().must(t, "multicast", "ok", "eth0: no device of this cluster answered")
	a.start()
	a.must("init")
	nft(t, net, 1, "chain input { type filter hook input priority 0; policy accept; iifname eth1 udp dport 5353 drop; }")
	lab.Eventually(t, "only eth1 is blocked", 30*time.Second*slowness, func() error {
		r := a.doctor()
		return errors.Join(r.lacks("multicast", "ok", "eth0: this device itself answered"), r.lacks("multicast", "warning", "eth1: this device does not hear even itself"))
	})
	nft(t, net, 1)
	net.Renumber(1) // only the link-local address remains
	net.Link(1, "eth1", false)
	lab.Eventually(t, "eth1 is down, and eth0 has no DHCP", 30*time.Second*slowness, func() error {
		r := a.doctor()
		return errors.Join(r.lacks("multicast", "note", "eth0: it has only link-local addresses"), r.lacks("multicast", "ok", "not used: eth1 (it is down)"))
	})
}

// Doctor names each fault in the files and the disk of a device.
func TestDoctorOfDevice(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	one := newAgent(t, net, 1)
	one.start()
	one.must("init")
	r := newAgent(t, net, 1, "EDGERAFT_DISCOVERY=off").doctor()
	r.must(t, "agent", "error", "No agent is running")
	if r.exit != 1 || r.Well {
		t.Errorf("exit code %d", r.exit)
	}
	one.proc.Kill()
	if err := os.Chmod(filepath.Join(one.dir, "cluster.key"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(filepath.Join(one.dir, "data", "log.db"), 12345, 0); err != nil {
		t.Fatal(err)
	}
	one.env = append(one.env, "EDGERAFT_UDP_INTERFACES=wlan9")
	r = one.doctor()
	r.must(t, "key file", "error", "chmod go=")
	r.must(t, "data_dir", "warning", "log.db (12345)")
	r.must(t, "multicast", "error", "wlan9 (there is none of this name)")

	two := newAgent(t, net, 2, "EDGERAFT_DISCOVERY=off")
	two.smallDisk(20 << 20)
	two.doctor().must(t, "file system", "note", "as volatile_storage allows")
	two.env = append(two.env, "EDGERAFT_VOLATILE_STORAGE=demote")
	empty := two.fillDisk()
	r = two.doctor()
	r.must(t, "file system", "error", "tmpfs")
	r.must(t, "card speed", "error", "no room")
	empty()
	dir := filepath.Join(two.dir, "data")
	// A process that another test is starting may still have inherited the open files.
	lab.Eventually(t, "the disk is read-only", 10*time.Second, func() error {
		return syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
	})
	r = two.doctor()
	r.must(t, "file system", "error", "read-only")
	r.must(t, "card speed", "note", "cannot be written")

	lab.NeedCommand(t, "mkfs.ext4", "e2fsprogs")
	three := newAgent(t, net, 3, "EDGERAFT_DISCOVERY=off")
	three.ext4Disk("-Ofast_commit", "nobarrier,data=writeback")
	data := filepath.Join(three.dir, "data") // root owns the directory lost+found of this file system
	if err := errors.Join(os.Chown(data, 12345, 0), os.Chmod(data, 0o700)); err != nil {
		t.Fatal(err)
	}
	three.doctor() // its writes count for fast_commit
	r = three.doctor()
	r.must(t, "data_dir", "ok", "belongs to 12345")
	r.must(t, "file system", "ok", "ext4")
	r.must(t, "ext4", "error", "nobarrier")
	r.must(t, "ext4", "warning", "data=writeback")
	r.must(t, "ext4", "warning", "tune2fs -O ^fast_commit /dev/loop")
}

// ext4Disk mounts a small ext4 file system as the data directory of an agent.
func (a *agent) ext4Disk(feature, options string) {
	a.t.Helper()
	image, dir := filepath.Join(a.dir, "image"), filepath.Join(a.dir, "data")
	f, err := os.Create(image)
	if err == nil {
		err = errors.Join(f.Truncate(64<<20), f.Close(), os.Mkdir(dir, 0o700))
	}
	if err != nil {
		a.t.Fatal(err)
	}
	for _, argv := range [][]string{{"mkfs.ext4", "-q", feature, image}, {"mount", "-o", "loop," + options, image, dir}} {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			if argv[0] == "mount" {
				testenv.Skip(a.t, "%v: %s", err, out)
			}
			a.t.Fatalf("%v: %v: %s", argv, err, out)
		}
	}
	a.t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			a.t.Error(err)
		}
	})
}

// Doctor tells a user without access to the socket the reason and the remedy.
func TestDoctorOfOtherUser(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "setpriv", "util-linux")
	const gid, nobody = 54321, 65534
	net := lab.New(t, 1)
	a := newAgent(t, net, 1, "EDGERAFT_DISCOVERY=off")
	a.start()
	a.must("init")
	for _, dir := range []string{a.dir, filepath.Dir(a.dir), buildDir} {
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Chmod(filepath.Join(a.dir, "edgeraft.toml"), 0o644), os.Chown(filepath.Join(a.dir, "s"), 0, gid)); err != nil {
		t.Fatal(err)
	}
	as := func(groups string) report {
		return a.doctor("setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), groups)
	}
	r := as("--clear-groups")
	r.must(t, "agent", "error", "usermod -aG edgeraft")
	r.must(t, "key file", "ok", "belongs to root")
	r.must(t, "card speed", "note", "may not write")
	if err := as(fmt.Sprint("--groups=", gid)).lacks("agent", "error", ""); err == nil {
		t.Error("a member of the group of the socket may not use the agent")
	}
}

// Doctor distinguishes a slow disk from a stuck disk. A stuck disk does not block doctor.
func TestDoctorOfSlowDisk(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	stuck := 12 * time.Second * slowness
	reports := make([]report, 2)
	var wg sync.WaitGroup
	for i, delay := range []time.Duration{280 * time.Millisecond, stuck} {
		a := newAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off")
		lab.Disk(t, filepath.Join(a.dir, "data")).Slow(func() time.Duration { return delay })
		wg.Go(func() { reports[i] = a.doctor() })
	}
	wg.Wait()
	reports[0].must(t, "card speed", "warning", "very slow")
	reports[1].must(t, "card speed", "error", "the disk is stuck")
	if took := reports[1].took; took >= stuck {
		t.Errorf("it took %v, as long as the disk was stuck", took)
	}
}

// Doctor names each fault of a broker. The connected agent is not disturbed.
func TestDoctorOfBroker(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	b := newBroker(t, net, 2, true)
	b.start()
	a := newAgent(t, net, 1, b.settings(`mqtt`)...)
	lab.Eventually(t, "the broker is well", 30*time.Second*slowness, func() error {
		return a.doctor().lacks("broker", "ok", "subscribing and publishing are allowed")
	})
	a.start()
	a.must("init")
	lab.Eventually(t, "the agent is at the broker", 30*time.Second*slowness, func() error {
		if st, err := a.status(); err != nil || st.MQTT == nil || !st.MQTT.Connected {
			return fmt.Errorf("%+v, %w", st.MQTT, err)
		}
		return nil
	})
	before, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	r := a.doctor()
	r.must(t, "broker", "ok", "subscribing and publishing are allowed")
	if bad := r.complaints(); len(bad) > 0 {
		t.Errorf("a device that is well: %v:%s", bad, r)
	}
	after, err := a.status()
	for _, st := range []api.Status{before, after} {
		delete(st.Traffic.Dropped, "own") // the broker returns the agent's own messages to all
	}
	if err != nil || after.MQTT.ForMS < before.MQTT.ForMS || after.Answer.Level != api.LevelFine || fmt.Sprint(after.Traffic.Dropped) != fmt.Sprint(before.Traffic.Dropped) {
		t.Errorf("the agent was disturbed: %+v, %+v, before %+v, %v", after.MQTT, after.Traffic, before.Traffic, err)
	}
	a.proc.Kill()

	with := func(settings ...string) report {
		x := *a
		x.env = append(slices.Clone(a.env), settings...)
		return x.doctor()
	}
	b.write("wrong", "guess\n")
	stranger := newBroker(t, net, 2, true) // has another certificate authority
	for name, c := range map[string]struct{ setting, words string }{
		"password":  {"EDGERAFT_MQTT_PASSWORD_FILE=" + b.path("wrong"), "mosquitto_passwd"},
		"authority": {"EDGERAFT_MQTT_CA_FILE=" + stranger.path("ca.pem"), "mqtt.ca_file"},
		"no TLS":    {"EDGERAFT_MQTT_BROKERS=mqtt://10.77.0.2:8883", "with it for mqtts://"},
		"name":      {"EDGERAFT_MQTT_BROKERS=mqtts://[fd77::2]:8883", "subjectAltName"},
		"port":      {"EDGERAFT_MQTT_BROKERS=mqtts://10.77.0.2:8884", "sudo ss -lntp 'sport = :8884'"},
		"a file":    {"EDGERAFT_MQTT_PASSWORD_FILE=" + b.path("none"), "no such file"},
		"unknown":   {"EDGERAFT_MQTT_BROKERS=mqtts://broker.invalid", "getent hosts broker.invalid"},
	} {
		t.Run(name, func(t *testing.T) { with(c.setting).must(t, "broker", "error", c.words) })
	}
	b.proc.Kill()
	with().must(t, "broker", "error", "start the broker")
	acl := aclOfDocs(t)
	b.write("acl", strings.Replace(acl, "topic readwrite edgeraft/default/all", "topic write edgeraft/default/all", 1))
	b.start()
	lab.Eventually(t, "what is sent to all cannot be read", 20*time.Second*slowness, func() error {
		return with().lacks("broker", "error", "to receive what is published to edgeraft/default/all")
	})
	b.proc.Kill()
	b.write("acl", strings.Replace(acl, "pattern write edgeraft/default/p/%c", "", 1))
	b.start()
	lab.Eventually(t, "presence cannot be told", 20*time.Second*slowness, func() error {
		return with().lacks("broker", "error", "to publish to edgeraft/default/p/doctor-")
	})
}
