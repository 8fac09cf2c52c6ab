package systemd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rebootReadOnly does what "Overlay File System" in raspi-config does.
func (s *Site) rebootReadOnly(machines ...*Machine) {
	for _, m := range machines {
		if err := os.WriteFile(filepath.Join(m.Dir, "read-only"), nil, 0o600); err != nil {
			s.T.Fatal(err)
		}
		m.powerOff()
		s.PowerOn(m)
	}
}

// Two devices follow docs/operate/devices.md#use-a-read-only-root. The third only switches the overlay on.
func TestReadOnlyRoot(t *testing.T) {
	t.Parallel()
	s := NewCustomSite(t, "bookworm", "", func(m *Machine) {
		m.Command.Args = append(m.Command.Args, "--bind="+t.TempDir()+":/data") // the partition
	})
	prepared, careless := s.Machines[:2], s.Machines[2]
	s.step("the last log line is for root", s.failWithAPassword)
	s.step("a journal is not put into memory", func() {
		careless.Write("/etc/systemd/system/idle.service", "[Service]\nExecStart=/bin/sleep infinity\n")
		careless.Says("mkdir /srv/ram; mount -t tmpfs -o mode=755 x /srv/ram; mkdir /srv/ram/d; systemctl daemon-reload")
		careless.Says("edgeraft service add idle --data /srv/ram/d", "/srv/ram/d lies in memory")
		careless.Says("test ! -L /var/lib/edgeraft-data/idle && edgeraft service remove --yes idle")
	})

	s.On(prepared, "set -e; sudo() { \"$@\"; }\n"+strings.Join(commandsOf(t, "operate/devices.md", "Use a read-only root"), "\n"))
	AwaitMembers(t, 3, s.Machines)
	prepared[0].Says("edgeraft service add mosquitto --data /var/lib/mosquitto", "runs here")
	s.On(s.Machines[1:], "edgeraft service add mosquitto")
	s.Holder("mosquitto")
	// The holder reboots last. A standby that rebooted with the service would take it back during a later step.
	s.rebootReadOnly(careless, prepared[1], prepared[0])

	s.step("only the third device is named", func() {
		s.Holder("mosquitto")
		careless.Soon("edgeraft status --json || :", "data_volatile")
		careless.Soon("edgeraft status --json || :", "storage_volatile")
		careless.Says("edgeraft service add mosquitto", "/var/lib/mosquitto lies in memory")
		careless.refuses("edgeraft doctor", "lies in memory")
		status, err := prepared[0].Status()
		for _, f := range status.Findings {
			if strings.HasSuffix(f.Code, "_volatile") && !strings.Contains(f.Text, careless.Name()) {
				t.Errorf("%+v: %v", f, err)
			}
		}
	})

	s.step("a power cut loses nothing", func() {
		prepared[0].Says("edgeraft service move mosquitto " + prepared[0].Name())
		prepared[0].Says("edgeraft put k new; echo new >/var/lib/mosquitto/note")
		s.AwaitCopies("mosquitto")
		for _, m := range s.Machines {
			s.CutPower(m)
		}
		s.PowerOn(careless, prepared[1], prepared[0])
		s.Holder("mosquitto").Says("cat /var/lib/mosquitto/note", "new")
		careless.Soon("edgeraft get k", "new")
	})
}

// failWithAPassword adds a service that logs its password and fails.
func (s *Site) failWithAPassword() {
	m := s.Machines[0]
	m.Write("/etc/systemd/system/leaky.service", "[Service]\nExecStart=/bin/sh -c 'echo cannot reach postgres://app:$(echo SECRET | rev)@db; sleep 0.5; exit 7'\n")
	_, _ = m.Shell("useradd -G edgeraft member; systemctl daemon-reload; edgeraft service add leaky") // the service may fail before or after it returns
	m.Soon("edgeraft service status leaky", "TERCES")
	for _, other := range s.Machines {
		other.Says("id member || useradd -G edgeraft member")
		out := other.Says("runuser -u member -- sh -c 'edgeraft service status; edgeraft status --json; edgeraft status --verbose; :'", "leaky")
		if strings.Contains(out, "TERCES") {
			s.T.Errorf("a user on %s sees the password: %s", other.Name(), out)
		}
	}
	m.Says("edgeraft service remove --yes leaky")
}
