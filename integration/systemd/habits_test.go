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
	s := newSite(t, newest)
	one := s.machines[0]
	s.onAll(`mkdir -p /etc/docker && echo '{"insecure-registries": ["10.77.0.1:5000"]}' >/etc/docker/daemon.json && systemctl reload docker`)
	one.write("/etc/docker/registry/config.yml", registryConfig)
	one.write("/root/entry", wikiEntry)
	one.write("/srv/wiki/compose.yaml", wikiProject)
	one.write("/srv/wiki/.env", "TAG=1\n")
	one.soon("systemctl start docker-registry && curl -fsS localhost:5000/v2/ && docker info", "10.77.0.1:5000")
	one.says(wikiImages)
	one.says("cd /srv/wiki && docker compose up -d && edgeraft service add wiki --compose . --data data --freeze")
	s.machines[1].refuses("edgeraft service add wiki --fetch", "--allow-fetch")
	one.says("edgeraft service add wiki --allow-fetch")
	one.says("edgeraft service add redis-server --data /var/lib/redis --ip 10.77.0.61", "--on-stop wait")
	one.says("edgeraft service add redis-server --on-stop wait")
	s.on(s.machines[1:], "edgeraft service add --all --fetch")

	s.step("stop, edit, start", s.stopEditStart)
	s.step("a backup is put back", s.downAndUp)
	s.step("a change of .env", s.changeOfVariables)
	s.step("an upgrade that migrates", s.upgradeByHand)
	s.step("a crash after compose run", s.crashAfterMigration)
	s.step("a variable of the shell", s.upgradeByVariable)
	s.step("up -d after service stop", s.upgradeAtRest)
	s.step("up -d beside edgeraft's Compose", s.upgradeInARace)
	s.step("up -d right after a power cut", s.upgradeWithoutQuorum)
	s.step("a stop after a crash", s.stopAfterCrash)
	s.step("a restore begins in an outage", s.restoreInOutage)
	s.step("a rollback after a failed restore", s.rollbackOnNothing)
	s.step("a restore on a standby with the older image", s.restoreOnStandby)
	s.step("a crash loop is repaired", s.repairByHand)
	s.step("a job migrates", s.migrationJob)
	s.step("service add starts a migration", s.upgradeByAdd)
	s.step("up -d for the job alone", s.upgradeOfTheJobAlone)
	s.step("the router restarts", s.lateLease)
	s.step("a new router", s.newRouter)
}

func (s *site) stopEditStart() {
	one := s.machines[0]
	s.holder("redis-server")
	token := s.tokens([]stock{{name: "redis-server"}})
	one.says("systemctl stop redis-server")
	s.machines[1].soon("edgeraft service status redis-server", "waits for `systemctl start`")
	one.says("echo old >/var/lib/redis/note && systemctl start redis-server")
	s.holder("redis-server")
	if now := s.tokens([]stock{{name: "redis-server"}}); now != token {
		s.t.Errorf("the service has moved: %s, %s", token, now)
	}

	// The switch fails in the middle of an edit.
	one.says("systemctl stop redis-server")
	one.soon("test -e /run/edgeraft-services/redis-server/wait.json", "")
	one.says("echo half >/var/lib/redis/note")
	s.unplugAll(true)
	one.soon("journalctl --unit edgeraft-service@redis-server", "the lock was lost")
	s.unplugAll(false)
	one.soon("journalctl --unit edgeraft-service@redis-server", "still waits for a person")
	one.soon("edgeraft service status redis-server", "waits for `systemctl start`")
	s.machines[1].says("! grep half /var/lib/redis/note")
	one.says("echo new >/var/lib/redis/note")
	s.unplugAll(true)
	one.soon("! test -e /run/edgeraft-services/redis-server/open && systemctl start redis-server", "")
	s.unplugAll(false)
	s.holder("redis-server")
	one.says("edgeraft service move redis-server device-2")
	s.machines[1].says("cat /var/lib/redis/note", "new")
	one.says("edgeraft service stop redis-server && edgeraft service start redis-server && edgeraft service status redis-server", "running on device-2")
}

const inWiki = "cd /srv/wiki && "

func (s *site) downAndUp() {
	one := s.machines[0]
	one.says(inWiki + "echo old >data/page && cp -a data /root/backup && echo new >data/page && docker compose down")
	one.soon("edgeraft service status wiki", "waits for `docker compose up -d`")
	one.says("systemctl restart edgeraft-service@wiki")
	one.soon("journalctl --unit edgeraft-service@wiki", "still waits for a person")
	one.says("edgeraft service restart wiki", "wiki runs on device-1")
	s.holder("wiki")
	one.says(inWiki + "docker compose down")
	one.soon("edgeraft service status wiki", "waits for `docker compose up -d`")
	one.says(inWiki + "mv data /root/data.bak && cp -a /root/backup data && docker compose up -d")
	s.holder("wiki")
	one.says("edgeraft service status wiki", "running on device-1")
	one.says("edgeraft service move wiki device-2")
	s.machines[1].says("cat /srv/wiki/data/page", "old")
	one.says("edgeraft service move wiki device-1")
}

func (s *site) changeOfVariables() {
	one := s.machines[0]
	one.says(inWiki + "echo PASSWORD=new >>.env")
	one.soon("edgeraft status; true", "an env file of /srv/wiki/compose.yaml was changed")
	one.says(inWiki + "docker compose up -d")
	one.soon("cat /etc/edgeraft/services/wiki/compose.json", "PASSWORD")
	one.says("edgeraft service restart wiki && docker exec wiki-app-1 env", "PASSWORD=new")
}

// The programs have ended by the time of the stop.
// After a crash, the restart of app would come too late for the test.
const memoProject = `services:
  db: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL}
  app: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, depends_on: [db], deploy: {restart_policy: {delay: 1h}}}
  seed: {image: lab/busybox, command: echo seeded, restart: "no"}
`

const inMemo = "cd /srv/memo && "

func (s *site) stopAfterCrash() {
	m := s.machines[0]
	m.write("/srv/memo/compose.yaml", memoProject)
	m.says(inMemo + "edgeraft service add memo --compose .")
	m.soon("edgeraft service status memo", "memo: running")
	m.says("kill -KILL $(docker inspect -f '{{.State.Pid}}' memo-app-1)")
	m.soon("edgeraft service status memo; true", "ended with exit code 137")
	m.says(inMemo + "docker compose stop")
	m.soon("edgeraft service status memo; true", "waits for `docker start`")
	m.says(inMemo + "docker compose start db")
	m.soon("edgeraft service status memo; true", "the container app was stopped")
	const lastSeed = "docker inspect -f '{{.State.StartedAt}}' memo-seed-1"
	seeded := m.says(lastSeed)
	m.says("systemctl restart edgeraft-service@memo")
	m.soon(inMemo+"edgeraft service status memo | grep 'the container app' && docker compose ps --services", "db")
	m.says(lastSeed, seeded)
	m.says(inMemo + "docker compose start")
	m.soon("! test -e /run/edgeraft-services/memo/wait.json", "")
}

func (s *site) restoreInOutage() {
	wiki, redis, memo := s.wikiHolder(), s.holder("redis-server"), s.machines[0]
	s.unplugAll(true)
	redis.soon("journalctl --boot --unit edgeraft-service@redis-server --lines 3", "the lock was lost")
	redis.soon("systemctl is-active edgeraft-listener-redis-server", "")
	redis.says("systemctl start redis-server && systemctl stop redis-server && mkdir /root/dump && mv /var/lib/redis/* /root/dump")
	wiki.soon(inWiki+"docker inspect -f '{{.State.Status}}' wiki-app-1", "created")
	wiki.says(inWiki + "! docker compose start && : >data/starts")
	memo.soon("journalctl --boot --unit edgeraft-service@memo --lines 3", "the lock was lost")
	memo.says(inMemo + "! docker compose start && docker compose stop && ! docker compose start db")
	s.unplugAll(false)
	redis.soon("edgeraft service status redis-server", "a folder is empty or missing; after the restore it waits for `systemctl start`")
	wiki.soon("edgeraft service status wiki; true", "its files were changed while it was down")
	wiki.says(inWiki + "test ! -s data/starts && docker compose up -d")
	memo.soon(inMemo+"docker compose ps --services && edgeraft service status memo | grep 'the container app waits'", "db")
	memo.says(inMemo + `test "$(docker compose ps --services)" = db && edgeraft service remove memo`)
	redis.says("cp -a /root/dump/* /var/lib/redis && echo restored >/var/lib/redis/note")
	redis.soon("edgeraft service status redis-server", "redis-server.service was stopped, and waits")
	redis.says("! systemctl is-active edgeraft-listener-redis-server && systemctl start redis-server")
	s.holder("redis-server").says("cat /var/lib/redis/note", "restored")
	s.holder("wiki")
}

// The standbys still have the migrated data, and their files name the older image.
func (s *site) rollbackOnNothing() {
	m := s.wikiHolder()
	others := s.besides(m)
	s.on(others, inWiki+"sed -i s/TAG=3/TAG=2/ .env && edgeraft service add wiki")
	m.says(inWiki + "docker compose stop && rm data/* && sed -i s/TAG=3/TAG=2/ .env && docker compose up -d; true")
	m.soon(inWiki+`test -z "$(docker compose ps --quiet)" && journalctl --unit edgeraft-service@wiki`, "was empty or not mounted")
	m.says("edgeraft service status wiki; true", others[0].name()+": not ready: its image", others[1].name()+": not ready: its image")
	s.on(append(others, m), inWiki+"sed -i s/TAG=2/TAG=3/ .env && edgeraft service add wiki")
	s.holder("wiki").says(inWiki + "test -e data/migrated && ! grep 2 data/starts")
}

func (s *site) restoreOnStandby() {
	m := s.holder("wiki")
	other := s.besides(m)[0]
	m.says("edgeraft service stop wiki")
	other.says(inWiki + "sed -i s/TAG=3/TAG=2/ .env && edgeraft service add wiki && edgeraft data use wiki " + other.name() + " --yes")
	other.refuses("edgeraft service start wiki", "no device is ready")
	other.soon("edgeraft service status wiki; true", "service start wiki --older-images")
	other.says("edgeraft service start wiki --older-images", "wiki runs on "+other.name())
	other.soon(inWiki+"tail -n 1 data/starts", "2")
	other.says(inWiki + "sed -i s/TAG=2/TAG=3/ .env && edgeraft service add wiki")
	s.holder("wiki")
}

func (s *site) besides(m *machine) []*machine {
	return slices.DeleteFunc(slices.Clone(s.machines), func(other *machine) bool { return other == m })
}

func (s *site) repairByHand() {
	m := s.wikiHolder()
	m.says(inWiki + `printf '  side:\n    image: lab/busybox\n    command: sleep 9999\n    stop_signal: SIGKILL\n' >>compose.yaml && docker compose up -d`)
	m.soon("cat /etc/edgeraft/services/wiki/compose.json", `"side"`)
	m.says(inWiki + "sed -i '/side:/,$d' compose.yaml && docker compose up -d --remove-orphans")
	m.soon(`! grep '"side"' /etc/edgeraft/services/wiki/compose.json && edgeraft service status wiki`, "wiki: running")

	m.says(inWiki + "echo BROKEN=1 >>.env && docker compose up -d")
	m.soon("journalctl --unit edgeraft-service@wiki --lines 1", "; the next start is in")
	made := m.says(inWiki + "sed -i /BROKEN/d .env && docker compose up -d 2>/dev/null && docker compose ps --quiet")
	m.soon("edgeraft service status wiki", "wiki: running")
	m.says(inWiki+"docker compose ps --quiet", made)
}

func (s *site) wikiHolder() *machine {
	found := s.awaitState(s.machines[0], "wiki", "runs", func(found api.Service) bool { return found.State == api.ServiceRunning })
	return s.machines[slices.IndexFunc(s.machines, func(m *machine) bool { return m.name() == found.DeviceName })]
}
