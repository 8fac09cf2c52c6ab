package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// Newest is the newest Debian release. The oldest one has no `docker compose`.
const Newest = "trixie"

// SiteTime allows for a device that starts all services at once on a busy machine.
const SiteTime = 3 * time.Minute

// clientDevice is the device of a site that is no member.
const clientDevice = 4

// SignalMain begins a command that sends a signal to the main process of a unit.
const SignalMain = "systemctl kill --kill-whom=main --signal="

// siteScript keeps the packages of the services for a reinstall, and lets the services listen on the
// network. Their units stay as Debian ships them. No timer and no resolver looks beyond the lab.
const siteScript = `set -e; cd "$1"
mkdir debs
for p in mosquitto redis-server nginx 'postgresql-[0-9][0-9]'; do cp var/cache/apt/archives/${p}_*.deb debs/; done
chroot . systemctl disable mosquitto redis-server nginx postgresql
chroot . systemctl mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer console-getty systemd-firstboot
printf 'listener 1883\nallow_anonymous true\n' >etc/mosquitto/conf.d/lan.conf
printf 'bind *\nprotected-mode no\n' >>etc/redis/redis.conf
for d in etc/postgresql/*/main; do
	printf "listen_addresses = '*'\nport = 5432\n" >$d/conf.d/lan.conf
	echo 'host all all 10.77.0.0/24 trust' >>$d/pg_hba.conf
done
echo '127.0.0.1 localhost device-1 device-2 device-3' >etc/hosts
: >etc/resolv.conf`

// imageScript makes the image lab/busybox from the device's own files, so that no registry is needed.
const imageScript = `set -e; cd "$(mktemp -d)"; chmod 755 .; mkdir bin www; cp /usr/bin/busybox bin/
chroot . /bin/busybox --install -s /bin; echo hello >www/index.html; tar c . | docker import - lab/busybox`

// Site is a cluster of three Debian devices with real services, and a client on their network. The
// services are installed and disabled. The newest release also has Docker.
type Site struct {
	T        testing.TB
	Net      *lab.Network
	Root     string
	docker   bool
	Machines []*Machine
}

func NewSite(t testing.TB, suite string) *Site {
	t.Helper()
	return NewCustomSite(t, suite, "", func(*Machine) {})
}

// NewCustomSite installs the package of a release, or with "" that of the working tree. prepare gets each
// machine before its first boot.
func NewCustomSite(t testing.TB, suite, release string, prepare func(*Machine)) *Site {
	t.Helper()
	NeedSystemd(t)
	s := &Site{T: t, Net: lab.New(t, 4), docker: suite == Newest}
	installed := slices.Concat(Packages, []string{"mosquitto", "mosquitto-clients", "redis-server", "nginx", "postgresql", "curl"})
	if s.docker {
		installed = append(installed, "docker.io", "docker-cli", "docker-compose", "iptables", "busybox-static", "sqlite3", "nodejs", "unbound",
			"mariadb-server", "samba", "smbclient", "acl", "libpam-systemd", "network-manager", "dnsmasq-base", "docker-registry")
	}
	script := siteScript
	if s.docker {
		script += "\nchroot . systemctl disable unbound unbound-resolvconf mariadb smbd nmbd NetworkManager docker-registry\nrm -f etc/unbound/unbound.conf.d/root-auto-trust-anchor-file.conf"
	}
	s.Root = lab.CustomDebianRoot(t, suite, "minbase", script, installed...)
	var deb string
	if release == "" {
		deb = BuildPackage(t, "0.8.1")
	} else {
		deb = lab.ReleasePackage(t, release)
	}
	for i := range 3 {
		s.Machines = append(s.Machines, s.NewMachine(i+1))
		prepare(s.Machines[i])
	}
	s.PowerOn(s.Machines...)
	for _, m := range s.Machines {
		m.Put(deb, "/root/edgeraft.deb")
	}
	s.OnAll("dpkg --install /root/edgeraft.deb")
	if s.docker {
		s.OnAll(imageScript)
	}
	Form(t, s.Machines)
	return s
}

// NewMachine adds what Docker needs: cgroup v2, a writable /proc/sys/net, three system calls, and a data
// folder that is no overlay. The reset of connections and the listener for `docker stop` need the other calls.
func (s *Site) NewMachine(i int) *Machine {
	s.T.Cleanup(func() { _ = s.removeGroups(i) }) // after the machine has ended
	m := newMachine(s.T, s.Net, s.Root, i)
	data := filepath.Join(m.Dir, "docker")
	if err := os.Mkdir(data, 0o700); err != nil {
		s.T.Fatal(err)
	}
	m.Command.Args = slices.Concat(
		[]string{"env", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1", "SYSTEMD_NSPAWN_API_VFS_WRITABLE=network"}, m.Command.Args,
		[]string{"--resolv-conf=off", "--system-call-filter=add_key keyctl bpf pidfd_getfd fanotify_init fanotify_mark", "--bind=" + data + ":/var/lib/docker"})
	return m
}

func (s *Site) removeGroups(i int) error {
	const script = `for top in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
		[ ! -d "$top/$0" ] || find "$top/$0" -depth -type d -exec rmdir {} + || exit 1; done`
	return exec.Command("sh", "-c", script, s.Net.Namespace(i)).Run()
}

// PowerOn boots machines side by side. As on real devices, no address and no control group is left from before.
func (s *Site) PowerOn(machines ...*Machine) {
	s.T.Helper()
	for _, m := range machines {
		lab.Eventually(s.T, m.Name()+" is off", SiteTime, func() error { return s.removeGroups(m.Number) })
		s.Net.Renumber(m.Number, s.Net.Addr(m.Number)+"/24")
		s.Net.Unplug(m.Number, false)
		m.start()
	}
	for _, m := range machines {
		m.awaitUp()
	}
}

// ShutDown is the orderly counterpart of CutPower.
func (s *Site) ShutDown(m *Machine) {
	s.T.Helper()
	m.powerOff()
}

// CutPower keeps the page cache, so unflushed data survives.
func (s *Site) CutPower(m *Machine) {
	s.Net.Unplug(m.Number, true)
	m.Kill()
}

// Shell runs a command line as root, and returns both outputs.
func (m *Machine) Shell(line string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), SiteTime)
	defer cancel()
	out, err := m.Inside(ctx, "sh", "-c", line).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s on %s: %w\n%s", line, m.Name(), err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// Says runs a command line that must succeed and print all these texts.
func (m *Machine) Says(line string, texts ...string) string {
	m.T.Helper()
	out, err := m.Shell(line)
	if err != nil {
		m.T.Fatal(err)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			m.T.Errorf("%s on %s does not say %q:\n%s", line, m.Name(), text, out)
		}
	}
	return out
}

// refuses runs a command line that must fail with this text.
func (m *Machine) refuses(line, text string) {
	m.T.Helper()
	if out, err := m.Shell(line); err == nil || !strings.Contains(out, text) {
		m.T.Errorf("%s on %s should fail with %q: %v\n%s", line, m.Name(), text, err, out)
	}
}

// Soon repeats a command line until it succeeds and prints this text.
func (m *Machine) Soon(line, text string) {
	m.T.Helper()
	lab.Eventually(m.T, fmt.Sprintf("%s on %s says %q", line, m.Name(), text), SiteTime, func() error {
		out, err := m.Shell(line)
		if err == nil && !strings.Contains(out, text) {
			err = errors.New(out)
		}
		return Paced(err)
	})
}

// Paced keeps a costly poll from taking the processor from the machines.
func Paced(err error) error {
	if err != nil {
		time.Sleep(150 * time.Millisecond)
	}
	return err
}

func (s *Site) OnAll(line string) { s.T.Helper(); s.On(s.Machines, line) }

// On runs a command line on several machines at once, and returns their outputs.
func (s *Site) On(machines []*Machine, line string) []string {
	s.T.Helper()
	said := make([]string, len(machines))
	errs := make([]error, len(machines))
	var all sync.WaitGroup
	for i, m := range machines {
		all.Go(func() { said[i], errs[i] = m.Shell(line) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		s.T.Fatal(err)
	}
	return said
}

// Client runs a command line on the fourth device, with the programs of the site.
func (s *Site) Client(line string) (string, error) {
	out, err := exec.Command("ip", "netns", "exec", s.Net.Namespace(4), "env", "-i", "PATH=/usr/sbin:/usr/bin",
		"chroot", s.Root, "timeout", "5", "sh", "-c", line).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", line, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// AwaitState waits until a machine sees a service in a certain state.
func (s *Site) AwaitState(seenBy *Machine, name, what string, reached func(api.Service) bool) (found api.Service) {
	s.T.Helper()
	lab.Eventually(s.T, name+" "+what, SiteTime, func() error {
		status, err := seenBy.Status()
		if found, _ = service.Find(status.Services, name); err == nil && !reached(found) {
			err = fmt.Errorf("%+v", found)
		}
		return Paced(err)
	})
	return found
}

// Holder waits until a service runs on one of these machines, by default on any, and all others of them are ready.
// Each of them must know that: reports travel through the leader, so one device hears them before another.
func (s *Site) Holder(name string, among ...*Machine) (runs *Machine) {
	s.T.Helper()
	if len(among) == 0 {
		among = s.Machines
	}
	lab.Eventually(s.T, name+" runs, with ready standbys", SiteTime, func() error {
		runs = nil
		for _, m := range among {
			status, err := m.Status()
			if err != nil {
				return Paced(err)
			}
			found, _ := service.Find(status.Services, name)
			holder := SteadyHolder(found, among)
			if holder == nil || (runs != nil && holder != runs) {
				return Paced(fmt.Errorf("%s sees %+v", m.Name(), found))
			}
			runs = holder
		}
		return nil
	})
	return runs
}

// SteadyHolder returns the machine that runs a service if all others are ready, or else nil.
func SteadyHolder(found api.Service, among []*Machine) (runs *Machine) {
	if found.State != api.ServiceRunning {
		return nil
	}
	for _, m := range among {
		if m.Name() == found.DeviceName {
			runs = m
		} else if !slices.ContainsFunc(found.Standbys, func(b api.Standby) bool { return b.DeviceName == m.Name() && b.Ready }) {
			return nil
		}
	}
	return runs
}

// step runs a part of a test, and logs its time.
func (s *Site) step(name string, do func()) {
	s.T.Helper()
	began := time.Now()
	do()
	s.T.Logf("%s: %.1f s", name, time.Since(began).Seconds())
}

func (s *Site) UnplugAll(out bool) {
	for _, m := range s.Machines {
		s.Net.Unplug(m.Number, out)
	}
}

// Form founds the cluster on the first machine and joins the others with one command each. The
// third machine joins before its agent runs.
func Form(t testing.TB, machines []*Machine) {
	one, two, three := machines[0], machines[1], machines[2]
	setup := clustertest.Init(t, one)
	clustertest.Join(t, two, setup.Key)
	three.must("systemctl", "stop", "edgeraft")
	clustertest.Join(t, three, setup.Key)
	three.must("systemctl", "start", "edgeraft")
	AwaitMembers(t, 3, machines)
	for _, m := range machines {
		if got := m.must("stat", "--format", "%a %U", "/var/lib/edgeraft/cluster.key"); got != "600 edgeraft" {
			t.Errorf("the key on %s has mode and owner %s", m.Name(), got)
		}
	}
	one.must("edgeraft", "put", "color", "green")
	if got := three.must("edgeraft", "get", "color"); got != "green" {
		t.Errorf("the value on another machine is %q", got)
	}
}
