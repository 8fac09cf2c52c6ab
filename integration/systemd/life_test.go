package systemd

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// homeProject has stand-ins for the programs of a smart home. Each notes its starts in /var/log/home, which stays on
// its device, and two of them also note each second of work. zigbee2mqtt needs its stick and the coordinator.
const homeProject = `x-part: &part
  image: lab/busybox
  restart: unless-stopped
  network_mode: host
services:
  homeassistant:
    <<: *part
    volumes: [./config:/config, /var/log/home:/var/log/home]
    command:
      - sh
      - -c
      - |
        trap 'exit 0' TERM
        echo >>/var/log/home/homeassistant.starts
        cp /config/configuration.yaml /dev/shm/loaded
        while sleep 1; do echo >>/var/log/home/homeassistant.beats; done
  mosquitto:
    <<: *part
    volumes: [/var/log/home:/var/log/home]
    command: [sh, -c, "trap 'exit 0' TERM; echo >>/var/log/home/mosquitto.starts; sleep 100000 & wait"]
  zigbee2mqtt:
    <<: *part
    devices: ["` + stick + `:/dev/ttyACM0"]
    volumes: [./zigbee:/data, /var/log/home:/var/log/home]
    command:
      - sh
      - -c
      - |
        trap 'exit 0' TERM
        printf zigbee2mqtt >/proc/self/comm
        echo >>/var/log/home/zigbee2mqtt.starts
        while wget -q -O /dev/null http://` + coordinator + `/; do echo >>/var/log/home/zigbee2mqtt.beats; sleep 1; done
        exit 1
`

const (
	inHome      = "cd /srv/home && "
	coordinator = "10.77.0.4:6638"

	// A rule of systemd-tmpfiles stands in for udev, which makes the link to the stick at each boot.
	stick     = "/dev/serial/by-id/usb-zigbee"
	plugStick = "echo 'L " + stick + " - - - - /dev/null' >/etc/tmpfiles.d/stick.conf && systemd-tmpfiles --create stick.conf"
	pullStick = "rm /etc/tmpfiles.d/stick.conf " + stick

	// workingParts prints something else once a container other than zigbee2mqtt has stopped or restarted.
	workingParts = "docker inspect -f '{{.State.Status}} {{.State.StartedAt}}' home-homeassistant-1 home-mosquitto-1"
	runningParts = "echo \"<$(docker ps --filter name=home- --format '{{.Names}}' | cut -d- -f2 | sort | xargs)>\""
)

// home is a site whose first device runs the homeProject. Each test expects what one plain device would do.
type home struct {
	*Site
	holder         *Machine
	standbys       []*Machine
	coordinatorOff atomic.Bool
}

func newHome(t *testing.T) *home {
	s := NewSite(t, Newest)
	h := &home{Site: s, holder: s.Machines[0], standbys: s.Machines[1:]}
	h.serveCoordinator()
	for _, m := range s.Machines {
		m.Write("/srv/home/compose.yaml", homeProject)
	}
	s.OnAll("mkdir /var/log/home && " + plugStick)
	h.holder.Says(inHome + "mkdir config zigbee && echo first >config/configuration.yaml && echo ann >config/logins && echo lamp >zigbee/devices")
	h.holder.Says(inHome+"docker compose up -d && edgeraft service add home --compose . --data auto", "runs here")
	s.On(h.standbys, "edgeraft service add home")
	h.awaitAtHome("home")
	return h
}

func (h *home) serveCoordinator() {
	server := &http.Server{ReadHeaderTimeout: commandTime, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if h.coordinatorOff.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	listener := h.Net.Listen(clientDevice, coordinator)
	go func() { _ = server.Serve(listener) }()
	h.T.Cleanup(func() { _ = server.Close() })
}

// awaitAtHome waits until a service runs on the first device, and the others are ready.
func (h *home) awaitAtHome(name string) {
	h.T.Helper()
	h.AwaitState(h.holder, name, "runs on "+h.holder.Name(), func(found api.Service) bool { return SteadyHolder(found, h.Machines) == h.holder })
}

func (h *home) awaitFailing() {
	h.T.Helper()
	h.AwaitState(h.holder, "home", "is failing on "+h.holder.Name(), func(found api.Service) bool {
		return found.State == api.ServiceFailing && found.DeviceName == h.holder.Name()
	})
}

// noted counts the lines of a file in /var/log/home.
func (m *Machine) noted(file string) int { return strings.Count(m.peek("/var/log/home/"+file), "\n") }

// awaitNotes waits until a file in /var/log/home has so many further lines.
func (m *Machine) awaitNotes(file string, further int) {
	m.T.Helper()
	want := m.noted(file) + further
	lab.Eventually(m.T, fmt.Sprintf("%s on %s has %d lines", file, m, want), SiteTime, func() error {
		if got := m.noted(file); got < want {
			return fmt.Errorf("it has %d", got)
		}
		return nil
	})
}

// startsNowhere fails the test if a program of the project starts on one of these machines during do.
func (h *home) startsNowhere(machines []*Machine, do func()) {
	h.T.Helper()
	const starts = "hostname; wc -l /var/log/home/*.starts; true"
	before := h.On(machines, starts)
	do()
	if after := h.On(machines, starts); !slices.Equal(after, before) {
		h.T.Errorf("the starts were %q, and are now %q", before, after)
	}
}

// awaitAdvice waits until a finding about a service has this command as its next step.
func (m *Machine) awaitAdvice(name, command string) {
	m.T.Helper()
	lab.Eventually(m.T, fmt.Sprintf("a finding about %s advises %q", name, command), SiteTime, func() error {
		status, err := m.Status()
		advises := func(f api.Finding) bool { return slices.Contains(f.Hits(), name) && strings.Contains(f.Next, command) }
		if err == nil && !slices.ContainsFunc(status.Findings, advises) {
			err = fmt.Errorf("%+v", status.Findings)
		}
		return Paced(err)
	})
}

// One container of a project fails, and the others keep their processes. A service with a check moves instead.
func TestWorkingPartsKeepRunning(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	h.startsNowhere(h.standbys, func() {
		h.step("add", h.addTill)
		h.step("the coordinator is off", h.coordinatorIsOff)
		// The check gets two minutes after each start, which pass during the next step.
		h.holder.Says("touch /srv/parts/broken && systemctl kill stats")
		h.step("the stick is pulled", h.stickIsPulled)
		h.step("a check fails beside a unit that works", func() { h.Holder("till", h.standbys...) })
		h.step("a boot without the stick", h.bootWithoutStick)
	})
}

// addTill adds a service of two units, whose check says that stats is the one that matters.
func (h *home) addTill() {
	for _, m := range h.Machines {
		m.writeUnits(map[string]string{"shop.service": "[Service]\n" + partsUnits["shop"], "stats.service": "[Service]\n" + partsUnits["stats"]})
	}
	h.holder.Says(`mkdir /srv/parts && edgeraft service add till --unit shop --unit stats --check 'pgrep --full --exact "sleep 100013"'`)
	h.On(h.standbys, "edgeraft service add till")
	h.awaitAtHome("till")
}

// Both standbys are ready, so the service could move.
func (h *home) coordinatorIsOff() {
	h.holder.awaitNotes("zigbee2mqtt.beats", 12) // a part that has never run for 10 s may end without counting
	h.holder.keeps(workingParts, func() {
		h.coordinatorOff.Store(true)
		h.holder.awaitNotes("zigbee2mqtt.starts", 8) // seven ends at most make a crash loop
		h.awaitFailing()
		h.holder.Soon("edgeraft status; true", "edgeraft service move home")
		h.coordinatorOff.Store(false)
		h.holder.awaitNotes("zigbee2mqtt.beats", 1)
		h.awaitAtHome("home")
	})
}

func (h *home) stickIsPulled() {
	h.On(h.standbys, pullStick)
	h.awaitStandbysWithoutStick()
	h.holder.keeps(workingParts, func() {
		h.holder.Says(pullStick + " && kill -KILL $(docker inspect -f '{{.State.Pid}}' home-zigbee2mqtt-1)")
		h.runsWithoutStick()
	})
}

func (h *home) bootWithoutStick() {
	h.holder.Says(pullStick)
	h.holder.powerOff()
	h.PowerOn(h.holder)
	h.holder.Soon(runningParts, "<homeassistant mosquitto>")
	h.holder.keeps(workingParts, h.runsWithoutStick)
}

// runsWithoutStick ends when the stick is back, and zigbee2mqtt works again.
func (h *home) runsWithoutStick() {
	h.awaitFailing()
	h.holder.awaitNotes("homeassistant.beats", 22) // the supervisor looks for devices every 10 s
	h.holder.Says(runningParts, "<homeassistant mosquitto>")
	h.holder.Soon("edgeraft service status home | grep 'failing on'", stick)
	h.awaitStandbysWithoutStick()
	h.holder.Says(plugStick)
	h.holder.awaitNotes("zigbee2mqtt.beats", 1)
	h.Holder("home", h.holder)
}

func (h *home) awaitStandbysWithoutStick() {
	h.T.Helper()
	for _, m := range h.standbys {
		h.holder.Soon("edgeraft service status home; true", m.Name()+": not ready: "+stick+" is missing")
	}
}

// The owner reboots the first device, and goes on working there.
func TestServicesComeHome(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	defer h.ForbidOverlaps("zigbee2mqtt")()
	h.step("add", h.addOtherServices)
	h.step("a power cut of another device", h.cutOffRadio)
	h.step("a reboot after a change in /etc", h.rebootAfterChange)
	h.step("an edit on the usual device", h.editAtHome)
	h.step("the nightly backup", h.nightlyBackup)
	h.step("a reboot during a restore", h.rebootDuringRestore)

	// The third device has been ready for longer than two returns to the first one took.
	if holder := h.Holder("radio", h.standbys...); holder != h.standbys[0] {
		t.Errorf("%s has taken a service back after its power cut", holder)
	}
}

const (
	redisLimit = "redis-cli config get maxmemory"
	newLimit   = "77000000"

	inAlbum      = "cd /srv/album && "
	albumProject = `services:
  app:
    image: lab/busybox
    restart: unless-stopped
    network_mode: none
    volumes: [./data:/data, /var/log/home:/var/log/home]
    command: [sh, -c, "trap 'exit 0' TERM; echo >>/var/log/home/album.starts; sleep 100000 & wait"]
`
)

func (h *home) addOtherServices() {
	for _, m := range h.Machines {
		m.Write("/srv/album/compose.yaml", albumProject)
	}
	h.holder.Says(inAlbum+"mkdir data && echo first >data/photo && edgeraft service add album --compose . --data data", "runs here")
	h.holder.Says("edgeraft service add redis-server --data /var/lib/redis", "runs here")
	h.On(h.standbys, "edgeraft service add --all")
	h.awaitAtHome("album")
	h.awaitAtHome("redis-server")
}

// cutOffRadio lets a service fail over from the third device to the second. The first device does not have it.
func (h *home) cutOffRadio() {
	two := h.standbys[0]
	three := h.standbys[1]
	for _, m := range []*Machine{three, two} {
		m.Write("/etc/systemd/system/radio.service", "[Service]\nExecStart=/bin/sleep infinity\n")
		m.Says("edgeraft service add radio")
	}
	h.Holder("radio", two, three)
	h.CutPower(three)
	h.Holder("radio", two)
	h.PowerOn(three)
	h.Holder("radio", two, three)
	for _, name := range []string{"home", "album", "redis-server"} {
		h.awaitAtHome(name)
	}
}

func (h *home) rebootAfterChange() {
	m := h.holder
	m.Says("echo 'maxmemory " + newLimit + "' >>/etc/redis/redis.conf && systemctl restart redis-server")
	for _, standby := range h.standbys {
		m.Soon("edgeraft service status redis-server | grep "+standby.Name(), "but goes last")
	}
	m.Says(inHome + "docker compose stop mosquitto")
	m.Soon("edgeraft service status home; true", "the container mosquitto was stopped")
	brokerStarts := m.noted("mosquitto.starts")

	m.powerOff()
	h.Holder("home", h.standbys...).Says(inHome + "echo away >config/history")
	h.Holder("redis-server", h.standbys...).Soon("redis-cli set door away && ! "+redisLimit+" | grep "+newLimit, "OK")
	h.PowerOn(m)
	m.awaitAdvice("redis-server", "service move redis-server "+m.Name())

	h.awaitAtHome("redis-server")
	m.Soon(redisLimit+" && redis-cli get door", newLimit+"\naway")
	// The older file of a device that has only stood in is no change to bring back.
	m.Soon("edgeraft service status redis-server | grep -c 'but goes last'", "2")
	m.Says("! edgeraft status --json | grep 'service move redis-server device-[23]'")
	h.awaitAtHome("album")
	m.Soon(runningParts, "<homeassistant zigbee2mqtt>")
	m.Soon("edgeraft service status home; true", "the container mosquitto")
	m.Says(inHome+"cat config/history", "away")
	if m.noted("mosquitto.starts") != brokerStarts {
		h.T.Error("the container that the owner had stopped has started")
	}
	m.Says(inHome + "docker compose start mosquitto")
	h.awaitAtHome("home")
}

// awaitExport waits until a file of a project has this text in the data that the cluster holds current.
func (h *home) awaitExport(name, file, text string) {
	h.T.Helper()
	h.standbys[0].Soon(fmt.Sprintf("edgeraft data export %s - | tar -xO srv/%[1]s/%s", name, file), text)
}

func (h *home) editAtHome() {
	h.holder.Says(inHome + "echo edited >config/configuration.yaml && docker compose restart homeassistant")
	h.holder.Soon("docker exec home-homeassistant-1 cat /dev/shm/loaded", "edited")
	h.awaitExport("home", "config/configuration.yaml", "edited")
	h.awaitAtHome("home")
}

func (h *home) nightlyBackup() {
	h.startsNowhere(h.standbys, func() {
		h.holder.Says(inHome + "docker compose down && tar czf /root/backup.tgz config zigbee && docker compose up -d")
		h.holder.awaitNotes("zigbee2mqtt.beats", 1)
		h.awaitAtHome("home")
	})
	h.holder.Says("tar xzOf /root/backup.tgz config/configuration.yaml config/history", "edited", "away")
	h.expectNothingToRestore("home")
}

func (h *home) expectNothingToRestore(name string) {
	h.T.Helper()
	h.holder.Says("edgeraft data list " + name + " >/run/states && ! grep KEPT /run/states")
	h.holder.Says("! edgeraft status --json | grep 'data restore'")
}

// One project is down and the other one is stopped. Redis leaves and returns meanwhile, which shows that the standbys
// have had their chance.
func (h *home) rebootDuringRestore() {
	m := h.holder
	m.Says(inHome + "docker compose down && rm config/* && echo restored >config/configuration.yaml")
	m.Says(inAlbum + "docker compose stop && echo restored >data/photo")
	m.Soon("edgeraft service status home; true", "waits for `docker compose up -d`")
	m.Soon("edgeraft service status album; true", "waits for `docker")
	h.startsNowhere(h.Machines, func() {
		m.powerOff()
		h.Holder("redis-server", h.standbys...)
		h.PowerOn(m)
		h.awaitAtHome("redis-server")
	})

	h.startsNowhere(h.standbys, func() {
		m.Says(inHome + `test "$(ls config)" = configuration.yaml && tar xzf /root/backup.tgz config/logins && docker compose up -d`)
		m.Says(inAlbum + "docker compose up -d")
		h.awaitAtHome("home")
		h.awaitAtHome("album")
	})
	m.Soon("docker exec home-homeassistant-1 cat /dev/shm/loaded /config/logins", "restored\nann")
	m.Says("docker exec album-app-1 cat /data/photo", "restored")
	h.awaitExport("home", "config/configuration.yaml", "restored")
	h.awaitExport("home", "config/logins", "ann")
	h.awaitExport("album", "data/photo", "restored")
	h.expectNothingToRestore("home")
	h.expectNothingToRestore("album")
}
