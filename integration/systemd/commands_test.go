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
	s := newSite(t, oldest)
	for _, m := range s.machines {
		m.write("/etc/systemd/system/wiki.service", wikiUnit)
		m.write("/usr/local/bin/wiki", wikiProgram)
	}
	s.onAll("chmod +x /usr/local/bin/wiki && mkdir -p /srv/a /srv/b && useradd -G edgeraft pi")
	// Small distributions have no D-Bus daemon.
	s.machines[2].says("systemctl mask --now dbus.socket dbus.service")
	s.step("refusals", s.refusals)
	s.step("an old wrapper that may not signal its program", s.withoutCapKill)
	s.step("add", s.addWiki)
	defer s.forbidOverlaps("wiki", "redis-server")()
	s.step("the unit as it is", s.unitAsItIs)
	s.step("stop, start, test", s.stopAndStart)
	s.step("a changed definition", s.redefine)
	s.step("a crash loop", s.crashLoop)
	s.step("drain", s.drain)
	s.step("a supervisor that hangs or dies", s.loseSupervisor)
	s.step("pin", s.pin)
	s.step("remove", func() {
		for _, m := range s.machines {
			m.says("edgeraft service remove wiki && ! find /etc/systemd/system /etc/edgeraft/services -mindepth 1 | grep -e edgeraft-service -e services/")
		}
		s.machines[0].soon("edgeraft service status", "no services")
	})
}

func (s *site) refusals() {
	m := s.machines[0]
	m.write("/usr/local/bin/shop", "#!/bin/sh\ncd /srv && exec docker compose \\\n up\n")
	m.write("/etc/systemd/system/shop.service", "[Service]\nExecStart=/usr/local/bin/shop\n")
	const traces = "find /etc/systemd/system /etc/edgeraft; edgeraft service status; systemctl show -p MainPID redis-server"
	before := m.says("systemctl start redis-server; " + traces)
	for options, text := range map[string]string{
		"nothing":                        "there is no service nothing",
		"edgeraft":                       "belongs to edgeraft itself",
		"shop":                           "--compose FILE",
		"redis-server --ttl 1":           "election timeouts",
		"redis-server --files /srv/none": "there is no folder",
		"redis-server --files /etc":      "overlaps",
		"redis-server --check tcp://x":   "invalid URL",
		"redis-server --ip 10.77.0.4/24": "another device has this address",
	} {
		m.refuses("edgeraft service add "+options, text)
	}
	if after := m.says(traces); after != before {
		s.t.Errorf("a refusal changed something:\n%s\n%s", before, after)
	}
}

// withoutCapKill has a unit like Debian's openvpn-server@.service: root without CAP_KILL, and a program
// that changes its user. Only systemd's watchdog can end it.
func (s *site) withoutCapKill() {
	pair := s.machines[:2]
	defer s.forbidOverlaps("vpn")()
	for _, m := range pair {
		m.write("/etc/systemd/system/vpn.service",
			"[Service]\nCapabilityBoundingSet=CAP_SETUID CAP_DAC_OVERRIDE\nExecStart=/usr/bin/setpriv --reuid=nobody /usr/local/bin/vpn 100000\n")
		m.says("cp /bin/sleep /usr/local/bin/vpn")
		m.addAsBefore("vpn")
		m.says("systemctl start vpn")
	}
	s.holder("vpn", pair...)
	pair[0].says("edgeraft service move vpn device-2 && ! pgrep --exact vpn")
	s.on(pair, "edgeraft service remove vpn")
}

func (s *site) addWiki() {
	one, two, three := s.machines[0], s.machines[1], s.machines[2]
	two.says("systemctl start redis-server")
	// The check passes only as the user of the unit, and in its folder.
	one.says("edgeraft service add wiki --unit redis-server --unit wiki --ip 10.77.0.70/24 --check 'test -O log'", "wiki runs here")
	three.soon("edgeraft why; true", "wiki on device-2: redis-server.service runs unprotected")
	two.says("edgeraft service add wiki", "--unit=redis-server.service --unit=wiki.service", "--ip=10.77.0.70/24", "ready standby")
	three.says("edgeraft service add --all --follow", "ready standby")
	three.soon("edgeraft status", "Everything is fine.")

	one.refuses("edgeraft service add nginx --ip 10.77.0.70/24", "belongs to the service wiki")
	one.refuses("edgeraft service add redis-server", "belongs to the service wiki")
	two.soon("runuser -u pi -- edgeraft service status wiki", "running on device-1\n  device-2: ready\n  device-3: ready")
	for _, line := range []string{"service stop wiki", "service logs wiki", "drain device-1", "lock wiki -- true"} {
		two.refuses("runuser -u pi -- edgeraft "+line, "only root")
	}
}

func (s *site) unitAsItIs() {
	m := s.holder("wiki")
	m.soon("cat /var/lib/wiki/log", "prepared wiki token")
	m.says("systemctl reload wiki")
	m.soon("cat /var/lib/wiki/log", "reloaded")
	m.says("cd /var/lib/wiki && touch slow && edgeraft service move wiki && rm slow && cat log", "socket no\nreloaded\nsaved PONG\nresult success")

	m = s.holder("wiki")
	m.says("systemctl stop wiki")
	s.holder("wiki", without(s.machines, m)...)
	m.soon("edgeraft service status wiki", m.name()+": not ready")
	m.says("systemctl start wiki")
}

func (s *site) stopAndStart() {
	home := s.holder("wiki")
	other := without(s.machines, home)[0]
	other.says("edgeraft service restart wiki", "runs on "+home.name())
	s.t.Log(other.says("edgeraft service test wiki", "to device-1", "to device-2", "to device-3", "back on "+home.name()))
	other.says("edgeraft service logs wiki", home.name(), "PONG")
	other.says("edgeraft service stop wiki && edgeraft status", "wiki is stopped.")
	s.onAll("! pgrep --exact 'wiki|redis-server'")
	other.says("edgeraft service start wiki", "runs on")
}

// redefine adds two folders one after the other. The third device follows by itself, and the second waits for root.
func (s *site) redefine() {
	one, two, three := s.machines[0], s.machines[1], s.machines[2]
	one.says("edgeraft service move wiki device-1 && echo A >/srv/a/a && echo B >/srv/b/b")
	one.says("edgeraft service add wiki --files /srv/a && edgeraft service add wiki --files /srv/b", "--files=/srv/a --files=/srv/b")
	one.soon("edgeraft service status wiki", "device-2: not ready: the definition has changed (folders)")
	three.soon("edgeraft service", "/srv/b")
	s.holder("wiki", one, three)
	three.says("edgeraft service move wiki device-3 && echo /srv/a/* /srv/b/* $(cat /srv/a/a /srv/b/b)", "/srv/a/a /srv/b/b A B")
	three.says("edgeraft service add wiki --files=")
	s.on([]*machine{one, two, two}, "edgeraft service add wiki") // two at once wait for each other
}

func (s *site) crashLoop() {
	m := s.holder("wiki")
	other := without(s.machines, m)[0]
	m.says("touch /var/lib/wiki/broken && systemctl kill --signal=KILL --kill-whom=main wiki")
	other.soon("edgeraft service status wiki | grep 'failing on'", "exit code 7: cannot read the pages")
	other.says("edgeraft service move wiki")
	other.soon("edgeraft service status wiki", m.name()+": not ready: it failed here")
	m.says("rm /var/lib/wiki/broken && edgeraft service add wiki", "ready standby")
}

func (s *site) drain() {
	m := s.holder("wiki")
	other := without(s.machines, m)[0]
	other.says("edgeraft drain "+m.name(), "wiki runs on")
	m.powerOff()
	s.powerOn(m)
	m.soon("edgeraft service", "the device is drained")
	m.refuses("edgeraft lock --try job -- true", "drained")
	other.says("edgeraft undrain " + m.name())
}

// loseSupervisor leaves the end of the service to systemd alone: the signal also reaches the guard. A
// slow stop and a cut cable make sure that only a kill ends it before a standby starts.
func (s *site) loseSupervisor() {
	for _, signal := range []string{"STOP", "KILL"} {
		m := s.holder("wiki")
		m.says("touch /var/lib/wiki/slow && pkill -" + signal + " --full 'edgeraft service-(guard|supervise) wiki$'")
		s.net.Unplug(m.i, true)
		s.holder("wiki", without(s.machines, m)...)
		s.net.Unplug(m.i, false)
		m.says("rm /var/lib/wiki/slow")
	}
}

func (s *site) pin() {
	const process = "pgrep --exact redis-server"
	m := s.holder("wiki")
	others := without(s.machines, m)
	other := others[0]
	before := m.says(process)
	other.says("edgeraft service pin wiki")
	other.refuses("edgeraft service move wiki", "is pinned")
	m.soon("ls /etc/edgeraft/services/wiki", "pin.json")
	s.net.Unplug(m.i, true)
	other.soon("edgeraft why; true", "which does not answer") // after more than two TTLs
	s.net.Unplug(m.i, false)
	s.holder("wiki", other, others[1], m)
	other.says("edgeraft service unpin wiki")
	if after := m.says(process); after != before {
		s.t.Errorf("Redis was process %s before the pin, and is %s after it", before, after)
	}

	other.says("edgeraft service pin wiki")
	m.soon("ls /etc/edgeraft/services/wiki", "pin.json")
	s.net.Mute(m.i, true)
	s.cutPower(m)
	s.powerOn(m)
	m.soon("redis-cli -h 10.77.0.70 ping", "PONG")
	s.cutPower(m)
	s.net.Mute(m.i, false)
	s.awaitState(other, "wiki", "is not heard", func(found api.Service) bool { return found.State == api.ServiceUnknown })
	other.refuses("edgeraft service unpin --force wiki", "--yes")
	other.says("edgeraft service unpin --force --yes wiki")
	s.holder("wiki", others...)
	s.powerOn(m)
	s.holder("wiki")
}
