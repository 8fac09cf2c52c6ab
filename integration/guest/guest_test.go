package guest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

var keep = flag.Bool("keep", false, "leave the guest running after it has joined, for work by hand")

const (
	guestName = "guest" // in image/make.sh
	virtualIP = "10.77.0.50"
	// The leases are long, because an emulated core needs seconds to start a program, and the supervisor has only 5 % of the
	// TTL to begin a pause.
	brokerTTL = "80s"
	writerTTL = "20s"
)

// site is the guest and two devices on this machine.
type site struct {
	t             *testing.T
	net           *lab.Network
	guest         *machine
	first, second *native
	folder        string // the data of writer.sh on first
}

func TestGuest(t *testing.T) {
	lab.NeedCommand(t, "sqlite3", "sqlite3")
	lab.NeedCommand(t, "mosquitto_sub", "mosquitto-clients")
	s := newSite(t)
	step := func(name string, do func()) {
		began := time.Now()
		do()
		t.Logf("%3.0f s: %s", time.Since(began).Seconds(), name)
	}
	step("boot", s.boot)
	step("install and join", s.installAndJoin)
	if *keep {
		s.guest.keep()
		return
	}
	step("add a service", s.addBroker)
	step("pause it during an outage", s.pauseBroker)
	step("copy SQLite to the guest", s.copyDatabase)
	step("move it there", s.moveDatabase)
	step("cut the power", s.cutPower)
	step("boot again", s.bootAgain)
}

func newSite(t *testing.T) *site {
	system := chosenSystem(t)
	s := &site{t: t, net: lab.New(t, 3), folder: filepath.Join(t.TempDir(), "data")}
	must(t, os.Mkdir(s.folder, 0o755))
	s.guest = newMachine(t, system, s.net, 3)
	execute(t, exec.Command("cp", debianPackage(t, system.edgeraft), "writer.sh", s.guest.share))
	program := nativeProgram(t)
	s.first = startNative(t, s.net, 1, program)
	s.second = startNative(t, s.net, 2, program)
	return s
}

func (s *site) boot() {
	s.guest.boot()
	s.t.Cleanup(func() { // it runs before the end of this boot
		if s.t.Failed() && s.guest.qemu.Running() {
			out, err := s.guest.try("journalctl --no-pager -n 80; tail /var/log/writer; edgeraft status; true")
			s.t.Logf("in the guest: %v\n%s", err, out)
		}
	})
	s.t.Log(s.guest.run("uname -rm; systemctl --version | head -n 1"))
	if size := s.guest.run("getconf PAGESIZE"); size != strconv.Itoa(s.guest.system.pageSize) {
		s.t.Fatalf("the pages have %s bytes", size)
	}
}

// No address is configured, so the guest finds the others by mDNS.
func (s *site) installAndJoin() {
	invitation := clustertest.Init(s.t, s.first).Key
	clustertest.Join(s.t, s.second, invitation)
	s.guest.run("dpkg --install --force-architecture /share/edgeraft_*.deb")
	s.guest.run("edgeraft join <<<" + invitation)
	clustertest.AwaitMembers(s.t, patience, []*native{s.first, s.second}, clustertest.Want{Voters: 3})
}

func (s *site) addBroker() {
	// Before Linux 5.11 the BPF programs of other units count against this limit, and soon use it up.
	s.guest.run(`mkdir /etc/systemd/system/edgeraft-service@.service.d && cd $_ && printf '[Service]\nLimitMEMLOCK=0\n' >limit.conf`)
	s.guest.run("edgeraft service add mosquitto --data /var/lib/mosquitto --ip " + virtualIP + " --ttl " + brokerTTL)
	lab.Eventually(s.t, "the broker takes a message", patience, func() error {
		_, err := s.first.try("", "mosquitto_pub", "-h", virtualIP, "-t", "topic", "-m", "retained", "-r", "-q", "1")
		return err
	})
}

func (s *site) awaitRetainedMessage() {
	lab.Eventually(s.t, "the broker has the retained message", patience, func() error {
		out, err := s.first.try("", "timeout", "3", "mosquitto_sub", "-h", virtualIP, "-t", "topic", "-C", "1")
		if err == nil && out != "retained\n" {
			s.t.Fatalf("the message is %q", out)
		}
		return err
	})
}

func (s *site) pauseBroker() {
	const gated = "their packets are dropped, and their connections are reset"
	if out := s.guest.run("edgeraft doctor --json; true"); !strings.Contains(out, gated) {
		s.t.Fatalf("doctor does not say %q:\n%s", gated, out)
	}
	before := s.guest.run("pidof mosquitto")
	s.net.Isolate(1, 2, 3)
	s.guest.await("grep -q 'frozen 1' /sys/fs/cgroup/edgeraft.slice/*/cgroup.events")
	s.guest.await("! ip address | grep -qF " + virtualIP)
	s.net.Heal()
	s.awaitRetainedMessage()
	if after := s.guest.run("pidof mosquitto"); after != before {
		s.t.Fatalf("the broker was process %s before the outage, and is %s now", before, after)
	}
}

// lockArgs are the arguments of edgeraft that run writer.sh on a device.
func lockArgs(script, folder, device string) []string {
	return []string{"lock", "--ttl", writerTTL, "--restart", "--data", folder, "writer", "--", script, folder, device}
}

func (s *site) startWriterInGuest() {
	args := strings.Join(lockArgs("/share/writer.sh", "/srv/data", guestName), " ")
	s.guest.run("mkdir -p /srv/data && setsid --fork edgeraft " + args + " &>>/var/log/writer")
	s.first.awaitService("writer", s.first.String(), guestName)
}

// awaitFound waits until writer.sh on the first device has started on this state.
func (s *site) awaitFound(want string) {
	lab.Eventually(s.t, fmt.Sprintf("the writer finds %q", want), patience, func() error {
		found, err := os.ReadFile(s.folder + ".found")
		if err == nil && strings.TrimSpace(string(found)) != want {
			return fmt.Errorf("it has found %q", found)
		}
		return err
	})
}

func (s *site) copyDatabase() {
	script, err := filepath.Abs("writer.sh")
	must(s.t, err)
	s.first.start(lockArgs(script, s.folder, s.first.String())...)
	s.awaitFound("ok")
	s.startWriterInGuest()
}

func (s *site) moveDatabase() {
	_, err := s.first.Edgeraft("", "locks", "move", "writer", guestName)
	must(s.t, err)
	s.first.awaitService("writer", guestName, s.first.String())
	s.guest.await("test -s /srv/data.found")
	if found := s.guest.run("cat /srv/data.found"); found != "ok device-1" {
		s.t.Fatalf("the writer in the guest has found %q", found)
	}
}

// awaitRow waits until a row of the guest is in the files or the journal of the first device.
func (s *site) awaitRow(number int) {
	label := fmt.Sprintf("row %d of %s", number, guestName)
	lab.Eventually(s.t, label+" reaches the standby", patience, func() error {
		return exec.Command("grep", "-rqF", label, filepath.Dir(s.folder)).Run()
	})
}

// Data follows asynchronously. A snapshot is whole on the standby once a later one arrives.
func (s *site) cutPower() {
	s.awaitRow(1)
	rows, err := strconv.Atoi(s.guest.run(`sqlite3 -cmd '.timeout 5000' /srv/data/db "select count(*) from t where device = 'guest'"`))
	must(s.t, err)
	s.awaitRow(rows + 1)
	s.guest.run("sync /var/lib/mosquitto /var/lib/mosquitto/mosquitto.db") // Mosquitto does not flush its folder
	s.first.awaitService("writer", guestName, s.first.String())
	s.guest.cutPower()
}

// The first device takes the database over while the guest boots.
func (s *site) bootAgain() {
	s.boot()
	s.awaitFound("ok device-1 guest")
	s.startWriterInGuest()
	s.awaitRetainedMessage()
}

var systemName = flag.String("system", "bookworm", "the system of the guest: bookworm, bullseye, bookworm-mixed or trixie-16k")

func chosenSystem(t *testing.T) system {
	t.Helper()
	s, ok := systems[*systemName]
	if !ok {
		t.Fatalf("unknown system %q", *systemName)
	}
	return s
}

// TestImage lets scripts/test.sh fill the cache beside other steps, so that TestGuest has only the boot left.
func TestImage(t *testing.T) {
	card := filepath.Join(chosenSystem(t).image(t), "card.img")
	execute(t, exec.Command("e2fsck", "-fn", card))
}
