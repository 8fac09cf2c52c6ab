package systemd

import "strings"

const jobProject = `services:
  db: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, healthcheck: {test: [CMD, "true"], interval: 500ms}}
  migrate: {image: "10.77.0.1:5000/wiki:${TAG}", command: "true", depends_on: [db]}
  web:
    image: 10.77.0.1:5000/wiki:${TAG}
    volumes: [./data:/data]
    depends_on: {migrate: {condition: service_completed_successfully}}
`

const inShop = "cd /srv/shop && "

func (s *Site) migrationJob() {
	m := s.Machines[0]
	m.Write("/srv/shop/compose.yaml", jobProject)
	m.Says(inShop + "echo TAG=1 >.env && docker compose up -d && edgeraft service add shop --compose . --data data")
	m.Says(inShop + "echo TAG=2 >.env && docker compose run --detach --no-deps --name job migrate sleep 9999")
	m.Says("kill -KILL $(docker inspect -f '{{.State.Pid}}' shop-web-1)")
	m.Soon("edgeraft service status shop", "is older than one of `docker compose run`")
	m.Says("docker inspect -f '{{.State.Running}}' shop-db-1 && docker rm --force job", "true")
	m.Soon("edgeraft service status shop", m.Name()+": not ready: its image 10.77.0.1:5000/wiki (1) is older")
	m.Says(inShop + "touch data/go-on && docker compose up -d")
	m.Soon("grep wiki:2 /etc/edgeraft/services/shop/compose.json && edgeraft service status shop", "shop: running")
	if starts := m.Says(inShop + "xargs <data/starts"); !strings.HasSuffix(starts, "1 2") || strings.Count(starts, "1") != 2 {
		s.T.Errorf("these versions have started: %s", starts)
	}
}

// The job runs for as long as the file hold exists, and then fails if the file fail does.
func (s *Site) upgradeByAdd() {
	m := s.Machines[0]
	project := strings.Replace(jobProject, `command: "true"`,
		`volumes: [./data:/data], command: "sh -c 'echo job >>/data/starts; while [ -e /data/hold ]; do sleep 0.1; done; test ! -e /data/fail'"`, 1)
	m.Write("/srv/shop/compose.yaml", project)
	m.Says(inShop + "echo TAG=3 >.env && rm data/* && touch data/hold data/fail && systemd-run edgeraft service add shop")
	m.Soon(inShop+"grep job data/starts && grep -r $(docker inspect -f '{{.Id}}' shop-migrate-1) /run/edgeraft-services.annexed", "")
	m.Says(inShop + "docker compose up --no-start && rm data/hold")
	m.Soon("edgeraft service status shop", "shop: failing on device-1: the container migrate waits for `docker compose up -d`")
	m.Says("systemctl restart edgeraft-service@shop")
	m.Soon("edgeraft service status shop", "shop: failing on device-1: a migration has not finished")

	// The command makes one more attempt, and so does a standby.
	m.Says("edgeraft service add shop; true")
	m.Soon("edgeraft service status shop", "shop: failing on device-1: the container migrate waits for")
	first := m
	m = s.Machines[1]
	m.Write("/srv/shop/compose.yaml", project)
	m.Says(inShop + "echo TAG=3 >.env && edgeraft service add shop")
	m.Soon("edgeraft service status shop", "device-2: ready")
	first.Says("edgeraft service remove shop --yes")
	m.Soon("edgeraft service status shop", "shop: failing on device-2: the container migrate waits for")

	m.Says(inShop + "rm data/fail && echo '  new: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL}' >>compose.yaml")
	m.Says(inShop + "docker compose up -d && edgeraft service add shop; touch data/go-on")
	m.Soon(inShop+"test -e data/migrated && edgeraft service status shop", "shop: running")
	if starts := m.Says(inShop + "xargs <data/starts"); starts != "job job job job 3" {
		s.T.Errorf("a migration was interrupted or repeated: %s", starts)
	}
	m.Soon("edgeraft service status shop --json >/run/shop && ! grep unfinished /run/shop", "")

	// A local build has no order.
	m.Says("docker tag 10.77.0.1:5000/wiki:3 pulled")
	const build = "docker export shop-web-1 | docker import --change 'ENV VERSION=4' --change 'CMD [\"/entry\"]' - 10.77.0.1:5000/wiki:3"
	made := m.Says(inShop + build + " >/dev/null && edgeraft service restart shop >/dev/null && docker compose ps --quiet web")
	m.Says(inShop+"docker compose up -d && docker compose ps --quiet web && docker exec shop-web-1 env", made, "VERSION=4")

	// Beside a stopped part, the others return with the images that they had.
	m.Says(inShop + "docker compose stop new && " + strings.Replace(build, "VERSION=4", "VERSION=5", 1))
	m.Soon("cat /run/edgeraft-services/shop/parts.json", `"new":{"hold"`)
	m.Says("systemctl restart edgeraft-service@shop")
	m.Soon("edgeraft service status shop | grep 'the container new' && docker exec shop-web-1 env", "VERSION=4")
	m.Says(inShop + "! grep 5 data/starts")
	m.Says("edgeraft service remove shop && docker tag pulled 10.77.0.1:5000/wiki:3")
}

// The container of web is a person's, so the files with the newer tag do not become the accepted ones.
func (s *Site) upgradeOfTheJobAlone() {
	const inTill = "cd /srv/till && "
	m := s.Machines[0]
	m.Write("/srv/till/compose.yaml", jobProject)
	m.Says(inTill + "mkdir data && touch data/go-on && echo TAG=1 >.env && edgeraft service add till --compose . --data data")
	m.Says(inTill + "echo TAG=2 >.env && docker compose up -d")
	m.Soon("grep wiki:2 /etc/edgeraft/services/till/compose.json && edgeraft service status till", "till: running")
	m.Says(inTill + "echo TAG=3 >.env && docker compose up -d migrate && : >data/starts")
	m.Says("kill -KILL $(docker inspect -f '{{.State.Pid}}' till-web-1)")
	m.Soon("edgeraft service status till; true", "the container web is older than its migration")
	m.Says(inTill + "TAG=2 docker compose create migrate && systemctl restart edgeraft-service@till") // that is no rollback
	m.Soon("edgeraft service status till; true", "(2) is older than the one that has used the data (3)")
	m.Says(inTill + "test ! -s data/starts && docker compose up -d")
	m.Soon("grep wiki:3 /etc/edgeraft/services/till/compose.json && edgeraft service status till", "till: running")
	m.Says("edgeraft service remove till")
}
