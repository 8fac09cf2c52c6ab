package systemd

import (
	"slices"
	"strings"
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

func (s *site) upgradeByHand() {
	one, two := s.machines[0], s.machines[1]
	one.says(inWiki + "sed -i s/TAG=1/TAG=2/ .env && echo '# edited' >>compose.yaml && : >data/starts && docker compose up -d")
	one.soon("cat /etc/edgeraft/services/wiki/compose.json", "wiki:2")
	one.soon("docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' wiki-app-1", "no")
	two.soon("edgeraft service status wiki", "the definition has changed")
	two.says(inWiki+"echo '# edited' >>compose.yaml && edgeraft service add wiki", "wiki (1) is older than the one that has used the data (2)")

	// The fence holds for a container outside of the slice, also without the supervisor.
	const frozen = "cat /sys/fs/cgroup/system.slice/docker-$(docker inspect -f '{{.Id}}' wiki-app-1).scope/cgroup.events"
	s.unplugAll(true)
	one.soon(frozen, "frozen 1")
	s.unplugAll(false)
	one.soon(frozen, "frozen 0")
	one.says(inWiki + "touch data/go-on")
	one.soon(inWiki+"test -e data/migrated", "")
	if starts := one.says(inWiki + "cat data/starts"); starts != "2" {
		s.t.Errorf("the migration was interrupted: %q", starts)
	}
	one.says("edgeraft service add wiki --freeze=false")
	one.soon("! test -e /run/edgeraft-services/wiki/freezes", "")
	one.says(signalMain + "STOP edgeraft-service@wiki")
	one.soon("journalctl --unit edgeraft-service@wiki", "Main process exited")
	one.soon(inWiki+"tr '\\n' ' ' <data/starts", "2 2")

	two.says("edgeraft service add wiki --fetch --dry-run && cat /srv/wiki/.env", "- TAG=1", "+ TAG=2", "Step: pull", "Nothing was changed.\nTAG=1")
	s.on(s.machines[1:], "edgeraft service add wiki --fetch")
	two.says("cat /srv/wiki/.env.replaced-*", "TAG=1")
	s.holder("wiki")
	one.says("! grep -r PASSWORD /var/lib/edgeraft/")
}

// The next supervisor finds a container that a person has made with the older image.
func (s *site) crashAfterMigration() {
	const older = ": not ready: its image 10.77.0.1:5000/wiki (2) is older"
	m := s.holder("wiki")
	m.says(inWiki + "docker compose up -d")
	m.soon("docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' wiki-app-1", "no")
	m.says(inWiki + "TAG=3 docker compose run --rm app true")
	m.soon("edgeraft service status wiki", older)
	m.says(inWiki + "docker compose stop && docker compose up -d") // a rollback that makes no container
	s.holder("wiki")
	m.says(inWiki + "TAG=3 docker compose run --rm app true")
	m.soon("edgeraft service status wiki", older)
	m.says(signalMain + "KILL edgeraft-service@wiki")
	m.soon("edgeraft service status wiki", m.name()+older)
	m.says(inWiki + "docker compose up -d") // that is a rollback
	m.soon("edgeraft service status wiki", "running on "+m.name())
	s.holder("wiki")
	m.says(inWiki + "TAG=3 docker compose run --rm app true")
	m.soon("edgeraft service status wiki", older)
	m.says(inWiki + ": >data/starts && kill -KILL $(docker inspect -f '{{.State.Pid}}' wiki-app-1)")
	m.soon("edgeraft service status wiki", m.name()+older)
	m.says(inWiki + "test ! -s data/starts && docker compose up -d")
	m.soon("edgeraft service status wiki", "running on "+m.name())
}

func (s *site) upgradeByVariable() {
	m := s.holder("wiki")
	// A supervisor that is too slow to see the container.
	m.says("edgeraft service stop wiki && " + signalMain + "STOP edgeraft-service@wiki")
	m.says(inWiki + "TAG=3 docker compose run --rm app true && " + signalMain + "CONT edgeraft-service@wiki")
	m.soon("edgeraft service status wiki", m.name()+": not ready: its image 10.77.0.1:5000/wiki (2) is older")
	m.says(inWiki + "docker compose up -d") // that is a rollback
	m = s.holder("wiki")

	m.says("edgeraft service stop wiki && systemctl stop edgeraft-service@wiki")
	m.says(inWiki + "TAG=3 docker compose run --rm app true && systemctl start edgeraft-service@wiki")
	m.soon("edgeraft service status wiki", m.name()+": not ready: its image 10.77.0.1:5000/wiki (2) is older")
	m.says("edgeraft service add wiki --accept 10.77.0.1:5000/wiki && edgeraft service start wiki && edgeraft service add wiki --accept=")
	m = s.holder("wiki")
	m.says(inWiki + "TAG=3 docker compose up -d")
	m.soon("edgeraft status; true", "containers were started by hand")
	m.says("systemctl restart edgeraft-service@wiki")
	m.soon("edgeraft service status wiki", m.name()+": not ready: its image 10.77.0.1:5000/wiki (2) is older")
	m.says(inWiki+"tail -n 1 data/starts", "3")
	s.migrateOn(m, "sed -i s/TAG=2/TAG=3/ .env")
}

func (s *site) upgradeAtRest() {
	m := s.wikiHolder()
	s.on(s.besides(m), "edgeraft service add wiki --fetch")
	s.holder("wiki")
	m.says(inWiki + "edgeraft service stop wiki && echo STEP=1 >>.env && docker compose create")
	m.soon("cat /etc/edgeraft/services/wiki/compose.json", "STEP")
	m.says("edgeraft service status wiki; true", "wiki: stopped")
	s.migrateOn(m, "sed -i /STEP/d .env")
}

// slowCompose delays each `up` of edgeraft for as long as /run/slow exists.
const slowCompose = `#!/bin/sh
case "$*" in */etc/edgeraft/*" up "*) while [ -e /run/slow ]; do echo $$ >/run/composing; sleep 0.1; done ;; esac
exec /usr/bin/docker "$@"
`

func (s *site) upgradeInARace() {
	m := s.wikiHolder()
	m.write("/usr/local/bin/docker", slowCompose)
	m.says("chmod +x /usr/local/bin/docker")
	const stop = "edgeraft service stop wiki && "
	for _, race := range []struct{ name, before, trigger string }{
		{"end", "", "edgeraft service restart wiki"},
		{"start", stop, "edgeraft service start wiki"},
		{"boot", stop + "systemctl stop edgeraft-service@wiki && echo RACE=0 >>.env && docker compose create && ", "systemctl start edgeraft-service@wiki"},
	} {
		m.says(inWiki + race.before + "rm -f /run/composing && touch /run/slow && systemd-run " + race.trigger)
		m.soon("test -s /run/composing", "")
		s.migrateOn(m, "echo RACE="+race.name+" >>.env")
		m.says("! test -e /proc/$(cat /run/composing) && rm /run/slow")
	}
	m.says(stop + "rm /usr/local/bin/docker && systemctl stop edgeraft-service@wiki")
	s.migrateOn(m, "sed -i /RACE/d .env", func() { m.says("systemctl start edgeraft-service@wiki") })
}

func (s *site) upgradeWithoutQuorum() {
	m := s.wikiHolder()
	m.says("sync")
	for _, each := range s.machines {
		s.cutPower(each)
	}
	s.powerOn(m)
	s.migrateOn(m, "echo ALONE=1 >>.env", func() {
		m.soon("edgeraft service status wiki; true", "frozen until this device has the lock")
		s.powerOn(s.besides(m)...)
	})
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

// migrateOn types `docker compose up -d` after an edit, while the service does not run, and then takes further steps.
func (s *site) migrateOn(m *machine, edit string, further ...func()) {
	m.says(inWiki + edit + " && rm data/go-on data/migrated data/starts && docker compose up -d")
	for _, step := range further {
		step()
	}
	m.soon("edgeraft service status wiki", "running on "+m.name())
	m.says(inWiki + "touch data/go-on")
	m.soon(inWiki+"test -e data/migrated", "")
	if starts := m.says(inWiki + "cat data/starts"); starts != "3" {
		s.t.Errorf("the migration was interrupted: %q", starts)
	}
	m.soon("grep wiki:3 /etc/edgeraft/services/wiki/compose.json && ! grep STEP /etc/edgeraft/services/wiki/compose.json", "")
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

const jobProject = `services:
  db: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, healthcheck: {test: [CMD, "true"], interval: 500ms}}
  migrate: {image: "10.77.0.1:5000/wiki:${TAG}", command: "true", depends_on: [db]}
  web:
    image: 10.77.0.1:5000/wiki:${TAG}
    volumes: [./data:/data]
    depends_on: {migrate: {condition: service_completed_successfully}}
`

const inShop = "cd /srv/shop && "

func (s *site) migrationJob() {
	m := s.machines[0]
	m.write("/srv/shop/compose.yaml", jobProject)
	m.says(inShop + "echo TAG=1 >.env && docker compose up -d && edgeraft service add shop --compose . --data data")
	m.says(inShop + "echo TAG=2 >.env && docker compose run --detach --no-deps --name job migrate sleep 9999")
	m.says("kill -KILL $(docker inspect -f '{{.State.Pid}}' shop-web-1)")
	m.soon("edgeraft service status shop", "is older than one of `docker compose run`")
	m.says("docker inspect -f '{{.State.Running}}' shop-db-1 && docker rm --force job", "true")
	m.soon("edgeraft service status shop", m.name()+": not ready: its image 10.77.0.1:5000/wiki (1) is older")
	m.says(inShop + "touch data/go-on && docker compose up -d")
	m.soon("grep wiki:2 /etc/edgeraft/services/shop/compose.json && edgeraft service status shop", "shop: running")
	if starts := m.says(inShop + "xargs <data/starts"); !strings.HasSuffix(starts, "1 2") || strings.Count(starts, "1") != 2 {
		s.t.Errorf("these versions have started: %s", starts)
	}
}

// The job runs for as long as the file hold exists, and then fails if the file fail does.
func (s *site) upgradeByAdd() {
	m := s.machines[0]
	project := strings.Replace(jobProject, `command: "true"`,
		`volumes: [./data:/data], command: "sh -c 'echo job >>/data/starts; while [ -e /data/hold ]; do sleep 0.1; done; test ! -e /data/fail'"`, 1)
	m.write("/srv/shop/compose.yaml", project)
	m.says(inShop + "echo TAG=3 >.env && rm data/* && touch data/hold data/fail && systemd-run edgeraft service add shop")
	m.soon(inShop+"grep job data/starts && grep -r $(docker inspect -f '{{.Id}}' shop-migrate-1) /run/edgeraft-services.annexed", "")
	m.says(inShop + "docker compose up --no-start && rm data/hold")
	m.soon("edgeraft service status shop", "shop: failing on device-1: the container migrate waits for `docker compose up -d`")
	m.says("systemctl restart edgeraft-service@shop")
	m.soon("edgeraft service status shop", "shop: failing on device-1: a migration has not finished")

	// The command makes one more attempt, and so does a standby.
	m.says("edgeraft service add shop; true")
	m.soon("edgeraft service status shop", "shop: failing on device-1: the container migrate waits for")
	first := m
	m = s.machines[1]
	m.write("/srv/shop/compose.yaml", project)
	m.says(inShop + "echo TAG=3 >.env && edgeraft service add shop")
	m.soon("edgeraft service status shop", "device-2: ready")
	first.says("edgeraft service remove shop --yes")
	m.soon("edgeraft service status shop", "shop: failing on device-2: the container migrate waits for")

	m.says(inShop + "rm data/fail && echo '  new: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL}' >>compose.yaml")
	m.says(inShop + "docker compose up -d && edgeraft service add shop; touch data/go-on")
	m.soon(inShop+"test -e data/migrated && edgeraft service status shop", "shop: running")
	if starts := m.says(inShop + "xargs <data/starts"); starts != "job job job job 3" {
		s.t.Errorf("a migration was interrupted or repeated: %s", starts)
	}
	m.soon("edgeraft service status shop --json >/run/shop && ! grep unfinished /run/shop", "")

	// A local build has no order.
	m.says("docker tag 10.77.0.1:5000/wiki:3 pulled")
	const build = "docker export shop-web-1 | docker import --change 'ENV VERSION=4' --change 'CMD [\"/entry\"]' - 10.77.0.1:5000/wiki:3"
	made := m.says(inShop + build + " >/dev/null && edgeraft service restart shop >/dev/null && docker compose ps --quiet web")
	m.says(inShop+"docker compose up -d && docker compose ps --quiet web && docker exec shop-web-1 env", made, "VERSION=4")

	// Beside a stopped part, the others return with the images that they had.
	m.says(inShop + "docker compose stop new && " + strings.Replace(build, "VERSION=4", "VERSION=5", 1))
	m.soon("cat /run/edgeraft-services/shop/wait.json", "new")
	m.says("systemctl restart edgeraft-service@shop")
	m.soon("edgeraft service status shop | grep 'the container new' && docker exec shop-web-1 env", "VERSION=4")
	m.says(inShop + "! grep 5 data/starts")
	m.says("edgeraft service remove shop && docker tag pulled 10.77.0.1:5000/wiki:3")
}

func (s *site) wikiHolder() *machine {
	found := s.awaitState(s.machines[0], "wiki", "runs", func(found api.Service) bool { return found.State == api.ServiceRunning })
	return s.machines[slices.IndexFunc(s.machines, func(m *machine) bool { return m.name() == found.DeviceName })]
}
