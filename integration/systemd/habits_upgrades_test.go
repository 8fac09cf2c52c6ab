package systemd

func (s *Site) upgradeByHand() {
	one, two := s.Machines[0], s.Machines[1]
	one.Says(inWiki + "sed -i s/TAG=1/TAG=2/ .env && echo '# edited' >>compose.yaml && : >data/starts && docker compose up -d")
	one.Soon("cat /etc/edgeraft/services/wiki/compose.json", "wiki:2")
	one.Soon("docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' wiki-app-1", "no")
	two.Soon("edgeraft service status wiki", "the definition has changed")
	two.Says(inWiki+"echo '# edited' >>compose.yaml && edgeraft service add wiki", "wiki (1) is older than the one that has used the data (2)")

	// The fence holds for a container outside of the slice, also without the supervisor.
	const frozen = "cat /sys/fs/cgroup/system.slice/docker-$(docker inspect -f '{{.Id}}' wiki-app-1).scope/cgroup.events"
	s.UnplugAll(true)
	one.Soon(frozen, "frozen 1")
	s.UnplugAll(false)
	one.Soon(frozen, "frozen 0")
	one.Says(inWiki + "touch data/go-on")
	one.Soon(inWiki+"test -e data/migrated", "")
	if starts := one.Says(inWiki + "cat data/starts"); starts != "2" {
		s.T.Errorf("the migration was interrupted: %q", starts)
	}
	one.Says("edgeraft service add wiki --freeze=false")
	one.Soon("! test -e /run/edgeraft-services/wiki/freezes", "")
	one.Says(SignalMain + "STOP edgeraft-service@wiki")
	one.Soon("journalctl --unit edgeraft-service@wiki", "Main process exited")
	one.Soon(inWiki+"tr '\\n' ' ' <data/starts", "2 2")

	two.Says("edgeraft service add wiki --fetch --dry-run && cat /srv/wiki/.env", "- TAG=1", "+ TAG=2", "Step: pull", "Nothing was changed.\nTAG=1")
	s.On(s.Machines[1:], "edgeraft service add wiki --fetch")
	two.Says("cat /srv/wiki/.env.replaced-*", "TAG=1")
	s.Holder("wiki")
	one.Says("! grep -r PASSWORD /var/lib/edgeraft/")
}

// The next supervisor finds a container that a person has made with the older image.
func (s *Site) crashAfterMigration() {
	const older = ": not ready: its image 10.77.0.1:5000/wiki (2) is older"
	m := s.Holder("wiki")
	m.Says(inWiki + "docker compose up -d")
	m.Soon("docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' wiki-app-1", "no")
	m.Says(inWiki + "TAG=3 docker compose run --rm app true")
	m.Soon("edgeraft service status wiki", older)
	m.Says(inWiki + "docker compose stop && docker compose up -d") // a rollback that makes no container
	s.Holder("wiki")
	m.Says(inWiki + "TAG=3 docker compose run --rm app true")
	m.Soon("edgeraft service status wiki", older)
	m.Says(SignalMain + "KILL edgeraft-service@wiki")
	m.Soon("edgeraft service status wiki", m.Name()+older)
	m.Says(inWiki + "docker compose up -d") // that is a rollback
	m.Soon("edgeraft service status wiki", "running on "+m.Name())
	s.Holder("wiki")
	m.Says(inWiki + "TAG=3 docker compose run --rm app true")
	m.Soon("edgeraft service status wiki", older)
	m.Says(inWiki + ": >data/starts && kill -KILL $(docker inspect -f '{{.State.Pid}}' wiki-app-1)")
	m.Soon("edgeraft service status wiki", m.Name()+older)
	m.Says(inWiki + "test ! -s data/starts && docker compose up -d")
	m.Soon("edgeraft service status wiki", "running on "+m.Name())
}

func (s *Site) upgradeByVariable() {
	m := s.Holder("wiki")
	// A supervisor that is too slow to see the container.
	m.Says("edgeraft service stop wiki && " + SignalMain + "STOP edgeraft-service@wiki")
	m.Says(inWiki + "TAG=3 docker compose run --rm app true && " + SignalMain + "CONT edgeraft-service@wiki")
	m.Soon("edgeraft service status wiki", m.Name()+": not ready: its image 10.77.0.1:5000/wiki (2) is older")
	m.Says(inWiki + "docker compose up -d") // that is a rollback
	m = s.Holder("wiki")

	m.Says("edgeraft service stop wiki && systemctl stop edgeraft-service@wiki")
	m.Says(inWiki + "TAG=3 docker compose run --rm app true && systemctl start edgeraft-service@wiki")
	m.Soon("edgeraft service status wiki", m.Name()+": not ready: its image 10.77.0.1:5000/wiki (2) is older")
	m.Says("edgeraft service add wiki --accept 10.77.0.1:5000/wiki && edgeraft service start wiki && edgeraft service add wiki --accept=")
	m = s.Holder("wiki")
	m.Says(inWiki + "TAG=3 docker compose up -d")
	m.Soon("edgeraft status; true", "containers were started by hand")
	m.Says("systemctl restart edgeraft-service@wiki")
	m.Soon("edgeraft service status wiki", m.Name()+": not ready: its image 10.77.0.1:5000/wiki (2) is older")
	m.Says(inWiki+"tail -n 1 data/starts", "3")
	s.migrateOn(m, "sed -i s/TAG=2/TAG=3/ .env")
}

func (s *Site) upgradeAtRest() {
	m := s.wikiHolder()
	s.On(s.besides(m), "edgeraft service add wiki --fetch")
	s.Holder("wiki")
	m.Says(inWiki + "edgeraft service stop wiki && echo STEP=1 >>.env && docker compose create")
	m.Soon("cat /etc/edgeraft/services/wiki/compose.json", "STEP")
	m.Says("edgeraft service status wiki; true", "wiki: stopped")
	s.migrateOn(m, "sed -i /STEP/d .env")
}

// slowCompose delays each `up` of edgeraft for as long as /run/slow exists.
const slowCompose = `#!/bin/sh
case "$*" in */etc/edgeraft/*" up "*) while [ -e /run/slow ]; do echo $$ >/run/composing; sleep 0.1; done ;; esac
exec /usr/bin/docker "$@"
`

func (s *Site) upgradeInARace() {
	m := s.wikiHolder()
	m.Write("/usr/local/bin/docker", slowCompose)
	m.Says("chmod +x /usr/local/bin/docker")
	const stop = "edgeraft service stop wiki && "
	for _, race := range []struct{ name, before, trigger string }{
		{"end", "", "edgeraft service restart wiki"},
		{"start", stop, "edgeraft service start wiki"},
		{"boot", stop + "systemctl stop edgeraft-service@wiki && echo RACE=0 >>.env && docker compose create && ", "systemctl start edgeraft-service@wiki"},
	} {
		m.Says(inWiki + race.before + "rm -f /run/composing && touch /run/slow && systemd-run " + race.trigger)
		m.Soon("test -s /run/composing", "")
		s.migrateOn(m, "echo RACE="+race.name+" >>.env")
		m.Says("! test -e /proc/$(cat /run/composing) && rm /run/slow")
	}
	m.Says(stop + "rm /usr/local/bin/docker && systemctl stop edgeraft-service@wiki")
	s.migrateOn(m, "sed -i /RACE/d .env", func() { m.Says("systemctl start edgeraft-service@wiki") })
}

func (s *Site) upgradeWithoutQuorum() {
	m := s.wikiHolder()
	m.Says("sync")
	for _, each := range s.Machines {
		s.CutPower(each)
	}
	s.PowerOn(m)
	s.migrateOn(m, "echo ALONE=1 >>.env", func() {
		m.Soon("edgeraft service status wiki; true", "frozen until this device has the lock")
		s.PowerOn(s.besides(m)...)
	})
}

// migrateOn types `docker compose up -d` after an edit, while the service does not run, and then takes further steps.
func (s *Site) migrateOn(m *Machine, edit string, further ...func()) {
	m.Says(inWiki + edit + " && rm data/go-on data/migrated data/starts && docker compose up -d")
	for _, step := range further {
		step()
	}
	m.Soon("edgeraft service status wiki", "running on "+m.Name())
	m.Says(inWiki + "touch data/go-on")
	m.Soon(inWiki+"test -e data/migrated", "")
	if starts := m.Says(inWiki + "cat data/starts"); starts != "3" {
		s.T.Errorf("the migration was interrupted: %q", starts)
	}
	m.Soon("grep wiki:3 /etc/edgeraft/services/wiki/compose.json && ! grep STEP /etc/edgeraft/services/wiki/compose.json", "")
}
