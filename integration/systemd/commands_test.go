package systemd

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

// wikiUnit needs Redis on its own device. It has the settings that only systemd itself gets right: a
// file of variables from ExecStartPre=, another stop signal, a long stop, a privileged ExecStopPost=, and
// no capabilities.
const wikiUnit = `[Service]
User=nobody
CapabilityBoundingSet=
StateDirectory=wiki
WorkingDirectory=/var/lib/wiki
ExecStartPre=/usr/bin/redis-cli ping
ExecStartPre=/bin/sh -c 'echo WORD=prepared >env'
EnvironmentFile=-/var/lib/wiki/env
ExecStart=/usr/local/bin/wiki
ExecReload=/bin/kill -HUP $MAINPID
ExecStopPost=+/bin/sh -c '[ ! -e slow ] || sleep 3; echo "result $SERVICE_RESULT" >>log'
KillSignal=INT
KillMode=mixed
TimeoutStopSec=120
`

const wikiProgram = `#!/bin/sh
[ ! -e broken ] || { echo "cannot read the pages"; sleep 0.5; exit 7; }
trap 'echo reloaded >>log' HUP
trap '[ ! -e slow ] || sleep 11; echo "saved $(redis-cli ping)" >>log; exit 0' INT
sleep 100000 &
echo "$WORD $EDGERAFT_LOCK token ${EDGERAFT_TOKEN:?} socket $(test -w /run/edgeraft/edgeraft.sock && echo yes || echo no)" >log
while kill -0 $!; do wait; done
`

func TestServiceCommands(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Oldest)
	for _, m := range s.Machines {
		m.Write("/etc/systemd/system/wiki.service", wikiUnit)
		m.Write("/usr/local/bin/wiki", wikiProgram)
	}
	s.OnAll("chmod +x /usr/local/bin/wiki && mkdir -p /srv/a /srv/b && useradd -G edgeraft pi")
	// Small distributions have no D-Bus daemon.
	s.Machines[2].Says("systemctl mask --now dbus.socket dbus.service")
	s.step("refusals", s.refusals)
	s.step("a unit that may not signal its program", s.withoutCapKill)
	s.step("add", s.addWiki)
	defer s.ForbidOverlaps("wiki", "redis-server")()
	s.step("the unit as it is", s.unitAsItIs)
	s.step("stop, start, test", s.stopAndStart)
	s.step("a changed definition", s.redefine)
	s.step("a crash loop", s.crashLoop)
	s.step("drain", s.drain)
	s.step("a supervisor that hangs or dies", s.loseSupervisor)
	s.step("pin", s.pin)
	s.step("remove", func() {
		for _, m := range s.Machines {
			m.Says("edgeraft service remove wiki && ! find /etc/systemd/system /etc/edgeraft/services -mindepth 1 | grep -e edgeraft-service -e services/")
		}
		s.Machines[0].Soon("edgeraft service status", "no services")
	})
}

func (s *Site) refusals() {
	m := s.Machines[0]
	m.Write("/usr/local/bin/shop", "#!/bin/sh\ncd /srv && exec docker compose \\\n up\n")
	m.Write("/etc/systemd/system/shop.service", "[Service]\nExecStart=/usr/local/bin/shop\n")
	const traces = "find /etc/systemd/system /etc/edgeraft; edgeraft service status; systemctl show -p MainPID redis-server"
	before := m.Says("systemctl start redis-server; " + traces)
	for options, text := range map[string]string{
		"nothing":  "there is no service nothing",
		"edgeraft": "belongs to edgeraft itself",
		"shop":     "--compose FILE",
		"redis-server --ttl 1 --data /var/lib/redis": "election timeouts",
		"redis-server --data /srv/none":              "there is no folder",
		"redis-server --data /etc":                   "overlaps",
		"redis-server --check tcp://x":               "invalid URL",
		"redis-server --ip 10.77.0.4/24":             "another device has this address",
	} {
		m.refuses("edgeraft service add "+options, text)
	}
	if after := m.Says(traces); after != before {
		s.T.Errorf("a refusal changed something:\n%s\n%s", before, after)
	}
}

// withoutCapKill has a unit like Debian's openvpn-server@.service: root without CAP_KILL, and a program
// that changes its user.
func (s *Site) withoutCapKill() {
	pair := s.Machines[:2]
	defer s.ForbidOverlaps("vpn")()
	for _, m := range pair {
		m.Write("/etc/systemd/system/vpn.service",
			"[Service]\nCapabilityBoundingSet=CAP_SETUID CAP_DAC_OVERRIDE\nExecStart=/usr/bin/setpriv --reuid=nobody /usr/local/bin/vpn 100000\n")
		m.Says("cp /bin/sleep /usr/local/bin/vpn")
		m.Says("edgeraft service add vpn")
	}
	s.Holder("vpn", pair...)
	pair[0].Says("edgeraft service move vpn device-2 && ! pgrep --exact vpn")
	s.On(pair, "edgeraft service remove vpn")
}

func (s *Site) addWiki() {
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	two.Says("systemctl start redis-server")
	// The check passes only as the user of the unit, and in its folder.
	one.Says("edgeraft service add wiki --unit redis-server --unit wiki --on-stop move --accept /var/lib/redis --accept /var/lib/wiki --ip 10.77.0.70/24 --check 'test -O log && { cat /proc/$$/cmdline >check-args; } # "+checkSecret+"'", "wiki runs here")
	three.Soon("edgeraft why; true", "wiki on device-2: redis-server.service runs unprotected")
	two.Says("edgeraft service add wiki", "--unit=redis-server.service --unit=wiki.service", "--ip=10.77.0.70/24", "ready standby")
	three.Says("edgeraft service add --all --follow", "ready standby")
	three.Soon("edgeraft status", "Everything is fine.")

	one.refuses("edgeraft service add nginx --ip 10.77.0.70/24", "belongs to the service wiki")
	one.refuses("edgeraft service add redis-server", "belongs to the service wiki")
	two.Soon("runuser -u pi -- edgeraft service status wiki", "running on device-1\n  device-2: ready\n  device-3: ready")
	for _, line := range []string{"service stop wiki", "service logs wiki", "drain device-1", "lock wiki -- true"} {
		two.refuses("runuser -u pi -- edgeraft "+line, "only root")
	}
	s.checkIsHidden(one, two)
}

// checkSecret is a part of the check of wiki, and secretPattern finds it without being found.
const (
	checkSecret   = "MARKED-SECRET"
	secretPattern = "MARKED.[S]ECRET"
)

// checkIsHidden looks for the secret as a user who may use the socket and read the journal.
func (s *Site) checkIsHidden(holder, standby *Machine) {
	const look = `grep -rsaH -D skip ` + secretPattern + ` /etc /run /var/lib/edgeraft* /var/lib/wiki /proc/[0-9]*/cmdline /proc/[0-9]*/environ
		for line in status 'status --json' 'service status --json' 'service status wiki' service history why doctor list 'backup -'; do edgeraft $line; done
		systemctl show wiki 'edgeraft*'; systemctl cat wiki 'edgeraft*'; journalctl`
	holder.Soon("cat /var/lib/wiki/check-args", "eval")
	for _, m := range []*Machine{holder, standby} {
		m.Says("edgeraft service status wiki", checkSecret)
		m.Write("/tmp/look", look)
		m.Says("runuser -u pi -g pi -G edgeraft -G systemd-journal -- sh -c \"$(cat /tmp/look)\" >/tmp/seen 2>&1; ! grep -a '" + secretPattern + "' /tmp/seen")
		m.Says("grep -a -e hidden -e Started /tmp/seen", "--check=(hidden)", `"check":"(hidden)"`, "Started")
	}
	holder.Says("! grep -a '" + secretPattern + "' /var/lib/wiki/check-args")
	// An upgrade mends the mode of a stored definition.
	standby.Says("cd /etc/edgeraft/services/wiki; chmod 644 service.json; systemd-tmpfiles --create edgeraft.conf; stat -c %a service.json", "600")
}

func (s *Site) unitAsItIs() {
	m := s.Holder("wiki")
	m.Soon("cat /var/lib/wiki/log", "prepared wiki token")
	m.Says("systemctl reload wiki")
	m.Soon("cat /var/lib/wiki/log", "reloaded")
	m.Says("cd /var/lib/wiki && touch slow && edgeraft service move wiki && rm slow && cat log", "socket no\nreloaded\nsaved PONG\nresult success")

	m = s.Holder("wiki")
	m.Says("systemctl stop wiki")
	s.Holder("wiki", Without(s.Machines, m)...)
	m.Soon("edgeraft service status wiki", m.Name()+": not ready")
	m.Says("systemctl start wiki")
}

func (s *Site) stopAndStart() {
	home := s.Holder("wiki")
	other := Without(s.Machines, home)[0]
	other.Says("edgeraft service restart wiki", "runs on "+home.Name())
	s.T.Log(other.Says("edgeraft service test wiki", "to device-1", "to device-2", "to device-3", "back on "+home.Name()))
	other.Says("edgeraft service logs wiki", home.Name(), "PONG")
	other.Says("edgeraft service stop wiki && edgeraft status", "wiki is stopped.")
	s.OnAll("! pgrep --exact 'wiki|redis-server'")
	other.Says("edgeraft service start wiki", "runs on")
}

// redefine adds two folders one after the other. The third device follows by itself, and the second waits for root.
func (s *Site) redefine() {
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	one.Says("edgeraft service move wiki device-1 && echo A >/srv/a/a && echo B >/srv/b/b")
	one.Says("edgeraft service add wiki --data /srv/a && edgeraft service add wiki --data /srv/b", "--data=/srv/a --data=/srv/b")
	one.Soon("edgeraft service status wiki", "device-2: not ready: the definition has changed (data)")
	three.Soon("edgeraft service", "/srv/b")
	s.Holder("wiki", one, three)
	three.Says("edgeraft service move wiki device-3 && echo /srv/a/* /srv/b/* $(cat /srv/a/a /srv/b/b)", "/srv/a/a /srv/b/b A B")
	three.Says("edgeraft service add wiki --data=")
	s.On([]*Machine{one, two, two}, "edgeraft service add wiki") // two at once wait for each other
}

func (s *Site) crashLoop() {
	m := s.Holder("wiki")
	other := Without(s.Machines, m)[0]
	m.Says("touch /var/lib/wiki/broken && systemctl kill --signal=KILL --kill-whom=main wiki")
	other.Soon("edgeraft service status wiki | grep 'failing on'", "exit code 7: cannot read the pages")
	other.Says("edgeraft service move wiki")
	other.Soon("edgeraft service status wiki", m.Name()+": not ready: it failed here")
	m.Says("rm /var/lib/wiki/broken && edgeraft service add wiki", "ready standby")
}

func (s *Site) drain() {
	m := s.Holder("wiki")
	other := Without(s.Machines, m)[0]
	other.Says("edgeraft drain "+m.Name(), "wiki runs on")
	m.powerOff()
	s.PowerOn(m)
	m.Soon("edgeraft service", "the device is drained")
	m.refuses("edgeraft lock --try job -- true", "drained")
	other.Says("edgeraft undrain " + m.Name())
}

// loseSupervisor leaves the end of the service to systemd alone: the signal also reaches the guard. A
// slow stop and a cut cable make sure that only a kill ends it before a standby starts.
func (s *Site) loseSupervisor() {
	for _, signal := range []string{"STOP", "KILL"} {
		m := s.Holder("wiki")
		m.Says("touch /var/lib/wiki/slow && pkill -" + signal + " --full 'edgeraft service-(guard|supervise) wiki$'")
		s.Net.Unplug(m.Number, true)
		s.Holder("wiki", Without(s.Machines, m)...)
		s.Net.Unplug(m.Number, false)
		m.Says("rm /var/lib/wiki/slow")
	}
}

func (s *Site) pin() {
	const process = "pgrep --exact redis-server"
	m := s.Holder("wiki")
	others := Without(s.Machines, m)
	other := others[0]
	before := m.Says(process)
	other.Says("edgeraft service pin wiki")
	other.refuses("edgeraft service move wiki", "is pinned")
	m.Soon("ls /etc/edgeraft/services/wiki", "pin.json")
	s.Net.Unplug(m.Number, true)
	other.Soon("edgeraft why; true", "which does not answer") // after more than two TTLs
	s.Net.Unplug(m.Number, false)
	s.Holder("wiki", other, others[1], m)
	other.Says("edgeraft service unpin wiki")
	if after := m.Says(process); after != before {
		s.T.Errorf("Redis was process %s before the pin, and is %s after it", before, after)
	}

	other.Says("edgeraft service pin wiki")
	m.Soon("ls /etc/edgeraft/services/wiki", "pin.json")
	s.Net.Mute(m.Number, true)
	s.CutPower(m)
	s.PowerOn(m)
	m.Soon("redis-cli -h 10.77.0.70 ping", "PONG")
	s.CutPower(m)
	s.Net.Mute(m.Number, false)
	s.AwaitState(other, "wiki", "is not heard", func(found api.Service) bool { return found.State == api.ServiceUnknown })
	other.refuses("edgeraft service unpin --force wiki", "--yes")
	other.Says("edgeraft service unpin --force --yes wiki")
	s.Holder("wiki", others...)
	s.PowerOn(m)
	s.Holder("wiki")
}
