package services

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
)

const (
	// hass must not try to download packages.
	hass = programs + "/homeassistant/bin/hass --skip-pip"
	// homeAddress is the virtual IP of the recipes.
	homeAddress = "10.77.0.16"
	// busySensors is the number of states that the recorder gets each second.
	busySensors = 50
	clockSensor = "sensor.clock_0"
)

// Home Assistant asks for a restart with the exit code 100.
const homeUnit = `[Unit]
After=network-online.target
[Service]
User=homeassistant
WorkingDirectory=/home/homeassistant/.homeassistant
ExecStart=` + hass + ` -c /home/homeassistant/.homeassistant
RestartForceExitStatus=100
[Install]
WantedBy=multi-user.target
`

const homeProject = `services:
  homeassistant:
    container_name: homeassistant
    image: lab/homeassistant
    network_mode: host
    restart: unless-stopped
    stop_grace_period: 60s
    volumes: [./config:/config, /etc/localtime:/etc/localtime:ro, /run/dbus:/run/dbus:ro]
`

// homeImage makes an image of the package and the device's C library. As in the official image, /init
// restarts Home Assistant at its wish.
const homeImage = `cd / && cat >init <<'END' &&
trap 'kill $!; wait; exit' TERM
while :; do
	` + hass + ` -c /config &
	wait $!
	code=$?
	[ $code = 100 ] || exit $code
done
END
tar c init lib lib64 usr/bin/dash $(dpkg -L libc6 | grep '^/usr.*[.]so') ` + programs + `/homeassistant |
	docker import --change 'WORKDIR /config' --change 'ENTRYPOINT ["/usr/bin/dash", "/init"]' - lab/homeassistant`

// homeConfig leaves out default_config, which searches the network and calls the cloud.
const homeConfig = "history:\nlogbook:\nsun:\nautomation: !include automations.yaml\n"

// tickAutomation drives the sensors of clockConfig.
const tickAutomation = `{"alias": "Tick", "triggers": [{"trigger": "time_pattern", "seconds": "*"}], "actions": [{"event": "tick"}]}`

// clockConfig has sensors whose state is the Unix time of the last tick.
func clockConfig() string {
	var text strings.Builder
	text.WriteString("template:\n- triggers: [{trigger: event, event_type: tick}]\n  sensor:\n")
	for i := range busySensors {
		fmt.Fprintf(&text, "  - {name: clock %d, state: '{{ now().timestamp() | int }}'}\n", i)
	}
	return text.String()
}

// homeSetup is a way to run Home Assistant. All but the first three fields are shell commands.
type homeSetup struct {
	recipe, service, folder string
	install, start, restart string
}

var (
	homeAsUnit = homeSetup{
		recipe: systemd.RecipeHomeUnit, service: "homeassistant", folder: "/home/homeassistant/.homeassistant",
		install: "useradd -rm homeassistant && echo '" + homeUnit + "' >/etc/systemd/system/homeassistant.service",
		start:   "chown -R homeassistant: /home/homeassistant && systemctl enable --now homeassistant",
		restart: "systemctl restart homeassistant",
	}
	homeAsProject = homeSetup{
		recipe: systemd.RecipeHomeProject, service: "ha", folder: "/srv/ha/config",
		install: "mkdir /srv/ha && echo '" + homeProject + "' >/srv/ha/compose.yaml",
		start:   "cd /srv/ha && docker compose up -d",
		restart: "docker restart homeassistant",
	}
)

// startHome installs Home Assistant on all devices, and starts it on the first one without edgeraft.
func (s *programSite) startHome(setup homeSetup, config string) *homeClient {
	first := s.Machines[0]
	s.OnAll(setup.install)
	if setup == homeAsProject {
		s.shareHomeImage()
	}
	first.Write(setup.folder+"/configuration.yaml", homeConfig+config)
	first.Write(setup.folder+"/automations.yaml", "[]\n")
	first.Says(setup.start + " && sync")
	home := &homeClient{Site: s.Site, host: s.Net.Addr(first.Number)}
	home.createOwner()
	// Home Assistant saves a session a second later, so an earlier restart may lose it.
	first.Soon("grep --quiet "+home.refresh+" "+setup.folder+"/.storage/auth", "")
	return home
}

// shareHomeImage gives all devices the same image, as a registry would.
func (s *programSite) shareHomeImage() {
	first, others := s.Machines[0], s.Machines[1:]
	// Docker compresses the image, which may take longer than siteTime.
	if out, err := first.Inside(s.T.Context(), "sh", "-c", homeImage).CombinedOutput(); err != nil {
		s.T.Fatalf("make the image: %v: %s", err, out)
	}
	first.Says("docker save --output /var/lib/docker/image.tar lab/homeassistant")
	for _, m := range others {
		if err := os.Link(first.Dir+"/docker/image.tar", m.Dir+"/docker/image.tar"); err != nil {
			s.T.Fatal(err)
		}
	}
	s.On(others, "docker load --input /var/lib/docker/image.tar && sync")
}

// ticks returns the recorded states of the clock, up to a Unix time.
func (c *homeClient) ticks(until int64) (ticks []int64) {
	for _, s := range c.history(clockSensor) {
		tick, err := strconv.ParseInt(s.State, 10, 64)
		restored := len(ticks) > 0 && tick <= ticks[len(ticks)-1] // each start repeats the state of the last orderly stop
		if err == nil && tick <= until && !restored {
			ticks = append(ticks, tick)
		}
	}
	return ticks
}

// awaitTick waits until the automation has run at a Unix time or later, and returns that tick.
func (c *homeClient) awaitTick(from int64) (tick int64) {
	c.T.Helper()
	lab.Eventually(c.T, "the automation runs", systemd.SiteTime, func() (err error) {
		if tick, err = strconv.ParseInt(c.state(clockSensor).State, 10, 64); err == nil && tick < from {
			err = fmt.Errorf("its last tick is %d s too old", from-tick)
		}
		return systemd.Paced(err)
	})
	return tick
}

// BenchmarkHomeAssistant takes a Home Assistant with a busy recorder through power cuts, moves and a shutdown.
func BenchmarkHomeAssistant(b *testing.B) {
	b.Run("unit", func(b *testing.B) { benchmarkHome(b, homeAsUnit) })
	b.Run("compose", func(b *testing.B) { benchmarkHome(b, homeAsProject) })
}

func benchmarkHome(b *testing.B, setup homeSetup) {
	var watch stopwatch
	defer watch.print()
	s := newProgramSite(b)
	first := s.Machines[0]
	home := s.startHome(setup, clockConfig())
	home.awaitStates(map[string]string{clockSensor: "unknown"})
	watch.measure("restart without edgeraft: to a served page", func() {
		first.Says(setup.restart)
		home.awaitPage()
	})
	home.awaitStates(map[string]string{clockSensor: "unknown"})
	home.call("/api/config/automation/config/tick", tickAutomation, nil)
	plainReboot := func() {
		s.ShutDown(first)
		s.PowerOn(first)
	}
	home.logIn()
	home.survive(mishap{name: "reboot without edgeraft", planned: true, strike: plainReboot}, home.awaitTick(time.Now().Unix()+10), &watch)

	s.TypeRecipe(setup.recipe)
	defer s.ForbidOverlaps("hass")()
	home.host = homeAddress
	for round := range *faultCount {
		for _, m := range s.tour(setup.service) {
			s.Holder(setup.service)
			home.logIn()
			// Each round strikes at another second between two commits of the recorder.
			home.survive(m, home.awaitTick(time.Now().Unix()+10+int64(round%5)), &watch)
			m.repair()
		}
	}

	home.restartFromPage(setup.service)
	b.Log(first.Says("edgeraft service test "+setup.service, "ran on each standby"))
	home.awaitTick(time.Now().Unix())
	s.Holder(setup.service).Says("cd " + setup.folder + ` && ! find . | grep corrupt && test "$(sqlite3 -readonly home-assistant_v2.db 'pragma integrity_check')" = ok`)
	s.awaitFine()
	b.Log(first.Says("edgeraft status && edgeraft data list " + setup.service))

	holder := s.Holder(setup.service)
	home.logIn()
	home.survive(mishap{name: "shutdown", planned: true, strike: func() { s.ShutDown(holder) }}, home.awaitTick(time.Now().Unix()+10), &watch)
}

// survive checks that the session, the automation and the history outlast a mishap right after a tick.
func (c *homeClient) survive(m mishap, tick int64, watch *stopwatch) {
	committed := c.ticks(tick)
	watch.measure(m.name+": to a served page", func() {
		m.strike()
		c.awaitPage()
	})
	c.resume()
	c.awaitTick(time.Now().Unix())
	kept := c.ticks(tick)
	common := min(len(kept), len(committed))
	if common == 0 || !slices.Equal(kept[:common], committed[:common]) {
		c.T.Fatalf("%s: the history was %v, and is %v", m.name, committed, kept)
	}
	lost := time.Duration(tick-slices.Max(kept)) * time.Second
	if m.planned && lost > 0 {
		c.T.Errorf("%s: %v of the history are lost", m.name, lost)
	}
	watch.add(m.name+": history lost", lost)
	watch.add(m.name+": of that, committed by the recorder", time.Duration(len(committed)-common)*time.Second)
}

// restartFromPage checks that the button "Restart" counts as no crash loop, however often a person presses it.
func (c *homeClient) restartFromPage(name string) {
	holder := c.Holder(name)
	for range 5 {
		c.awaitTick(time.Now().Unix() + 12)
		pid := holder.Says("pgrep --oldest --exact hass")
		_ = c.try("/api/services/homeassistant/restart", "{}", nil) // it may end before it answers
		holder.Soon("! kill -0 "+pid, "")
	}
	c.awaitTick(time.Now().Unix())
	holder.Says("! journalctl --unit edgeraft-service@" + name + " | grep 'exit code 100' | grep -v '; it starts again$'")
}
