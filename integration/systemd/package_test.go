package systemd

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// election is the timing.election of the test. It is so long that an election cannot be mistaken
// for a hand-over.
const election = 5 * time.Second

// edited is a configuration that an administrator wrote.
const edited = "# kept by hand\n[timing]\nelection = \"5s\"\n"

// TestExposure checks that the sandbox of the service stays as strict as it is now.
func TestExposure(t *testing.T) {
	lab.NeedCommand(t, "systemd-analyze", "systemd")
	out, err := exec.Command("systemd-analyze", "security", "--offline=true", "--threshold=20", "--no-pager",
		"../../packaging/systemd/edgeraft.service").CombinedOutput()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	t.Log(lines[len(lines)-1])
	if err != nil {
		t.Errorf("the exposure is over 2.0: %v\n%s", err, out)
	}
}

// life is a test on three machines that installs, uses, upgrades, disturbs and removes the package.
type life struct {
	t        testing.TB
	machines []*Machine
	old, new string // the files of the old and the new package
}

func TestPackage(t *testing.T) {
	NeedSystemd(t)
	root := debianRoot(t, Oldest)
	l := &life{t: t, old: BuildPackage(t, "0.8.1"), new: BuildPackage(t, "0.8.2")}
	net := lab.New(t, 3)
	for i := range 3 {
		l.machines = append(l.machines, boot(t, net, root, i+1))
	}
	for _, step := range []struct {
		name string
		do   func()
	}{
		{"install", l.install}, {"init and join", func() { Form(l.t, l.machines) }}, {"who may use the socket", l.access}, {"Python", l.python}, {"doctor", l.examine},
		{"upgrade of the leader under load", l.upgrade}, {"a configuration that cannot be used", l.misconfigure},
		{"a data disk that is not there", l.unplugDisk}, {"a crash loop", l.crashLoop},
		{"kill -9", l.kill}, {"a process that hangs", l.hang}, {"reboot", l.reboot}, {"remove and purge", l.purge},
	} {
		began := time.Now()
		step.do()
		t.Logf("%s: %.1f s", step.name, time.Since(began).Seconds())
	}
}

// install installs the package with dpkg. All its dependencies are already installed.
func (l *life) install() {
	var all sync.WaitGroup
	for _, m := range l.machines {
		m.Put(l.old, "/root/old.deb")
		m.Put(l.new, "/root/new.deb")
		all.Go(func() {
			if _, err := m.try("dpkg", "--install", "/root/old.deb"); err != nil {
				l.t.Error(err)
			}
		})
	}
	all.Wait()
	for _, m := range l.machines {
		if got := m.must("systemctl", "is-enabled", "edgeraft") + " " + m.must("systemctl", "is-active", "edgeraft"); got != "enabled active" {
			l.t.Fatalf("after the installation the service is %s", got)
		}
		if text := m.property("StatusText"); !strings.Contains(text, "edgeraft init") {
			l.t.Errorf("systemctl status says %q, without the next command", text)
		}
		for path, want := range map[string]string{
			"/run/edgeraft/edgeraft.sock": "660 edgeraft edgeraft", "/run/edgeraft": "755 edgeraft edgeraft",
			"/var/lib/edgeraft": "700 edgeraft edgeraft", "/etc/edgeraft/edgeraft.toml": "640 root edgeraft",
		} {
			if got := m.must("stat", "--format", "%a %U %G", path); got != want {
				l.t.Errorf("%s has mode and owner %s, want %s", path, got, want)
			}
		}
		if user := m.must("ps", "-o", "user=", "-p", m.property("MainPID")); user != "edgeraft" {
			l.t.Errorf("the agent runs as %s", user)
		}
		boot := strings.ReplaceAll(m.must("cat", "/proc/sys/kernel/random/boot_id"), "-", "")
		if got := m.must("cat", "/proc/"+m.property("MainPID")+"/environ"); !strings.Contains(got, "BOOT_ID="+boot+"\x00") {
			l.t.Errorf("the agent does not know boot %s", boot)
		}
		m.Write("/etc/edgeraft/edgeraft.toml", edited)
		m.must("systemctl", "restart", "edgeraft")
	}
}

// access checks that a user in the group edgeraft may use the socket, and that another user gets a
// clear error.
func (l *life) access() {
	m := l.machines[0]
	m.must("useradd", "--groups", "edgeraft", "pi")
	m.must("useradd", "guest")
	if got := m.must("runuser", "-u", "pi", "--", "edgeraft", "get", "color"); got != "green" {
		l.t.Errorf("a user of the group reads %q", got)
	}
	_, err := m.try("runuser", "-u", "guest", "--", "edgeraft", "get", "color")
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 3 || !strings.Contains(err.Error(), "group") {
		l.t.Errorf("a user outside the group gets %v", err)
	}
}

// firstExample finds the first example of docs/programs/python.md, after the commands that install the module.
var firstExample = regexp.MustCompile("(?s)```\n(sudo apt install .*?)\n```\n.*?```python\n(.*?)```\n```output\n(.*?)```")

// python installs the Python module, and runs the first example of docs/programs/python.md as a user of the
// group.
func (l *life) python() {
	page, err := os.ReadFile("../../docs/programs/python.md")
	if err != nil {
		l.t.Fatal(err)
	}
	example := firstExample.FindStringSubmatch(string(page))
	if example == nil {
		l.t.Fatal("docs/programs/python.md does not begin with an installation and an example")
	}
	install, code, output := example[1], example[2], example[3]
	m := l.machines[0]
	const deb = "python3-edgeraft_0.8.1-1_all.deb"
	m.Put(filepath.Join(filepath.Dir(l.old), deb), "/root/"+deb)
	m.must("sh", "-ec", "cd /root\n"+install)
	if got := m.must("runuser", "-u", "pi", "--", "python3", "-c", code); got+"\n" != output {
		l.t.Errorf("the first example of docs/programs/python.md prints %q", got)
	}
	if got := l.machines[2].must("edgeraft", "get", "greenhouse/temperature"); got != "21.5" {
		l.t.Errorf("the value on another machine is %q", got)
	}
	m.must("dpkg", "--remove", "python3-edgeraft")
	if _, err := m.try("test", "-e", "/usr/lib/python3/dist-packages/edgeraft"); err == nil {
		l.t.Error("the removed Python module left files")
	}
}

// examine checks that doctor has no complaint about a healthy packaged device, except that only root can try the
// overlay file system of the container. This holds for root and for a user of the group. Doctor
// tells any other user how to join the group.
func (l *life) examine() {
	for _, m := range l.machines { // new members first check whether they reach each other
		m.Soon("edgeraft status", "Everything is fine.")
	}
	var all sync.WaitGroup
	doctor := func(m *Machine, as string, words ...string) {
		all.Go(func() {
			out, err := m.try("runuser", "-u", as, "--", "edgeraft", "doctor")
			warned := strings.Count(out, "  warning  ") - strings.Count(out, "lies on an overlay; whether")
			missing := slices.DeleteFunc(words, func(w string) bool { return strings.Contains(out, w) })
			if err != nil || warned != 0 || len(missing) > 0 {
				l.t.Errorf("%s on %s, lacking %q: %v\n%s", as, m.Name(), missing, err, out)
			}
		})
	}
	for _, m := range l.machines {
		doctor(m, "root", "Everything is fine.")
	}
	doctor(l.machines[0], "pi", "data_dir: /var/lib/edgeraft has mode 0700", "key file: /var/lib/edgeraft/cluster.key")
	all.Wait()
	l.machines[0].refuses("runuser -u guest -- edgeraft doctor", "usermod -aG edgeraft") // it may not read the settings
}

// upgrade upgrades the leader under load. The other machines are interrupted for no longer than a
// hand-over.
func (l *life) upgrade() {
	leads := leader(l.t, l.machines)
	before, err := leads.Status()
	if err != nil {
		l.t.Fatal(err)
	}
	load := startGauge(l.t, Without(l.machines, leads))
	l.awaitAcked(load, 50)
	leads.must("dpkg", "--install", "/root/new.deb")
	l.awaitAcked(load, 50)
	longest, acked, errs := load.end()
	after, err := leads.Status()
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Logf("under load (%d proposals) the longest time without an acknowledgement was %v; errors: %v", acked, longest, errs)
	if longest >= election {
		l.t.Errorf("nothing was acknowledged for %v, as long as an election takes", longest)
	}
	if len(errs) > 0 {
		l.t.Errorf("proposals on the others failed: %v", errs)
	}
	if after.Version != "0.8.2" {
		l.t.Errorf("after the upgrade version %s runs", after.Version)
	}
	if after.Cluster.Leader == before.Node.ID || after.Node.ID != before.Node.ID {
		l.t.Errorf("the upgraded %s leads on, or has become another (%s)", before.Node.ID, after.Node.ID)
	}
	if got := leads.must("cat", "/etc/edgeraft/edgeraft.toml"); got+"\n" != edited {
		l.t.Errorf("the upgrade changed the configuration to %q", got)
	}
	for _, m := range Without(l.machines, leads) {
		m.must("dpkg", "--install", "/root/new.deb")
	}
	AwaitMembers(l.t, 3, l.machines)
}

func (l *life) awaitAcked(g *gauge, more int) {
	l.t.Helper()
	start := g.ackedSoFar()
	lab.Eventually(l.t, fmt.Sprintf("%d more proposals acknowledged", more), settleTime, func() error {
		if n := g.ackedSoFar() - start; n < more {
			return fmt.Errorf("%d so far", n)
		}
		return nil
	})
}

// awaitJournal waits for a text in the journal of the service since the boot.
func (m *Machine) awaitJournal(text string) {
	m.T.Helper()
	lab.Eventually(m.T, "the journal says "+text, settleTime, func() error {
		out, err := m.try("journalctl", "--boot", "--unit", "edgeraft", "--output", "cat")
		if err == nil && !strings.Contains(out, text) {
			err = errors.New(out)
		}
		return err
	})
}

// misconfigure checks that the service fails once with the reason, and that systemd does not
// restart it.
func (l *life) misconfigure() {
	m := l.machines[1]
	m.Write("/etc/edgeraft/edgeraft.toml", "colour = \"green\"\n")
	if _, err := m.try("systemctl", "restart", "edgeraft"); err == nil {
		l.t.Error("the service starts with an unknown setting")
	}
	if state, status := m.property("ActiveState"), m.property("ExecMainStatus"); state != "failed" || status != "78" {
		l.t.Errorf("the service is %s after exit code %s", state, status)
	}
	m.awaitJournal("colour")
	m.Write("/etc/edgeraft/edgeraft.toml", edited)
	m.must("systemctl", "restart", "edgeraft")
	AwaitMembers(l.t, 3, l.machines)
}

// crashLoop asks for the cause while the agent pauses before its next start.
func (l *life) crashLoop() {
	m := l.machines[1]
	m.Write("/etc/edgeraft/edgeraft.toml", "udp.listen = \"192.0.2.1:7521\"\n")
	m.must("systemctl", "restart", "--no-block", "edgeraft")
	m.Soon("systemctl show --property StatusText edgeraft", "starts in 4s")
	m.Says("! edgeraft why", "does not stay up", "192.0.2.1")
	m.Write("/etc/edgeraft/edgeraft.toml", edited)
	m.must("systemctl", "restart", "edgeraft")
	AwaitMembers(l.t, 3, l.machines)
}

// unplugDisk simulates a data disk that systemd cannot mount.
func (l *life) unplugDisk() {
	m := l.machines[1]
	const unit = "/etc/systemd/system/var-lib-edgeraft.mount" // a container has no disks for /etc/fstab
	m.Write(unit, "[Mount]\nWhat=nowhere\nWhere=/var/lib/edgeraft\nType=nothing\n")
	m.must("systemctl", "daemon-reload")
	m.must("systemctl", "stop", "edgeraft")
	if _, err := m.try("systemctl", "start", "edgeraft"); err == nil {
		l.t.Error("the service starts without its disk")
	}
	if out, err := m.try("edgeraft", "why"); err == nil || !strings.Contains(out, "/var/lib/edgeraft could not be mounted") {
		l.t.Errorf("edgeraft why says %q (%v)", out, err)
	}
	m.must("rm", unit)
	m.must("systemctl", "daemon-reload")
	m.must("systemctl", "start", "edgeraft")
	AwaitMembers(l.t, 3, l.machines)
}

// awaitRestart waits until systemd has restarted the agent as a new process, and until the agent
// answers.
func (m *Machine) awaitRestart(pid string) {
	m.T.Helper()
	lab.Eventually(m.T, "the agent on "+m.Name()+" was restarted", settleTime, func() error {
		if now := m.property("MainPID"); now == pid || now == "0" {
			return fmt.Errorf("its process is %s", now)
		}
		_, err := m.Status()
		return err
	})
	if n, err := strconv.Atoi(m.property("NRestarts")); err != nil || n == 0 {
		m.T.Errorf("systemd counts %d restarts (%v)", n, err)
	}
}

func (l *life) kill() {
	m := leader(l.t, l.machines)
	pid := m.property("MainPID")
	m.must("kill", "-KILL", pid)
	m.awaitRestart(pid)
	AwaitMembers(l.t, 3, l.machines)
}

// hang stops the process of an agent. The watchdog then restarts the service.
func (l *life) hang() {
	m := leader(l.t, l.machines)
	m.Write("/etc/systemd/system/edgeraft.service.d/test.conf", "[Service]\nWatchdogSec=3s\nTimeoutAbortSec=1s\n")
	m.must("systemctl", "daemon-reload")
	m.must("systemctl", "restart", "edgeraft")
	AwaitMembers(l.t, 3, l.machines)
	pid := m.property("MainPID")
	process, err := os.FindProcess(m.outside(pid))
	if err != nil {
		l.t.Fatal(err)
	}
	if err := process.Signal(syscall.SIGSTOP); err != nil {
		l.t.Fatal(err)
	}
	m.awaitRestart(pid)
	m.awaitJournal("Watchdog timeout (limit 3s)!")
	AwaitMembers(l.t, 3, l.machines)
	if !strings.Contains(m.property("Result"), "success") {
		l.t.Errorf("the result is %s", m.property("Result"))
	}
	m.must("rm", "/etc/systemd/system/edgeraft.service.d/test.conf")
	m.must("systemctl", "daemon-reload")
}

// outside returns the ID that a process of the container has on the test machine.
func (m *Machine) outside(pid string) int {
	m.T.Helper()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		m.T.Fatal(err)
	}
	namespace := func(of string) string { link, _ := os.Readlink("/proc/" + of + "/ns/pid"); return link }
	for _, e := range entries {
		if _, err := strconv.Atoi(e.Name()); err != nil || namespace(e.Name()) != namespace(strconv.Itoa(m.PID)) {
			continue
		}
		status, _ := os.ReadFile("/proc/" + e.Name() + "/status") // the process may have ended
		for line := range strings.Lines(string(status)) {
			if f := strings.Fields(line); len(f) > 1 && f[0] == "NSpid:" && f[len(f)-1] == pid {
				n, _ := strconv.Atoi(e.Name()) // checked above
				return n
			}
		}
	}
	m.T.Fatalf("there is no process %s on %s", pid, m.Name())
	return 0
}

// reboot restarts the machine of the leader. The agent starts with it.
func (l *life) reboot() {
	m := leader(l.t, l.machines)
	was, err := m.Status()
	if err != nil {
		l.t.Fatal(err)
	}
	m.powerOff()
	m.powerOn()
	AwaitMembers(l.t, 3, l.machines)
	if now, err := m.Status(); err != nil || now.Node.ID != was.Node.ID {
		l.t.Errorf("after the reboot %s is %s (%v)", was.Node.ID, now.Node.ID, err)
	}
	if got := m.must("edgeraft", "get", "color"); got != "green" {
		l.t.Errorf("after the reboot the value is %q", got)
	}
}

// purge removes the package, which keeps the data of the device. Then it purges the package, which
// deletes the data. The other machines continue.
func (l *life) purge() {
	m := leader(l.t, l.machines)
	was, err := m.Status()
	if err != nil {
		l.t.Fatal(err)
	}
	load := startGauge(l.t, Without(l.machines, m))
	l.awaitAcked(load, 20)
	if said := m.Says("dpkg --remove edgeraft", "members remove NAME"); strings.Contains(said, "service remove") {
		l.t.Errorf("a device without services tries to remove one: %s", said)
	}
	l.awaitAcked(load, 20)
	if longest, _, errs := load.end(); longest >= election || len(errs) > 0 {
		l.t.Errorf("the removal of the leader stopped the others for %v: %v", longest, errs)
	}
	for _, path := range []string{"/var/lib/edgeraft/log.db", "/var/lib/edgeraft/cluster.key", "/etc/edgeraft/edgeraft.toml"} {
		m.must("test", "-e", path)
	}
	if _, err := m.try("test", "-e", "/usr/bin/edgeraft"); err == nil {
		l.t.Error("the program is still there")
	}
	m.must("dpkg", "--install", "/root/new.deb") // the device keeps its identity
	AwaitMembers(l.t, 3, l.machines)
	if now, err := m.Status(); err != nil || now.Node.ID != was.Node.ID {
		l.t.Errorf("installed again, %s is %s (%v)", was.Node.ID, now.Node.ID, err)
	}
	m.must("mount", "--bind", "/var/lib/edgeraft", "/var/lib/edgeraft") // simulates data on a separate disk
	m.must("dpkg", "--purge", "edgeraft")
	m.must("umount", "/var/lib/edgeraft")
	m.must("rmdir", "/var/lib/edgeraft") // rmdir succeeds only if purge has emptied the directory
	for _, path := range []string{"/var/lib/edgeraft", "/etc/edgeraft", "/run/edgeraft", "/etc/systemd/system/multi-user.target.wants/edgeraft.service"} {
		if _, err := m.try("test", "-e", path); err == nil {
			l.t.Errorf("after a purge there is still %s", path)
		}
	}
	if out, err := m.try("systemctl", "list-unit-files", "edgeraft.service", "--no-legend"); err == nil && out != "" {
		l.t.Errorf("after a purge systemd still knows %s", out)
	}
}
