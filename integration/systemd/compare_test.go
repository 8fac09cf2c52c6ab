package systemd

import (
	"testing"
)

// notesFile depends on who starts it, and how.
const notesFile = `x-part: &part
  image: lab/busybox
  command: sleep 100000
  stop_signal: SIGKILL
  network_mode: none
services:
  app:
    <<: *part
    volumes: ["~/notes-data:/notes", "$PWD/site:/site", "${PHOTOS}:/photos", "./app.conf:/etc/app.conf:ro", "store:/store"]
    environment: {PRICE: "5$$", MODE: "${MODE:-calm}"}
    secrets: [word]
  tool: {<<: *part, profiles: [tools], hostname: "${HOST:-tool}"}
  unused: {<<: *part, profiles: [never]}
volumes: {store: }
secrets: {word: {environment: WORD}}
`

const loneContainer = ": {image: lab/busybox, command: sleep 100000, stop_signal: SIGKILL, network_mode: none}\n"

func TestProjectsAreAdopted(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	s.OnAll("useradd -m -G docker pi && echo 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/pi")
	s.step("two files in one folder", s.twoFiles)
	s.step("a project as its owner started it", s.adoptNotes)
	s.step("standbys of that project", s.standbysOfNotes)
	s.step("a change that fails", s.undoNotes)
	s.step("a container in the network of another", s.sharedNetwork)
	s.step("files in stopped containers", s.stoppedContainers)
}

func (s *Site) stoppedContainers() {
	pair := s.Machines[1:]
	for _, m := range pair {
		m.Write("/srv/album/compose.yaml", "services:\n  app"+loneContainer)
	}
	s.On(pair, `cd /srv/album && docker compose up -d &&
		docker compose exec -T app sh -c 'mkdir /app /pics; : >/app/empty; ln -s /www /app/link; echo 1 >"/pics/a & b"' && docker compose stop`)
	const add = "edgeraft service add album --compose /srv/album"
	pair[0].refuses(add, "such as /pics/a & b in the container app. Copy")
	pair[0].Says("docker start album-app-1 && docker exec album-app-1 rm -r /pics && docker stop album-app-1 && "+add, "runs here")
	pair[1].refuses("edgeraft service add album", "docker compose down")
	pair[1].Says(`docker cp "album-app-1:/pics/a & b" /root/kept && cd /srv/album && docker compose down && edgeraft service add album`, "ready standby")
}

func (s *Site) sharedNetwork() {
	m := s.Machines[2]
	m.Write("/srv/vpn/compose.yaml", `services:
  vpn: {image: lab/busybox, command: sleep 100000, stop_signal: SIGKILL, ports: ["8081:80"]}
  web: {image: lab/busybox, command: httpd -f -h /www, stop_signal: SIGKILL, network_mode: "service:vpn"}
`)
	m.Write("/srv/jail/compose.yaml", "services:\n  app: {image: lab/busybox, cgroup_parent: jail.slice, volumes: ['.:/config']}\n")
	const plan = "edgeraft service add jail --compose /srv/jail --data auto --dry-run"
	m.refuses(plan, "--accept jail.slice")
	m.Says(plan+" --accept jail.slice", "--exclude=/compose.yaml", "--exclude=/.env")
	m.refuses("cd /srv/vpn && docker compose up -d vpn && edgeraft service add vpn --compose .", "would start web")
	m.Says("cd /srv/vpn && docker compose up -d && edgeraft service add vpn --compose .")
	m.Says("kill -KILL $(docker inspect -f '{{.State.Pid}}' vpn-vpn-1)")
	m.Soon("journalctl --unit edgeraft-service@vpn", "it starts again")
	m.Soon("curl -fsS http://localhost:8081/", "hello")
}

func (s *Site) twoFiles() {
	m := s.Machines[0]
	m.Write("/srv/docker/dns.yml", "services:\n  dns"+loneContainer)
	m.Write("/srv/docker/wiki.yml", "services:\n  wiki"+loneContainer)
	const wiki = "docker inspect -f '{{.Id}} {{.State.StartedAt}} {{.State.Status}}' docker-wiki-1"
	m.Says("cd /srv/docker && docker compose -f dns.yml up -d && docker compose -f wiki.yml up -d")
	before := m.Says(wiki)
	m.refuses("edgeraft service add dns --compose /srv/docker/dns.yml", "the container docker-wiki-1 runs in the project")
	m.Says("edgeraft service add dns --compose /srv/docker/dns.yml --compose /srv/docker/wiki.yml --dry-run", "stop dns, wiki", "Nothing was changed")
	m.Says("edgeraft service add dns --compose /srv/docker/dns.yml --accept docker-wiki-1 && edgeraft service restart dns")
	m.Says("cd /srv/docker && sed s/wiki/late/ wiki.yml >late.yml && docker compose -f late.yml up -d")
	m.Soon("edgeraft service status dns", "the container docker-late-1 runs in the project")
	m.Says("edgeraft service remove dns")
	m.Says(wiki, before)
	m.Says("docker rm --force docker-wiki-1 docker-late-1")
}

func (s *Site) adoptNotes() {
	for _, m := range s.Machines {
		m.Write("/home/pi/notes/compose.yaml", notesFile)
		m.Write("/home/pi/notes/.env", "WORD='se$cret'\nPHOTOS=/mnt/"+m.Name()+"\n")
	}
	s.OnAll("chown -R pi /home/pi")
	m := s.Machines[0]
	const up = "docker compose -p shop --profile tools up -d"
	const asPi, add = "cd /home/pi/notes && runuser -u pi -- ", "sudo edgeraft service add notes --compose . --data auto"
	m.Says("echo 1 >/home/pi/notes/app.conf && " + asPi + "env MODE=wild " + up)
	m.Says("docker exec shop-app-1 sh -c 'for d in notes site photos store; do echo $d >/$d/file; done'")
	m.refuses(asPi+add, "the variable MODE of app would change")
	m.refuses("echo 'MODE=${UNSET}wild' >>/home/pi/notes/.env && "+asPi+add, "variables that are not set: UNSET")
	s.OnAll("echo MODE=wild >>/home/pi/notes/.env && sed -i /UNSET/d /home/pi/notes/.env")
	m.refuses("docker exec shop-tool-1 sh -c 'mkdir /config; echo 1 >/config/settings' && "+asPi+add, "/config/settings in the container tool")
	m.refuses("docker exec shop-tool-1 rm -r /config && "+asPi+"env HOST=other "+up+" && "+asPi+add, "the container shop-tool-1 has other options")
	m.Says(asPi + up)
	m.Says(asPi+add, "--project-name shop --profile tools", "are /home/pi", "runs here")
	m.Says("docker exec shop-app-1 cat /notes/file /site/file /photos/file /store/file /run/secrets/word", "notes\nsite\nphotos\nstore\nse$cret")
	if got := m.Says("docker ps --format '{{.Names}}' | sort | xargs"); got != "shop-app-1 shop-tool-1" {
		s.T.Errorf("these containers run: %s", got)
	}
}

func (s *Site) standbysOfNotes() {
	one, two := s.Machines[0], s.Machines[1]
	const status = "edgeraft service status notes"
	two.Says("edgeraft service add notes")
	one.Soon(status, "device-2: not ready: the container app would mount /mnt/device-2 at /photos, and the copy is in /mnt/device-1")
	two.Says("sed -i s/device-2/device-1/ /home/pi/notes/.env && edgeraft service add notes")
	one.Soon(status, "device-2: not ready: the container app needs /home/pi/notes/app.conf")
	two.Says("echo 2 >/home/pi/notes/app.conf")
	one.Soon("edgeraft why; true", "No standby would run notes as it runs now")
	one.Says(status, "/home/pi/notes/app.conf differs from that on device-1")
	token := s.tokens([]Stock{{Name: "notes"}})
	one.Says("edgeraft service add notes --accept /home/pi/notes/app.conf")
	one.Soon("edgeraft status", "Everything is fine.")
	if now := s.tokens([]Stock{{Name: "notes"}}); now != token {
		s.T.Errorf("--accept has restarted the service: %s, %s", token, now)
	}
	two.Says("! grep -r 'se$cret' /etc/edgeraft/services/notes/holder.json && edgeraft service move notes device-2")
	two.Says("edgeraft service holds notes")
	one.Says("edgeraft service holds notes; echo code $?", "code 1")
	two.Says("docker exec shop-app-1 cat /notes/file /site/file /photos/file /store/file", "notes\nsite\nphotos\nstore")
}

func (s *Site) undoNotes() {
	m := s.Holder("notes", s.Machines[:2]...)
	m.refuses("sed -i 's|/mnt/device-1|/mnt/new|' /home/pi/notes/.env && edgeraft service add notes", "would start on other data")
	m.Says("cd /home/pi/notes && sed -i 's|/mnt/new|/mnt/device-1|' .env && sed -i 's/sleep 100000/missing/' compose.yaml")
	m.refuses("edgeraft service add notes", "The change is undone, and notes runs as before")
	s.Holder("notes", s.Machines[:2]...).Says("docker exec shop-app-1 cat /photos/file", "photos")
}

func TestUnitsAreCompared(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	s.OnAll("useradd -m pi")
	s.step("units that leave the fence", s.escapes)
	s.step("a first add that fails", s.undoUnit)
	s.step("a standby that cannot start", s.incompleteStandby)
	s.step("other configuration", s.otherConfiguration)
	s.step("units that depend on a service", s.unitsLeftBehind)
	s.step("a renewed certificate", s.renewedCertificate)
}

func (s *Site) escapes() {
	m := s.Machines[0]
	for name, text := range map[string]string{
		"kiosk.service":  "[Service]\nUser=pi\nPAMName=login\nExecStart=/bin/sh -c 'sleep 100000 & wait'\n",
		"old.service":    "[Service]\nType=forking\nExecStart=/usr/bin/su - pi -c 'setsid -f sleep 100000'\n",
		"scope.service":  "[Service]\nExecStart=/bin/sh -c 'systemd-run --scope --unit=away sleep 100000 & wait'\n",
		"web.service":    "[Unit]\nRequires=web.socket\n[Service]\nExecStart=/bin/sleep 100000\n",
		"boss.service":   "[Unit]\nWants=worker.service\n[Service]\nExecStart=/bin/sleep 100000\n",
		"worker.service": "[Unit]\nPartOf=boss.service\n[Service]\nExecStart=/bin/sleep 100000\n",
		"client.service": "[Unit]\nRequires=web.service\n[Service]\nExecStart=/bin/sleep 100000\n",
		"jailed.service": "[Service]\nSlice=jail.slice\nExecStart=/bin/sleep 100000\n",
		"web.socket":     "[Socket]\nListenStream=8099\n[Install]\nWantedBy=sockets.target\n",
	} {
		m.Write("/etc/systemd/system/"+name, text)
	}
	m.Write("/home/pi/.config/systemd/user/mine.service", "[Service]\nExecStart=/bin/sleep 100000\n")
	m.Says("systemctl enable --now web.socket && systemctl start scope web")
	m.Soon("systemctl is-active away.scope", "active")
	for name, text := range map[string]string{
		"kiosk": "PAMName=login", "old": "login session with su", "scope": "runs in /system.slice/away.scope",
		"mine": "is a user unit", "boss": "starts worker.service", "web": "disable --now web.socket", "jailed": "--accept jail.slice",
	} {
		m.refuses("edgeraft service add "+name, text)
	}
	m.Says("systemctl disable --now web.socket && systemctl start client && edgeraft service add web", "client.service depends on web.service", "web runs here")
	m.Soon("systemctl is-active client", "active")
	m.Says("edgeraft service restart web")
	m.Soon("systemctl is-active client", "active")
	m.Says("edgeraft service remove web && edgeraft service add boss --unit boss --unit worker && edgeraft service remove boss")
}

func (s *Site) undoUnit() {
	m := s.Machines[0]
	m.Write("/etc/systemd/system/picky.service", "[Service]\nExecStart=/bin/sh -c 'test -z \"$$EDGERAFT_LOCK\" && exec sleep 100000'\n")
	m.refuses("systemctl start picky && edgeraft service add picky", "The change is undone")
	m.Says("systemctl is-active picky && ! systemctl cat picky | grep edgeraft")
	m.Soon("edgeraft service status", "no services")
}

func (s *Site) incompleteStandby() {
	pair := s.Machines[:2]
	const complete = "useradd hub && mkdir -p /opt/hub && echo A=1 >/etc/hub.env"
	for _, m := range pair {
		m.Write("/etc/systemd/system/hub.service", "[Service]\nUser=hub\nEnvironmentFile=/etc/hub.env\nWorkingDirectory=/opt/hub\nExecStart=/bin/sleep 100000\n")
	}
	pair[0].Says(complete + " && edgeraft service add hub")
	pair[1].Says("edgeraft service add hub", "not ready", "the user hub", "/etc/hub.env", "/opt/hub")
	pair[1].Says(complete)
	s.Holder("hub", pair...)
	s.On(pair, "edgeraft service remove hub")
}

// otherConfiguration also shows that stock packages make no difference, and that an equal standby goes first.
func (s *Site) otherConfiguration() {
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	const more = "echo 'listener 1885' >/etc/mosquitto/conf.d/more.conf"
	one.Says("edgeraft service add mosquitto --prefer device-1 --accept /var/lib/mosquitto")
	s.On(s.Machines[1:], "edgeraft service add mosquitto")
	two.Soon("edgeraft status", "Everything is fine.")
	// An upgrade of edgeraft renews the supervisor of a standby, and leaves that of the holder alone.
	const supervisor = "systemctl show --value --property=InvocationID edgeraft-service@mosquitto"
	two.Soon("edgeraft service", "waits; mosquitto runs on")
	holder, standby := one.Says(supervisor), two.Says(supervisor)
	two.Says("dpkg --install /root/edgeraft.deb")
	two.Soon(supervisor+" | grep -v "+standby, "")
	two.Soon("edgeraft status", "Everything is fine.")
	one.Says("dpkg --install /root/edgeraft.deb && "+supervisor, holder)
	s.Holder("mosquitto")
	one.Says(more + " && systemctl restart mosquitto")
	// A move chooses by what its own device has heard, so that device is the one to ask.
	one.Soon("edgeraft why; true", "No standby would run mosquitto as it runs now")
	one.Says("edgeraft service status mosquitto", "device-2: ready, but goes last: it lacks /etc/mosquitto/conf.d/more.conf, which device-1 has")
	three.Says(more)
	one.Soon("edgeraft status", "Everything is fine.")
	one.Says("edgeraft service move mosquitto", "to device-3")
	one.Says("edgeraft service stop mosquitto")
	s.removeWholly("mosquitto", s.Machines)
}
