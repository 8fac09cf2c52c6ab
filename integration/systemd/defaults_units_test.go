package systemd

import (
	"regexp"
	"testing"
)

// keeperUnit needs longer to save than the end of a lease allows. It shows on which text it has started.
const keeperUnit = `[Service]
StateDirectory=%N
WorkingDirectory=/var/lib/%N
KillMode=mixed
ExecStart=/bin/sh -c 'cat text >/run/%N.shown; trap "sleep 2; exit" TERM; sleep 100000 & wait'
[Install]
WantedBy=multi-user.target
`

// diaryPackage installs a version of a program that refuses the data of a newer one.
const diaryPackage = `set -e; cd "$(mktemp -d)"; chmod 755 .; mkdir -p DEBIAN usr/bin usr/lib/systemd/system
printf 'Package: diary\nVersion: %s\nArchitecture: all\nMaintainer: edgeraft\nDescription: a test\n' $1 >DEBIAN/control
printf '[Service]\nStateDirectory=diary\nExecStart=/usr/bin/diary\n' >usr/lib/systemd/system/diary.service
printf '#!/bin/sh\ncd /var/lib/diary\n[ "$(cat format || echo 0)" -le %s ] || exit 1\necho %s >format\nexec sleep 100000\n' $1 $1 >usr/bin/diary
chmod +x usr/bin/diary; dpkg-deb --build . /tmp/diary.deb; dpkg --install /tmp/diary.deb; systemctl daemon-reload`

// besidePlain runs a command line for a service and for its twin without edgeraft, with the name in $name. Both must
// print this text.
func (m *Machine) besidePlain(name, line, want string) {
	m.T.Helper()
	for _, name := range []string{"plain" + name, name} {
		m.Soon("name="+name+"; "+line, want)
	}
}

var offeredCommand = regexp.MustCompile(`(?m): sudo (edgeraft service add .*)$`)

// offerAfter returns the first command that the refusal of a command line offers.
func (m *Machine) offerAfter(line string) string {
	m.T.Helper()
	out, err := m.Shell(line)
	offer := offeredCommand.FindStringSubmatch(out)
	if err == nil || offer == nil {
		m.T.Fatalf("%s should be refused with a better command: %v\n%s", line, err, out)
	}
	return offer[1]
}

// The owner of a unit sets no option, and gets what a plain device would give.
func TestDefaultsOfUnits(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Oldest)
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	for _, m := range s.Machines {
		m.writeUnits(map[string]string{"keeper.service": keeperUnit})
		m.Write("/root/diary", diaryPackage)
	}
	one.writeUnits(map[string]string{"plainkeeper.service": keeperUnit})
	one.besidePlain("keeper", "mkdir -p /var/lib/$name && echo first >/var/lib/$name/text && systemctl enable --now $name && cat /run/$name.shown", "first")
	s.On(s.Machines[1:], "systemctl enable keeper")

	s.step("service add leaves no data behind", func() {
		offer := one.offerAfter("edgeraft service add keeper")
		two.offerAfter("edgeraft service add keeper") // it would define the service on an empty folder
		one.Says(offer, "--data=/var/lib/keeper --freeze\n", "add: --freeze=false")
		s.On(s.Machines[1:], "edgeraft service add keeper")
		s.Holder("keeper").Says("edgeraft service move keeper device-2")
		two.Soon("cat /run/keeper.shown", "first")
		s.Holder("keeper").Says("edgeraft service move keeper device-1")
	})
	s.step("stop, restore, start", func() {
		s.Holder("keeper")
		one.Says("systemctl stop keeper plainkeeper")
		two.Soon("edgeraft service status keeper; true", "waits for `systemctl start`")
		one.besidePlain("keeper", "echo restored >/var/lib/$name/text && systemctl start $name && cat /run/$name.shown", "restored")
		two.Soon("edgeraft data export keeper - | tar -xO var/lib/keeper/text", "restored")
	})
	s.step("the switch reboots", func() {
		s.Holder("keeper")
		one.keeps("systemctl show --property=MainPID keeper plainkeeper", func() {
			s.UnplugAll(true)
			s.awaitPaused(one, Stock{Name: "keeper"})
			s.UnplugAll(false)
			s.Holder("keeper")
		})
	})
	s.step("later data has a finding, also after a move", func() {
		one.Says("mkdir /srv/keeper && echo late >/srv/keeper/db && edgeraft service restart keeper")
		two.Soon("edgeraft service status keeper; true", "data in /srv/keeper stays behind")
		one.Says("edgeraft service move keeper device-2 && systemctl restart edgeraft-service@keeper")
		two.Soon("edgeraft service status keeper; true", "data in /srv/keeper has stayed on this device")
		two.Says("edgeraft service add keeper --accept /srv/keeper")
		two.Soon("edgeraft status", "Everything is fine.")
	})
	s.step("an upgrade and a reboot", func() {
		s.OnAll("sh /root/diary 7")
		one.Says("systemctl start diary && edgeraft service add diary --data auto | true") // a closed pipe must not end it
		s.On(s.Machines[1:], "edgeraft service add diary")
		s.Holder("diary").Says("sh /root/diary 10 && systemctl restart diary")
		one.powerOff()
		for _, m := range s.Machines[1:] {
			two.Soon("edgeraft service status diary | grep "+m.Name(), "not ready: its package diary (7) is older than the one that has used the data (10)")
		}
		s.PowerOn(one)
		s.Holder("diary", one)
		s.On(s.Machines[1:], "! journalctl --unit diary | grep Started")
		s.On(s.Machines[1:], "sh /root/diary 10")
		s.Holder("diary")
	})
	s.step("a removal and a boot", func() {
		s.Holder("keeper").Says("edgeraft service holds keeper && edgeraft service move keeper device-1")
		two.Says("edgeraft service remove keeper", "sudo systemctl enable keeper.service")
		three.Says("dpkg --remove edgeraft")
		for _, m := range []*Machine{three, two} {
			m.powerOff()
			s.PowerOn(m)
			m.Says("systemctl is-active keeper; true", "inactive")
		}
	})
}
