package systemd

import (
	"strings"
	"testing"
)

// partsUnits has the units of TestParts. A program waits for a file in /srv/parts where a real one takes time.
var partsUnits = map[string]string{
	"db":  "ExecStart=/bin/sleep 100001\nRestart=always\n",
	"app": "ExecStart=/bin/sh -c 'echo >>/srv/parts/app-tries; test -e /srv/parts/db-up && exec sleep 100002'\nRestart=always\n",

	"shop":  "ExecStart=/bin/sh -c 'test ! -e /srv/parts/closed && exec sleep 100012'\n",
	"stats": "ExecStart=/bin/sh -c 'test ! -e /srv/parts/broken && exec sleep 100013; echo >>/srv/parts/crashes; exit 1'\n",

	"broker": "ExecStart=/bin/sleep 100003\n",
	"bridge": "ExecStart=/bin/sleep 100004\nRestart=always\n[Unit]\nRequires=broker.service\nAfter=broker.service\n",
	"bound":  "ExecStart=/bin/sleep 100005\n[Unit]\nBindsTo=broker.service\nAfter=broker.service\n",

	// These have the shape of wg-quick@. The stop of solo outlasts the time between SIGTERM and the kill.
	"tun":  "Type=oneshot\nRemainAfterExit=yes\nExecStart=ip link add tun9 type bridge\nExecStop=sh -c 'sleep 0.3; ip link del tun9'\n",
	"solo": "Type=oneshot\nRemainAfterExit=yes\nExecStart=ip link add solo9 type bridge\nExecStop=sh -c '[ ! -e /srv/parts/slow ] || sleep 3; ip link del solo9'\n",
	"hang": "Type=oneshot\nRemainAfterExit=yes\nExecStart=true\nExecStop=sh -c '[ ! -e /srv/parts/slow ] || { touch /srv/parts/hangs; exec sleep 100006; }'\nTimeoutStopSec=1h\n",
	"lazy": "ExecStart=/usr/local/bin/lazy 100007\nKillSignal=CONT\nTimeoutStopSec=1h\n",
	"deaf": "ExecStart=/bin/sleep 100014\nKillSignal=CONT\nTimeoutStopSec=infinity\n",
}

const meterScript = `#!/bin/sh
### BEGIN INIT INFO
# Provides: meter
# Default-Start: 2 3 4 5
### END INIT INFO
case $1 in
start) start-stop-daemon -S -b -x /usr/local/bin/meter -- 100008 ;;
stop) start-stop-daemon -K -o -x /usr/local/bin/meter ;;
esac
`

const partsProject = `x-part: &part
  image: lab/busybox
  init: true
  network_mode: none
  volumes: [/srv/parts:/parts]
services:
  migrate:
    <<: *part
    command: [sh, -c, "echo >>/parts/migrations"]
  db:
    <<: *part
    restart: always
    command: [sleep, "100009"]
    healthcheck: {test: [CMD, test, -e, /parts/healthy], interval: 1s, retries: 1}
  app:
    <<: *part
    restart: always
    depends_on: [db]
    command: [sh, -c, "echo >>/parts/tries; test -e /parts/healthy && exec sleep 100010"]
  web:
    <<: *part
    deploy: {restart_policy: {condition: any}}
    command: [sh, -c, "trap 'exit 0' TERM; sleep 100011 & wait"]
  saver:
    <<: *part
    stop_signal: SIGINT
    command: [sh, -c, "trap 'until [ -e /parts/saved ]; do sleep 0.1; done; exit 0' INT; sleep 100015 & wait"]
`

// TestParts disturbs single units and containers, which must not disturb the rest of their service.
func TestParts(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	for _, m := range s.Machines {
		for name, text := range partsUnits {
			m.Write("/etc/systemd/system/"+name+".service", "[Service]\n"+text)
		}
		m.Write("/etc/init.d/meter", meterScript)
		m.Write("/srv/parts/compose.yaml", partsProject)
	}
	s.OnAll("chmod +x /etc/init.d/meter && cp /bin/sleep /usr/local/bin/meter && cp /bin/sleep /usr/local/bin/lazy && systemctl daemon-reload")
	s.step("histories of the simulator", s.fixedHistories)
	s.step("a unit that waits by ending", s.waitingUnit)
	s.step("a crash loop of one unit, and then of all", s.enduredLoop)
	s.step("containers", s.containersAlone)
	s.step("a container that cannot start", s.enduredStart)
	s.step("a unit that needs another service", s.dependentUnits)
	s.step("a daemon of an init script", s.deadDaemon)
	s.step("units without a process", s.stopCommands)
	s.step("a unit that refuses to stop", s.refusedStop)
}

// addMeanwhile runs `service add`, which must succeed although the service comes up only through meanwhile.
func (m *Machine) addMeanwhile(options string, meanwhile func()) {
	m.T.Helper()
	added := make(chan error, 1)
	go func() {
		_, err := m.Shell("edgeraft service add " + options)
		added <- err
	}()
	meanwhile()
	if err := <-added; err != nil {
		m.T.Fatal(err)
	}
}

// keeps fails the test if a command line prints something else after disturb than before.
func (m *Machine) keeps(line string, disturb func()) {
	m.T.Helper()
	before := m.Says(line)
	disturb()
	if after := m.Says(line); after != before {
		m.T.Errorf("%s printed %q, and then %q", line, before, after)
	}
}

// comesBack sends a signal to the process with this command line, and waits for its successor.
func (m *Machine) comesBack(process, signal string) {
	m.T.Helper()
	find := "pgrep --full --exact '" + process + "'"
	m.Soon(find, "")
	pid := m.Says(find)
	m.Says("kill -" + signal + " " + pid)
	m.Soon(find+" | grep -vx "+pid, "")
}

func (s *Site) waitingUnit() {
	m := s.Machines[0]
	m.addMeanwhile("pair --unit db --unit app", func() {
		m.Soon("test -s /srv/parts/app-tries", "")
		m.keeps("systemctl show -p MainPID db", func() {
			m.Soon("test $(wc -l </srv/parts/app-tries) -gt 5", "")
			m.Says("touch /srv/parts/db-up")
			m.Soon("pgrep --full --exact 'sleep 100002'", "")
			s.Holder("pair", m)
			m.comesBack("sleep 100002", "TERM")
		})
	})
	m.Says("edgeraft service logs pair", "app.service ended: signal 15 (terminated)")
	m.Says("edgeraft service remove pair")
}

func (s *Site) enduredLoop() {
	one, two := s.Machines[0], s.Machines[1]
	const shop = "pgrep --full --exact 'sleep 100012'"
	one.Says("edgeraft service add store --unit shop --unit stats")
	two.Says("edgeraft service add store")
	s.Holder("store", one, two)
	one.keeps(shop, func() {
		one.Says("touch /srv/parts/broken && systemctl kill stats")
		one.Soon("test $(wc -l </srv/parts/crashes) -gt 7", "") // seven ends at most make a crash loop
	})
	one.Says("edgeraft service status store", "failing on device-1", "device-2: ready")
	one.Says("touch /srv/parts/closed && systemctl kill shop")
	s.Holder("store", two)
	one.Says("edgeraft service remove store")
	two.Says("edgeraft service remove store")
}

func (s *Site) containersAlone() {
	m := s.Machines[0]
	const db = "docker inspect -f '{{.State.Status}} {{.State.StartedAt}}' parts-db-1"
	m.addMeanwhile("parts --compose /srv/parts --accept /srv/parts", func() {
		m.Soon("docker inspect -f '{{.State.Health.Status}}' parts-db-1", "unhealthy")
		m.keeps(db, func() {
			m.Soon("test $(wc -l </srv/parts/tries) -gt 2", "")
			m.Says("touch /srv/parts/healthy")
			m.Soon("pgrep --full --exact 'sleep 100010'", "")
			s.Holder("parts", m)
		})
	})
	m.keeps(db+"; wc -l /srv/parts/migrations", func() {
		m.Says("docker stop parts-app-1")
		m.Soon("edgeraft service status parts", "the container app was stopped")
		// A restart of app would be due before that of web.
		m.comesBack("sh -c trap.*sleep 100011.*", "TERM")
		m.Says("docker inspect -f '{{.State.Status}}' parts-app-1", "exited")
		m.Says("docker start parts-app-1")
		s.Holder("parts", m)
	})
	m.Says("systemd-run docker stop -t 600 parts-saver-1")
	m.Soon("edgeraft service status parts", "the container saver is stopping") // so no health check runs
	m.Says("touch /srv/parts/saved")
	m.Soon("edgeraft service status parts", "the container saver was stopped")
	m.Says("edgeraft service remove parts")
}

func (s *Site) enduredStart() {
	m := s.Machines[0]
	m.Write("/srv/kiosk/compose.yaml", "services:\n  web"+loneContainer+
		"  side: {image: lab/busybox, command: /side/run, depends_on: [web], volumes: [./side:/side], stop_signal: SIGKILL, network_mode: none}\n")
	m.Write("/srv/kiosk/side/run", "#!/bin/sh\nexec sleep 100014\n")
	m.Says("chmod +x /srv/kiosk/side/run && edgeraft service add kiosk --compose /srv/kiosk --accept /srv/kiosk/side")
	m.Says("chmod -x /srv/kiosk/side/run && systemctl restart edgeraft-service@kiosk")
	const tries = "journalctl --unit edgeraft-service@kiosk | grep 'the other parts keep running'"
	m.Soon(tries, "in 1s")
	m.keeps("docker inspect -f '{{.State.Status}} {{.State.StartedAt}}' kiosk-web-1", func() {
		m.Soon(tries, "in 2s")
		m.Says("edgeraft service status kiosk", "failing on device-1", "permission denied")
		m.Says("chmod +x /srv/kiosk/side/run")
		s.Holder("kiosk", m)
	})
	m.Says("edgeraft service remove kiosk")
}

func (s *Site) dependentUnits() {
	m := s.Machines[0]
	const dependents = "pgrep --full --exact '/bin/sleep 10000[45]'"
	back := func(disturb string) {
		s.T.Helper()
		old := strings.Fields(m.Says(dependents))
		m.Says(disturb)
		m.Soon(dependents+" | grep -cvx -e "+strings.Join(old, " -e "), "2")
		s.Holder("bridge", m)
		s.Holder("bound", m)
	}
	m.Says("for name in broker bridge bound; do edgeraft service add $name --on-stop move || exit; done")
	back("systemctl kill --signal=KILL broker")
	back("edgeraft service restart broker")
	m.Says("systemctl stop bridge")
	m.Soon("systemctl is-active edgeraft-service@bridge; true", "inactive")
	m.Says("for name in bound bridge broker; do edgeraft service remove $name || exit; done")
}

func (s *Site) deadDaemon() {
	m := s.Machines[0]
	m.Says("edgeraft service add meter", "runs here")
	m.comesBack("/usr/local/bin/meter 100008", "KILL")
	m.Says("edgeraft service logs meter", "meter.service has no process any more")
	m.Says("edgeraft service remove meter")
}

func (s *Site) stopCommands() {
	one, two := s.Machines[0], s.Machines[1]
	defer s.ForbidOverlaps("lazy")()
	one.Says("edgeraft service add tunnel --unit tun --unit lazy && edgeraft service add solo && edgeraft service add hang")
	two.Says("edgeraft service add --all")
	s.Holder("tunnel", one, two)
	s.Holder("solo", one, two)
	one.Says("ip link show tun9 && ip link show solo9 && touch /srv/parts/slow")

	s.Net.Unplug(one.Number, true)
	s.Holder("tunnel", two)
	s.Holder("solo", two)
	one.Soon("! ip link | grep -e tun9 -e solo9", "")
	one.Soon("test -e /srv/parts/hangs && ! pgrep --full --exact 'sleep 100006'", "")
	s.Net.Unplug(one.Number, false)
	s.Holder("tunnel", one, two)

	// Only the supervisor's ExecStopPost= is left to run them.
	two.Says("ip link show tun9 && pkill -STOP --full 'edgeraft service-(guard|supervise) tunnel$'")
	s.Net.Unplug(two.Number, true)
	s.Holder("tunnel", one)
	two.Soon("! ip link show tun9", "")
}

func (s *Site) refusedStop() {
	m := s.Machines[0]
	m.Says("edgeraft service add deaf && systemd-run --unit stopper edgeraft service stop deaf")
	m.Soon("journalctl --unit stopper", "`sudo systemctl kill deaf.service`")
	m.Says("edgeraft status || true", "deaf.service has not stopped")
	m.Says("systemctl kill deaf.service")
	m.Soon("edgeraft status || true", "deaf is stopped")
}
