package agent

import (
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
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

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
	harness.NeedMulticast(t)
	net := lab.New(t, 3)
	net.NoIPv6() // the expected texts have IPv4 addresses
	c := harness.NewCluster(t, net)
	c.Form()
	awaitFine(c)

	var all []harness.Report
	lab.Eventually(t, "all is well", 60*time.Second*harness.Slowness, func() error {
		all = doctors(c)
		for i, r := range all {
			if bad := r.Complaints(); len(bad) > 0 || r.Exit != 0 || !r.Well {
				return fmt.Errorf("%s: %v, exit code %d:%s", c.Agents[i].Name(), bad, r.Exit, r)
			}
			for j, other := range c.Agents {
				if j == i {
					continue
				}
				if err := errors.Join(r.Lacks("multicast", "ok", other.Name()), r.Lacks("members", "ok", other.Name()+" answers at")); err != nil {
					return err
				}
			}
		}
		return nil
	})
	all[0].Must(t, "multicast", "ok", "this device itself")
	all[0].Must(t, "members", "ok", "also to packets of 1200 bytes")
	for _, check := range []string{"key file", "data_dir", "agent", "card speed"} {
		all[0].Must(t, check, "ok", "")
	}
	if st, err := c.Agents[1].Status(); err != nil || st.Answer.Level != api.LevelFine {
		t.Errorf("after doctors: %+v, %v", st.Findings, err)
	}

	nft(t, net, 1, "chain input { type filter hook input priority 0; policy accept; udp dport 5353 drop; }")
	lab.Eventually(t, "multicast to device 1 is blocked", 30*time.Second*harness.Slowness, func() error {
		all = doctors(c)
		return errors.Join(all[0].Lacks("multicast", "warning", "sudo ufw allow 5353/udp"),
			all[1].Lacks("multicast", "warning", "is in the same subnet, but is not heard; device-3, this device itself answered"))
	})
	nft(t, net, 1)

	net.Multicast(false)
	net.Narrow(2)
	nft(t, net, 3, "chain input { type filter hook input priority 0; policy drop; iifname lo accept; meta l4proto { icmp, icmpv6 } accept; }")
	lab.Eventually(t, "the switch keeps multicast, and long packets to device 2; device 3 lets nothing in", 30*time.Second*harness.Slowness, func() error {
		all = doctors(c)
		return errors.Join(all[0].Lacks("multicast", "warning", "IGMP snooping"),
			all[0].Lacks("members", "warning", c.Agents[1].Name()+" answers at 10.77.0.2:7521, but not to packets of 1200 bytes"),
			all[0].Lacks("members", "warning", c.Agents[2].Name()+" does not answer by UDP"),
			all[0].Lacks("members", "warning", "sudo ufw allow 7521/udp"))
	})
}

// Doctor checks each interface separately, because a firewall may block only one of them.
func TestDoctorOfInterfaces(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 1)
	net.Second()
	a := harness.NewAgent(t, net, 1)
	// No other device answers yet, but this device receives its own query.
	a.Doctor().Must(t, "multicast", "ok", "eth0: no device of this cluster answered")
	a.Start()
	a.Must("init")
	nft(t, net, 1, "chain input { type filter hook input priority 0; policy accept; iifname eth1 udp dport 5353 drop; }")
	lab.Eventually(t, "only eth1 is blocked", 30*time.Second*harness.Slowness, func() error {
		r := a.Doctor()
		return errors.Join(r.Lacks("multicast", "ok", "eth0: this device itself answered"), r.Lacks("multicast", "warning", "eth1: this device does not hear even itself"))
	})
	nft(t, net, 1)
	net.Renumber(1) // only the link-local address remains
	net.Link(1, "eth1", false)
	lab.Eventually(t, "eth1 is down, and eth0 has no DHCP", 30*time.Second*harness.Slowness, func() error {
		r := a.Doctor()
		return errors.Join(r.Lacks("multicast", "note", "eth0: it has only link-local addresses"), r.Lacks("multicast", "ok", "not used: eth1 (it is down)"))
	})
}

// Doctor names each fault in the files and the disk of a device.
func TestDoctorOfDevice(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	one := harness.NewAgent(t, net, 1)
	one.Start()
	one.Must("init")
	r := harness.NewAgent(t, net, 1, "EDGERAFT_DISCOVERY=off").Doctor()
	r.Must(t, "agent", "error", "No agent is running")
	if r.Exit != 1 || r.Well {
		t.Errorf("exit code %d", r.Exit)
	}
	one.Proc.Kill()
	if err := os.Chmod(filepath.Join(one.Dir, "cluster.key"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(filepath.Join(one.Dir, "data", "log.db"), 12345, 0); err != nil {
		t.Fatal(err)
	}
	one.Env = append(one.Env, "EDGERAFT_UDP_INTERFACES=wlan9")
	r = one.Doctor()
	r.Must(t, "key file", "error", "chmod go=")
	r.Must(t, "data_dir", "warning", "log.db (12345)")
	r.Must(t, "multicast", "error", "wlan9 (there is none of this name)")

	two := harness.NewAgent(t, net, 2, "EDGERAFT_DISCOVERY=off")
	two.SmallDisk(20 << 20)
	two.Doctor().Must(t, "file system", "note", "as volatile_storage allows")
	two.Env = append(two.Env, "EDGERAFT_VOLATILE_STORAGE=demote")
	empty := two.FillDisk()
	r = two.Doctor()
	r.Must(t, "file system", "error", "tmpfs")
	r.Must(t, "card speed", "error", "no room")
	empty()
	dir := filepath.Join(two.Dir, "data")
	// A process that another test is starting may still have inherited the open files.
	lab.Eventually(t, "the disk is read-only", 10*time.Second, func() error {
		return syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
	})
	r = two.Doctor()
	r.Must(t, "file system", "error", "read-only")
	r.Must(t, "card speed", "note", "cannot be written")

	lab.NeedCommand(t, "mkfs.ext4", "e2fsprogs")
	three := harness.NewAgent(t, net, 3, "EDGERAFT_DISCOVERY=off")
	ext4Disk(three, "-Ofast_commit", "nobarrier,data=writeback")
	data := filepath.Join(three.Dir, "data") // root owns the directory lost+found of this file system
	if err := errors.Join(os.Chown(data, 12345, 0), os.Chmod(data, 0o700)); err != nil {
		t.Fatal(err)
	}
	three.Doctor() // its writes count for fast_commit
	r = three.Doctor()
	r.Must(t, "data_dir", "ok", "belongs to 12345")
	r.Must(t, "file system", "ok", "ext4")
	r.Must(t, "ext4", "error", "nobarrier")
	r.Must(t, "ext4", "warning", "data=writeback")
	r.Must(t, "ext4", "warning", "tune2fs -O ^fast_commit /dev/loop")
}

// ext4Disk mounts a small ext4 file system as the data directory of an agent.
func ext4Disk(a *harness.Agent, feature, options string) {
	a.T.Helper()
	image, dir := filepath.Join(a.Dir, "image"), filepath.Join(a.Dir, "data")
	f, err := os.Create(image)
	if err == nil {
		err = errors.Join(f.Truncate(64<<20), f.Close(), os.Mkdir(dir, 0o700))
	}
	if err != nil {
		a.T.Fatal(err)
	}
	for _, argv := range [][]string{{"mkfs.ext4", "-q", feature, image}, {"mount", "-o", "loop," + options, image, dir}} {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			if argv[0] == "mount" {
				testenv.Skip(a.T, "%v: %s", err, out)
			}
			a.T.Fatalf("%v: %v: %s", argv, err, out)
		}
	}
	a.T.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			a.T.Error(err)
		}
	})
}

// Doctor tells a user without access to the socket the reason and the remedy.
func TestDoctorOfOtherUser(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "setpriv", "util-linux")
	const gid, nobody = 54321, 65534
	net := lab.New(t, 1)
	a := harness.NewAgent(t, net, 1, "EDGERAFT_DISCOVERY=off")
	a.Start()
	a.Must("init")
	for _, dir := range []string{a.Dir, filepath.Dir(a.Dir), harness.BuildDir} {
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Chmod(filepath.Join(a.Dir, "edgeraft.toml"), 0o644), os.Chown(filepath.Join(a.Dir, "s"), 0, gid)); err != nil {
		t.Fatal(err)
	}
	as := func(groups string) harness.Report {
		return a.Doctor("setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), groups)
	}
	r := as("--clear-groups")
	r.Must(t, "agent", "error", "usermod -aG edgeraft")
	r.Must(t, "key file", "ok", "belongs to root")
	r.Must(t, "card speed", "note", "may not write")
	if err := as(fmt.Sprint("--groups=", gid)).Lacks("agent", "error", ""); err == nil {
		t.Error("a member of the group of the socket may not use the agent")
	}
}

// Doctor distinguishes a slow disk from a stuck disk. A stuck disk does not block doctor.
func TestDoctorOfSlowDisk(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	stuck := 12 * time.Second * harness.Slowness
	reports := make([]harness.Report, 2)
	var wg sync.WaitGroup
	for i, delay := range []time.Duration{280 * time.Millisecond, stuck} {
		a := harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off")
		lab.Disk(t, filepath.Join(a.Dir, "data")).Slow(func() time.Duration { return delay })
		wg.Go(func() { reports[i] = a.Doctor() })
	}
	wg.Wait()
	reports[0].Must(t, "card speed", "warning", "very slow")
	reports[1].Must(t, "card speed", "error", "the disk is stuck")
	if took := reports[1].Took; took >= stuck {
		t.Errorf("it took %v, as long as the disk was stuck", took)
	}
}

// Doctor names each fault of a broker. The connected agent is not disturbed.
func TestDoctorOfBroker(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	b := harness.NewBroker(t, net, 2, true)
	b.Start()
	a := harness.NewAgent(t, net, 1, b.Settings(`mqtt`)...)
	lab.Eventually(t, "the broker is well", 30*time.Second*harness.Slowness, func() error {
		return a.Doctor().Lacks("broker", "ok", "subscribing and publishing are allowed")
	})
	a.Start()
	a.Must("init")
	lab.Eventually(t, "the agent is at the broker", 30*time.Second*harness.Slowness, func() error {
		if st, err := a.Status(); err != nil || st.MQTT == nil || !st.MQTT.Connected {
			return fmt.Errorf("%+v, %w", st.MQTT, err)
		}
		return nil
	})
	before, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	r := a.Doctor()
	r.Must(t, "broker", "ok", "subscribing and publishing are allowed")
	if bad := r.Complaints(); len(bad) > 0 {
		t.Errorf("a device that is well: %v:%s", bad, r)
	}
	after, err := a.Status()
	for _, st := range []api.Status{before, after} {
		delete(st.Traffic.Dropped, "own") // the broker returns the agent's own messages to all
	}
	if err != nil || after.MQTT.ForMS < before.MQTT.ForMS || after.Answer.Level != api.LevelFine || fmt.Sprint(after.Traffic.Dropped) != fmt.Sprint(before.Traffic.Dropped) {
		t.Errorf("the agent was disturbed: %+v, %+v, before %+v, %v", after.MQTT, after.Traffic, before.Traffic, err)
	}
	a.Proc.Kill()

	with := func(settings ...string) harness.Report {
		x := *a
		x.Env = append(slices.Clone(a.Env), settings...)
		return x.Doctor()
	}
	b.Write("wrong", "guess\n")
	stranger := harness.NewBroker(t, net, 2, true) // has another certificate authority
	for name, c := range map[string]struct{ setting, words string }{
		"password":  {"EDGERAFT_MQTT_PASSWORD_FILE=" + b.Path("wrong"), "mosquitto_passwd"},
		"authority": {"EDGERAFT_MQTT_CA_FILE=" + stranger.Path("ca.pem"), "mqtt.ca_file"},
		"no TLS":    {"EDGERAFT_MQTT_BROKERS=mqtt://10.77.0.2:8883", "with it for mqtts://"},
		"name":      {"EDGERAFT_MQTT_BROKERS=mqtts://[fd77::2]:8883", "subjectAltName"},
		"port":      {"EDGERAFT_MQTT_BROKERS=mqtts://10.77.0.2:8884", "sudo ss -lntp 'sport = :8884'"},
		"a file":    {"EDGERAFT_MQTT_PASSWORD_FILE=" + b.Path("none"), "no such file"},
		"unknown":   {"EDGERAFT_MQTT_BROKERS=mqtts://broker.invalid", "getent hosts broker.invalid"},
	} {
		t.Run(name, func(t *testing.T) { with(c.setting).Must(t, "broker", "error", c.words) })
	}
	b.Proc.Kill()
	with().Must(t, "broker", "error", "start the broker")
	acl := harness.ACLOfDocs(t)
	b.Write("acl", strings.Replace(acl, "topic readwrite edgeraft/default/all", "topic write edgeraft/default/all", 1))
	b.Start()
	lab.Eventually(t, "what is sent to all cannot be read", 20*time.Second*harness.Slowness, func() error {
		return with().Lacks("broker", "error", "to receive what is published to edgeraft/default/all")
	})
	b.Proc.Kill()
	b.Write("acl", strings.Replace(acl, "pattern write edgeraft/default/p/%c", "", 1))
	b.Start()
	lab.Eventually(t, "presence cannot be told", 20*time.Second*harness.Slowness, func() error {
		return with().Lacks("broker", "error", "to publish to edgeraft/default/p/doctor-")
	})
}
