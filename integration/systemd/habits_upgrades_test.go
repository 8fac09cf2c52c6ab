package systemd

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
