package systemd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// serviceUnit is a typical service. Its program and a daemon write signs of life to a file. The
// daemon has its own session and ignores SIGTERM, so it always runs until TimeoutStopSec.
const (
	serviceUnit = `[Unit]
Description=A coordinator

[Service]
User=pi
WorkingDirectory=/home/pi
TimeoutStopSec=2s
Environment="PHRASE=two words" FILE=/home/pi/alive
ExecStartPre=-/bin/false
ExecStartPre=/bin/touch /tmp/prepared
ExecStart=/bin/sh coordinator $FILE "${PHRASE}" \
    100%%

[Install]
WantedBy=multi-user.target
`
	serviceProgram = `[ "$2 $3" = "two words 100%" ] && rm -f /tmp/prepared || exit 1
live() { while read now rest </proc/uptime; do echo "$now $EDGERAFT_TOKEN"; sleep 0.05; done >>"$2"; }
[ "$1" = daemon ] && live daemon "$4"
trap '[ -e slow ] && sleep 2 && rm -f slow; exit' TERM
setsid sh -c 'trap "" TERM; exec sh coordinator daemon two "words 100%" "$0"' "$1" &
live program "$1"
`
)

// services adds a service on all machines, and then disturbs the machine that runs it.
func services(t *testing.T, all []*Machine) {
	const ip = "10.77.0.60"
	before := map[*Machine]string{}
	for _, m := range all {
		m.Write("/etc/systemd/system/coordinator.service", serviceUnit)
		m.Write("/home/pi/coordinator", serviceProgram)
		m.must("systemctl", "daemon-reload")
		m.must("systemctl", "enable", "--now", "coordinator")
		before[m] = m.unitFiles()
	}
	addWrong := func() {
		if _, err := all[0].try("edgeraft", "service", "add", "coordinator", "--ttl", "1s"); err == nil || !strings.Contains(err.Error(), "election timeouts") {
			t.Errorf("service add with a TTL that is too short: %v", err)
		}
	}
	addWrong()
	all[0].Write("/etc/systemd/system/gone.service", "[Service]\nUser=nobody\nExecStart=/bin/sleep 10000\n") // nobody has no home directory
	all[0].must("systemctl", "start", "gone")
	all[0].must("edgeraft", "service", "add", "gone")
	all[0].must("rm", "/etc/systemd/system/gone.service") // as an uninstallation does
	all[0].must("systemctl", "daemon-reload")
	all[0].must("edgeraft", "service", "remove", "gone")
	if state := all[0].must("systemctl", "is-active", "coordinator"); state != "active" || all[0].unitFiles() != before[all[0]] {
		t.Errorf("after service add failed, the service is %s, with the files %s", state, all[0].unitFiles())
	}
	for _, m := range all {
		m.asPi("sudo edgeraft service add coordinator --ttl 20s --ip " + ip + "/24")
	}
	program := all[0].startContained()
	first := awaitService(t, all, ip, nil)
	first.outliveAgent(ip)
	under := all[0].unitFiles()
	if addWrong(); all[0].unitFiles() != under {
		t.Errorf("after service add failed, the service was under another lock, or none: %s", all[0].unitFiles())
	}
	lab.Eventually(t, "the guard ends the program in a container whose wrapper hangs", settleTime, func() error {
		if _, err := all[0].try("kill", "-0", program); err == nil {
			return errors.New("it runs")
		}
		return nil
	})

	first.Kill()
	second := awaitService(t, Without(all, first), ip, first)
	first.powerOn()
	awaitService(t, all, ip, nil)
	holdsInTurn(t, all)
	second.must("dpkg", "--remove", "edgeraft")
	if after := second.must("systemctl", "cat", "coordinator"); after+"\n" != "# /etc/systemd/system/coordinator.service\n"+serviceUnit {
		t.Errorf("after edgeraft was removed, the unit is %s", after)
	}
	for _, m := range Without(all, second) {
		m.asPi("sudo edgeraft service remove coordinator")
		m.must("systemctl", "enable", "coordinator") // as the removal says, to undo it
		if after := m.unitFiles(); after != before[m] {
			t.Errorf("on %s there was\n%s\nand after the removal\n%s", m.Name(), before[m], after)
		}
	}
}

// startContained runs a program as docs/failover/locks.md recommends for Docker. The wrapper is the first
// Process of a container, and its guard runs in the same container. startContained stops the
// wrapper, and returns the process ID of the program. The guard has to kill that program.
func (m *Machine) startContained() (program string) {
	m.T.Helper()
	m.must("systemd-run", "--unit=contained", "unshare", "--pid", "--fork", "--mount-proc", "--kill-child",
		"edgeraft", "lock", "--ttl", "5s", "contained", "--", "sleep", "12345")
	lab.Eventually(m.T, "the program in the container runs", settleTime, func() (err error) {
		program, err = m.try("pgrep", "--full", "^sleep 12345")
		return err
	})
	m.must("kill", "-STOP", m.must("pgrep", "--oldest", "--full", "^edgeraft lock --ttl 5s contained"))
	return program
}

// outliveAgent checks that a crashed agent restarts before the program has to stop.
func (m *Machine) outliveAgent(ip string) {
	m.T.Helper()
	program := m.must("pgrep", "--oldest", "--full", "^/bin/sh coordinator /home")
	agent := m.property("MainPID")
	m.must("kill", "-KILL", agent)
	m.awaitRestart(agent)
	left := 0
	lab.Eventually(m.T, "the lock is renewed after a crash of the agent", settleTime, func() error {
		out, err := m.try("ip", "-oneline", "address", "show", "to", ip)
		if err != nil {
			return err
		}
		before := left
		_, lifetime, _ := strings.Cut(out, "valid_lft ")
		if _, err := fmt.Sscanf(lifetime, "%dsec", &left); err != nil {
			return fmt.Errorf("the address: %s: %w", out, err)
		}
		if before == 0 || left <= before {
			return fmt.Errorf("the kernel keeps the address for %d s", left)
		}
		return nil
	})
	if now := m.must("pgrep", "--oldest", "--full", "^/bin/sh coordinator /home"); now != program {
		m.T.Errorf("the agent crashed, and process %s of the service became %s", program, now)
	}
}

// unitFiles returns all files in the directory of the administrator's units.
func (m *Machine) unitFiles() string {
	m.T.Helper()
	return m.must("sh", "-c", "cd /etc/systemd/system && find . -printf '%p %M %u %l\n' | sort && find . -type f | sort | xargs cat && systemctl cat coordinator")
}

// sign is a sign of life of the service.
type sign struct {
	at    float64 // in seconds, by a clock that all machines share
	token int
	of    *Machine
}

// holdsInTurn checks that the service shows no sign of life after another machine has started it
// with a later token. Machines may be off.
func holdsInTurn(t *testing.T, all []*Machine) {
	t.Helper()
	var signs []sign
	for _, m := range all {
		text, err := os.ReadFile(filepath.Join(m.Dir, "upper/home/pi/alive"))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			s := sign{of: m}
			if n, _ := fmt.Sscan(line, &s.at, &s.token); n == 2 { // the service has no token before it is under the lock
				signs = append(signs, s)
			}
		}
	}
	slices.SortStableFunc(signs, func(a, b sign) int { return cmp.Compare(a.at, b.at) })
	for i, s := range signs[1:] {
		switch last := signs[i]; {
		case s.token < last.token:
			t.Errorf("the service ran on %s with token %d, and still on %s with token %d", last.of.Name(), last.token, s.of.Name(), s.token)
			return
		case s.token > last.token:
			t.Logf("the service moved from %s to %s, and was away for %.2f s", last.of.Name(), s.of.Name(), s.at-last.at)
		}
	}
}

// awaitService waits until one machine other than not runs the service and has its address, and
// until the others report that machine.
func awaitService(t *testing.T, on []*Machine, ip string, not *Machine) *Machine {
	t.Helper()
	var runs *Machine
	lab.Eventually(t, "the service runs on one device", settleTime, func() error {
		runs = nil
		var said []string
		for _, m := range on {
			said = append(said, strings.Split(m.must("edgeraft", "service"), "\t")[1])
			if said[len(said)-1] == "runs here" {
				runs = m
			}
		}
		if runs == nil || runs == not {
			return fmt.Errorf("they say %q", said)
		}
		for i, m := range on {
			if want := "waits; coordinator runs on " + runs.Name(); m != runs && said[i] != want {
				return fmt.Errorf("%s says %q, want %q", m.Name(), said[i], want)
			}
		}
		if out := runs.must("ip", "addr"); !strings.Contains(out, ip+"/32") {
			return fmt.Errorf("%s has the addresses %s", runs.Name(), out)
		}
		return nil
	})
	return runs
}
