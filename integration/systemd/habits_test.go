package systemd

import (
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

// wikiEntry migrates the data after version 1 until the test lets it go on. Version 1 refuses migrated data.
const wikiEntry = `#!/bin/sh
trap 'exit 0' TERM
echo "$VERSION" >>/data/starts
[ -z "$BROKEN" ] || exit 1
if [ "$VERSION" = 1 ] && [ -e /data/migrating ]; then exit 1; fi
if [ "$VERSION" != 1 ] && [ ! -e /data/migrated ]; then
	touch /data/migrating
	until [ -e /data/go-on ]; do sleep 0.1; done
	touch /data/migrated
fi
httpd -f -p 80 -h /data &
wait
`

const wikiImages = `set -e; cd "$(mktemp -d)"; chmod 755 .; mkdir bin; cp /usr/bin/busybox bin/; chroot . /bin/busybox --install -s /bin
install /root/entry .
for v in 1 2 3; do tar c . | docker import --change "ENV VERSION=$v" --change 'CMD ["/entry"]' - 10.77.0.1:5000/wiki:$v; docker push 10.77.0.1:5000/wiki:$v; done`

const registryConfig = "version: 0.1\nstorage: {filesystem: {rootdirectory: /var/lib/docker-registry}}\nhttp: {addr: ':5000'}\n"

const wikiProject = `services:
  app:
    image: 10.77.0.1:5000/wiki:${TAG}
    restart: unless-stopped
    env_file: .env
    volumes: [./data:/data]
`

// The owner does what the manual of a program says, on the holder.
func TestHabitsOfTheOwner(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	one := s.Machines[0]
	s.OnAll(`mkdir -p /etc/docker && echo '{"insecure-registries": ["10.77.0.1:5000"]}' >/etc/docker/daemon.json && systemctl reload docker`)
	s.addWikiProject()
	one.Says("edgeraft service add redis-server --data /var/lib/redis --ip 10.77.0.61 --freeze=false")
	s.On(s.Machines[1:], "edgeraft service add --all --fetch")

	s.step("stop, edit, start", s.stopEditStart)
	s.step("a backup is put back", s.downAndUp)
	s.step("a change of .env", s.changeOfVariables)
	s.step("a change of an inline config", s.changeOfInlineConfig)
	s.step("an upgrade that migrates", s.upgradeByHand)
	s.step("a crash after compose run", s.crashAfterMigration)
	s.step("a variable of the shell", s.upgradeByVariable)
	s.step("up -d after service stop", s.upgradeAtRest)
	s.step("up -d beside edgeraft's Compose", s.upgradeInARace)
	s.step("up -d right after a power cut", s.upgradeWithoutQuorum)
	s.step("a stop after a crash", s.stopAfterCrash)
	s.step("a restore begins in an outage", s.restoreInOutage)
	s.step("a rollback on an emptied folder", s.rollbackOnNothing)
	s.step("a restore on a standby with the older image", s.restoreOnStandby)
	s.step("a crash loop is repaired", s.repairByHand)
	s.step("a job migrates", s.migrationJob)
	s.step("service add starts a migration", s.upgradeByAdd)
	s.step("up -d for the job alone", s.upgradeOfTheJobAlone)
	s.step("a job is pruned", s.jobIsPruned)
	s.step("updates, pulls and prunes", s.imagesComeAndGo)
	s.step("the router restarts", s.lateLease)
	s.step("a new router", s.newRouter)
}

// addWikiProject starts a registry on the first device, and protects the wiki there.
func (s *Site) addWikiProject() {
	one := s.Machines[0]
	one.Write("/etc/docker/registry/config.yml", registryConfig)
	one.Write("/root/entry", wikiEntry)
	one.Write("/srv/wiki/compose.yaml", wikiProject)
	one.Write("/srv/wiki/.env", "TAG=1\n")
	one.Soon("systemctl start docker-registry && curl -fsS localhost:5000/v2/ && docker info", "10.77.0.1:5000")
	one.Says(wikiImages)
	one.Says("cd /srv/wiki && docker compose up -d && edgeraft service add wiki --compose . --data data")
	s.Machines[1].refuses("edgeraft service add wiki --fetch", "--allow-fetch")
	one.Says("edgeraft service add wiki --allow-fetch")
}

func (s *Site) stopEditStart() {
	one := s.Machines[0]
	s.Holder("redis-server")
	token := s.tokens([]Stock{{Name: "redis-server"}})
	one.Says("systemctl stop redis-server")
	s.Machines[1].Soon("edgeraft service status redis-server", "waits for `systemctl start`")
	one.Says("echo old >/var/lib/redis/note && systemctl start redis-server")
	s.Holder("redis-server")
	if now := s.tokens([]Stock{{Name: "redis-server"}}); now != token {
		s.T.Errorf("the service has moved: %s, %s", token, now)
	}

	// The switch fails in the middle of an edit.
	one.Says("systemctl stop redis-server")
	one.Soon("cat /run/edgeraft-services/redis-server/parts.json", `"hold"`)
	one.Says("echo half >/var/lib/redis/note")
	s.UnplugAll(true)
	one.Soon("journalctl --unit edgeraft-service@redis-server", "the lock was lost")
	s.UnplugAll(false)
	one.Soon("journalctl --unit edgeraft-service@redis-server", "still waits to be started by hand")
	one.Soon("edgeraft service status redis-server", "waits for `systemctl start`")
	s.Machines[1].Says("! grep half /var/lib/redis/note")
	one.Says("echo new >/var/lib/redis/note")
	s.UnplugAll(true)
	one.Soon("! test -e /run/edgeraft-services/redis-server/open && systemctl start redis-server", "")
	s.UnplugAll(false)
	s.Holder("redis-server")
	one.Says("edgeraft service move redis-server device-2")
	s.Machines[1].Says("cat /var/lib/redis/note", "new")
	one.Says("edgeraft service stop redis-server && edgeraft service start redis-server && edgeraft service status redis-server", "running on device-2")
}

const inWiki = "cd /srv/wiki && "

func (s *Site) downAndUp() {
	one := s.Machines[0]
	one.Says(inWiki + "echo old >data/page && cp -a data /root/backup && echo new >data/page && docker compose down")
	one.Soon("edgeraft service status wiki", "waits for `docker compose up -d`")
	one.Says("systemctl restart edgeraft-service@wiki")
	one.Soon("journalctl --unit edgeraft-service@wiki", "still waits to be started by hand")
	one.Says("edgeraft service restart wiki", "wiki runs on device-1")
	s.Holder("wiki")
	one.Says(inWiki + "docker compose down")
	one.Soon("edgeraft service status wiki", "waits for `docker compose up -d`")
	one.Says(inWiki + "mv data /root/data.bak && cp -a /root/backup data && docker compose up -d")
	s.Holder("wiki")
	one.Says("edgeraft service status wiki", "running on device-1")
	one.Says("edgeraft service move wiki device-2")
	s.Machines[1].Says("cat /srv/wiki/data/page", "old")
	one.Says("edgeraft service move wiki device-1")
}

func (s *Site) changeOfVariables() {
	one := s.Machines[0]
	one.Says(inWiki + "echo PASSWORD=new >>.env")
	one.Soon("edgeraft status; true", "an env file of /srv/wiki/compose.yaml was changed")
	one.Says(inWiki + "docker compose up -d")
	one.Soon("cat /etc/edgeraft/services/wiki/compose.json", "PASSWORD")
	one.Says("edgeraft service restart wiki && docker exec wiki-app-1 env", "PASSWORD=new")
}

const signProject = `services:
  app: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: none, configs: [text]}
configs: {text: {content: "$TEXT"}}
`

// Compose 2.26 takes such a container for unchanged.
func (s *Site) changeOfInlineConfig() {
	const container = "docker inspect -f '{{.Id}}' sign-app-1"
	m := s.Machines[2]
	m.Write("/srv/sign/compose.yaml", signProject)
	m.Says("cd /srv/sign && echo TEXT=first >.env && edgeraft service add sign --compose .")
	m.Says("cd /srv/sign && echo TEXT=second >.env && edgeraft service add sign && docker exec sign-app-1 cat /text", "second")
	made := m.Says(container)
	m.Says("edgeraft service restart sign && "+container, made)
	m.Says("edgeraft service remove sign")
}

// The programs have ended by the time of the stop.
// After a crash, the restart of app would come too late for the test.
const memoProject = `services:
  db: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL}
  app: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, depends_on: [db], deploy: {restart_policy: {delay: 1h}}}
  seed: {image: lab/busybox, command: echo seeded, restart: "no"}
`

const inMemo = "cd /srv/memo && "

func (s *Site) stopAfterCrash() {
	m := s.Machines[0]
	m.Write("/srv/memo/compose.yaml", memoProject)
	m.Says(inMemo + "edgeraft service add memo --compose .")
	m.Soon("edgeraft service status memo", "memo: running")
	m.Says("kill -KILL $(docker inspect -f '{{.State.Pid}}' memo-app-1)")
	m.Soon("edgeraft service status memo; true", "ended with exit code 137")
	m.Says(inMemo + "docker compose stop")
	m.Soon("edgeraft service status memo; true", "waits for `docker start`")
	m.Says(inMemo + "docker compose start db")
	m.Soon("edgeraft service status memo; true", "the container app was stopped")
	const lastSeed = "docker inspect -f '{{.State.StartedAt}}' memo-seed-1"
	seeded := m.Says(lastSeed)
	m.Says("systemctl restart edgeraft-service@memo")
	m.Soon(inMemo+"edgeraft service status memo | grep 'the container app' && docker compose ps --services", "db")
	m.Says(lastSeed, seeded)
	m.Says(inMemo + "docker compose start")
	m.Soon(`! grep '"hold"' /run/edgeraft-services/memo/parts.json`, "")
}

func (s *Site) restoreInOutage() {
	wiki, redis, memo := s.wikiHolder(), s.Holder("redis-server"), s.Machines[0]
	s.UnplugAll(true)
	redis.Soon("journalctl --boot --unit edgeraft-service@redis-server --lines 3", "the lock was lost")
	redis.Soon("systemctl is-active edgeraft-listener-redis-server", "")
	redis.Says("systemctl start redis-server && systemctl stop redis-server && mv /var/lib/redis /root/dump")
	wiki.Soon(inWiki+"docker inspect -f '{{.State.Status}}' wiki-app-1", "created")
	wiki.Says(inWiki + "! docker compose start && : >data/starts")
	memo.Soon("journalctl --boot --unit edgeraft-service@memo --lines 3", "the lock was lost")
	memo.Says(inMemo + "! docker compose start && docker compose stop && ! docker compose start db")
	s.UnplugAll(false)
	redis.Soon("edgeraft service status redis-server", "a folder is empty or missing; after the restore it waits for `systemctl start`")
	wiki.Soon("edgeraft service status wiki; true", "its files were changed while it was down")
	wiki.Says(inWiki + "test ! -s data/starts && docker compose up -d")
	memo.Soon(inMemo+"docker compose ps --services && edgeraft service status memo | grep 'the container app waits'", "db")
	memo.Says(inMemo + `test "$(docker compose ps --services)" = db && edgeraft service remove memo`)
	redis.Says("cp -a /root/dump /var/lib/redis && echo restored >/var/lib/redis/note")
	redis.Soon("edgeraft service status redis-server", "redis-server.service was stopped, and waits")
	redis.Says("systemctl start redis-server")
	redis.Soon("! systemctl is-active edgeraft-listener-redis-server", "")
	s.Holder("redis-server").Says("cat /var/lib/redis/note", "restored")
	s.Holder("wiki")
}

// The standbys name the older image, so they are ready only once the emptied folder has replaced the migrated data.
func (s *Site) rollbackOnNothing() {
	m := s.wikiHolder()
	others := s.besides(m)
	s.On(others, inWiki+"sed -i s/TAG=3/TAG=2/ .env && edgeraft service add wiki")
	m.Says(inWiki + "docker compose stop && rm data/* && sed -i s/TAG=3/TAG=2/ .env && docker compose up -d")
	m.Soon(inWiki+"cat data/starts", "2")
	s.Holder("wiki")
	m.Says(inWiki + "test ! -e data/migrated && touch data/go-on")
	m.Soon(inWiki+"test -e data/migrated", "")
	m.Says(inWiki + "sed -i s/TAG=2/TAG=3/ .env && docker compose up -d")
	m.Soon(inWiki+"tail -n 1 data/starts", "3")
	s.On(others, inWiki+"sed -i s/TAG=2/TAG=3/ .env && edgeraft service add wiki")
	s.Holder("wiki")
}

func (s *Site) restoreOnStandby() {
	m := s.Holder("wiki")
	other := s.besides(m)[0]
	m.Says("edgeraft service stop wiki")
	other.Says(inWiki + "sed -i s/TAG=3/TAG=2/ .env && edgeraft service add wiki && edgeraft data use wiki " + other.Name() + " --yes")
	other.refuses("edgeraft service start wiki", "no device is ready")
	other.Soon("edgeraft service status wiki; true", "service start wiki --older-images")
	other.Says("edgeraft service start wiki --older-images", "wiki runs on "+other.Name())
	other.Soon(inWiki+"tail -n 1 data/starts", "2")
	other.Says(inWiki + "sed -i s/TAG=2/TAG=3/ .env && edgeraft service add wiki")
	s.Holder("wiki")
}

func (s *Site) besides(m *Machine) []*Machine {
	return slices.DeleteFunc(slices.Clone(s.Machines), func(other *Machine) bool { return other == m })
}

func (s *Site) repairByHand() {
	m := s.wikiHolder()
	m.Says(inWiki + `printf '  side:\n    image: lab/busybox\n    command: sleep 9999\n    stop_signal: SIGKILL\n' >>compose.yaml && docker compose up -d`)
	m.Soon("cat /etc/edgeraft/services/wiki/compose.json", `"side"`)
	m.Says(inWiki + "sed -i '/side:/,$d' compose.yaml && docker compose up -d --remove-orphans")
	m.Soon(`! grep '"side"' /etc/edgeraft/services/wiki/compose.json && edgeraft service status wiki`, "wiki: running")

	m.Says(inWiki + "echo BROKEN=1 >>.env && docker compose up -d")
	m.Soon("edgeraft service status wiki; true", "it stays on this device for your repair")
	made := m.Says(inWiki + "sed -i /BROKEN/d .env && docker compose up -d 2>/dev/null && docker compose ps --quiet")
	m.Soon("edgeraft service status wiki", "wiki: running")
	m.Says(inWiki+"docker compose ps --quiet", made)
}

func (s *Site) wikiHolder() *Machine {
	found := s.AwaitState(s.Machines[0], "wiki", "runs", func(found api.Service) bool { return found.State == api.ServiceRunning })
	return s.Machines[slices.IndexFunc(s.Machines, func(m *Machine) bool { return m.Name() == found.DeviceName })]
}
