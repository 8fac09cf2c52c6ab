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
)

// newest is the newest Debian release. The oldest one has no `docker compose`.
const newest = "trixie"

// siteTime allows for a device that starts all services at once on a busy machine.
const siteTime = 3 * time.Minute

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

// site is a cluster of three Debian devices with real services, and a client on their network. The
// services are installed and disabled. The newest release also has Docker.
type site struct {
	t        testing.TB
	net      *lab.Network
	root     string
	docker   bool
	machines []*machine
}

func newSite(t testing.TB, suite string) *site {
	t.Helper()
	return newCustomSite(t, suite, "", func(*machine) {})
}

// newCustomSite installs the package of a release, or with "" that of the working tree. prepare gets each
// machine before its first boot.
func newCustomSite(t testing.TB, suite, release string, prepare func(*machine)) *site {
	t.Helper()
	needSystemd(t)
	s := &site{t: t, net: lab.New(t, 4), docker: suite == newest}
	installed := slices.Concat(packages, []string{"mosquitto", "mosquitto-clients", "redis-server", "nginx", "postgresql", "curl"})
	if s.docker {
		installed = append(installed, "docker.io", "docker-cli", "docker-compose", "iptables", "busybox-static", "sqlite3", "nodejs", "unbound",
			"mariadb-server", "samba", "smbclient", "acl", "libpam-systemd", "network-manager", "dnsmasq-base", "docker-registry")
	}
	script := siteScript
	if s.docker {
		script += "\nchroot . systemctl disable unbound unbound-resolvconf mariadb smbd nmbd NetworkManager docker-registry\nrm -f etc/unbound/unbound.conf.d/root-auto-trust-anchor-file.conf"
	}
	s.root = lab.CustomDebianRoot(t, suite, "minbase", script, installed...)
	var deb string
	if release == "" {
		deb = buildPackage(t, "0.0.1")
	} else {
		deb = lab.ReleasePackage(t, release)
	}
	for i := range 3 {
		s.machines = append(s.machines, s.newMachine(i+1))
		prepare(s.machines[i])
	}
	s.powerOn(s.machines...)
	for _, m := range s.machines {
		m.put(deb, "/root/edgeraft.deb")
	}
	s.onAll("dpkg --install /root/edgeraft.deb")
	if s.docker {
		s.onAll(imageScript)
	}
	(&life{t: t, machines: s.machines}).form()
	return s
}

// newMachine adds what Docker needs: cgroup v2, a writable /proc/sys/net, three system calls, and a data
// folder that is no overlay. The reset of connections and the listener for `docker stop` need the other calls.
func (s *site) newMachine(i int) *machine {
	s.t.Cleanup(func() { _ = s.removeGroups(i) }) // after the machine has ended
	m := newMachine(s.t, s.net, s.root, i)
	data := filepath.Join(m.dir, "docker")
	if err := os.Mkdir(data, 0o700); err != nil {
		s.t.Fatal(err)
	}
	m.command.Args = slices.Concat(
		[]string{"env", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1", "SYSTEMD_NSPAWN_API_VFS_WRITABLE=network"}, m.command.Args,
		[]string{"--resolv-conf=off", "--system-call-filter=add_key keyctl bpf pidfd_getfd fanotify_init fanotify_mark", "--bind=" + data + ":/var/lib/docker"})
	return m
}

func (s *site) removeGroups(i int) error {
	const script = `for top in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
		[ ! -d "$top/$0" ] || find "$top/$0" -depth -type d -exec rmdir {} + || exit 1; done`
	return exec.Command("sh", "-c", script, s.net.Namespace(i)).Run()
}

// powerOn boots machines side by side. As on real devices, no address and no control group is left from before.
func (s *site) powerOn(machines ...*machine) {
	s.t.Helper()
	for _, m := range machines {
		lab.Eventually(s.t, m.name()+" is off", siteTime, func() error { return s.removeGroups(m.i) })
		s.net.Renumber(m.i, s.net.Addr(m.i)+"/24")
		s.net.Unplug(m.i, false)
		m.start()
	}
	for _, m := range machines {
		m.awaitUp()
	}
}

// cutPower keeps the page cache, so unflushed data survives.
func (s *site) cutPower(m *machine) {
	s.net.Unplug(m.i, true)
	m.kill()
}

// sh runs a command line as root, and returns both outputs.
func (m *machine) sh(line string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), siteTime)
	defer cancel()
	out, err := m.inside(ctx, "sh", "-c", line).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s on %s: %w\n%s", line, m.name(), err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// says runs a command line that must succeed and print all these texts.
func (m *machine) says(line string, texts ...string) string {
	m.t.Helper()
	out, err := m.sh(line)
	if err != nil {
		m.t.Fatal(err)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			m.t.Errorf("%s on %s does not say %q:\n%s", line, m.name(), text, out)
		}
	}
	return out
}

// refuses runs a command line that must fail with this text.
func (m *machine) refuses(line, text string) {
	m.t.Helper()
	if out, err := m.sh(line); err == nil || !strings.Contains(out, text) {
		m.t.Errorf("%s on %s should fail with %q: %v\n%s", line, m.name(), text, err, out)
	}
}

// soon repeats a command line until it succeeds and prints this text.
func (m *machine) soon(line, text string) {
	m.t.Helper()
	lab.Eventually(m.t, fmt.Sprintf("%s on %s says %q", line, m.name(), text), siteTime, func() error {
		out, err := m.sh(line)
		if err == nil && !strings.Contains(out, text) {
			err = errors.New(out)
		}
		return paced(err)
	})
}

// paced keeps a costly poll from taking the processor from the machines.
func paced(err error) error {
	if err != nil {
		time.Sleep(150 * time.Millisecond)
	}
	return err
}

func (s *site) onAll(line string) { s.t.Helper(); s.on(s.machines, line) }

// on runs a command line on several machines at once, and returns their outputs.
func (s *site) on(machines []*machine, line string) []string {
	s.t.Helper()
	said := make([]string, len(machines))
	errs := make([]error, len(machines))
	var all sync.WaitGroup
	for i, m := range machines {
		all.Go(func() { said[i], errs[i] = m.sh(line) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
	return said
}

// client runs a command line on the fourth device, with the programs of the site.
func (s *site) client(line string) (string, error) {
	out, err := exec.Command("ip", "netns", "exec", s.net.Namespace(4), "env", "-i", "PATH=/usr/sbin:/usr/bin",
		"chroot", s.root, "timeout", "5", "sh", "-c", line).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", line, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// awaitState waits until a machine sees a service in a certain state.
func (s *site) awaitState(seenBy *machine, name, what string, reached func(api.Service) bool) (found api.Service) {
	s.t.Helper()
	lab.Eventually(s.t, name+" "+what, siteTime, func() error {
		status, err := seenBy.status()
		if found, _ = service.Find(status.Services, name); err == nil && !reached(found) {
			err = fmt.Errorf("%+v", found)
		}
		return paced(err)
	})
	return found
}

// holder waits until a service runs on one of these machines, by default on any, and all others of them are ready.
// Each of them must know that: reports travel through the leader, so one device hears them before another.
func (s *site) holder(name string, among ...*machine) (runs *machine) {
	s.t.Helper()
	if len(among) == 0 {
		among = s.machines
	}
	lab.Eventually(s.t, name+" runs, with ready standbys", siteTime, func() error {
		runs = nil
		for _, m := range among {
			status, err := m.status()
			if err != nil {
				return paced(err)
			}
			found, _ := service.Find(status.Services, name)
			holder := steadyHolder(found, among)
			if holder == nil || (runs != nil && holder != runs) {
				return paced(fmt.Errorf("%s sees %+v", m.name(), found))
			}
			runs = holder
		}
		return nil
	})
	return runs
}

// steadyHolder returns the machine that runs a service if all others are ready, or else nil.
func steadyHolder(found api.Service, among []*machine) (runs *machine) {
	if found.State != api.ServiceRunning {
		return nil
	}
	for _, m := range among {
		if m.name() == found.DeviceName {
			runs = m
		} else if !slices.ContainsFunc(found.Standbys, func(b api.Standby) bool { return b.DeviceName == m.name() && b.Ready }) {
			return nil
		}
	}
	return runs
}

// step runs a part of a test, and logs its time.
func (s *site) step(name string, do func()) {
	s.t.Helper()
	began := time.Now()
	do()
	s.t.Logf("%s: %.1f s", name, time.Since(began).Seconds())
}
