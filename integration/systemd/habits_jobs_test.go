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

// The container of web is a person's, so the files with the newer tag do not become the accepted ones.
func (s *site) upgradeOfTheJobAlone() {
	const inTill = "cd /srv/till && "
	m := s.machines[0]
	m.write("/srv/till/compose.yaml", jobProject)
	m.says(inTill + "mkdir data && touch data/go-on && echo TAG=1 >.env && edgeraft service add till --compose . --data data")
	m.says(inTill + "echo TAG=2 >.env && docker compose up -d")
	m.soon("grep wiki:2 /etc/edgeraft/services/till/compose.json && edgeraft service status till", "till: running")
	m.says(inTill + "echo TAG=3 >.env && docker compose up -d migrate && : >data/starts")
	m.says("kill -KILL $(docker inspect -f '{{.State.Pid}}' till-web-1)")
	m.soon("edgeraft service status till; true", "the container web is older than its migration")
	m.says(inTill + "TAG=2 docker compose create migrate && systemctl restart edgeraft-service@till") // that is no rollback
	m.soon("edgeraft service status till; true", "(2) is older than the one that has used the data (3)")
	m.says(inTill + "test ! -s data/starts && docker compose up -d")
	m.soon("grep wiki:3 /etc/edgeraft/services/till/compose.json && edgeraft service status till", "till: running")
	m.says("edgeraft service remove till")
}
