package systemd

import (
	"fmt"
	"regexp"
	"strings"
)

const hookProject = `services:
  app:
    image: lab/busybox
    command: sleep 9999
    stop_signal: SIGKILL
    ulimits: {core: 0}
    volumes: [./data:/data]
    post_start: [{command: "sh -c 'cat /proc/self/cgroup >/data/group'"}]
    cgroup: host
`

const (
	inHook     = "cd /srv/hook && "
	hookLine   = "    pre_start: [{image: tool, command: touch /data/hooked}]\n"
	acceptHook = "--accept services.app.pre_start"
)

func (s *Site) upgradeOfCompose() {
	m := s.Machines[0]
	m.Write("/srv/hook/compose.yaml", strings.Replace(hookProject, "post_start", "x-later", 1)+"    configs: [{source: a, mode: 0440}]\nconfigs: {a: {content: a}}\n")
	m.refuses(inHook+"DOCKER_HOST=unix:///srv/hook/docker.sock edgeraft service add hook --compose .", "--accept docker-context")
	m.Says(`useradd -m ann && chown ann /srv/hook/compose.yaml &&
		su - ann -c 'docker context create own --docker host=unix:///home/ann/docker.sock && docker context use own'`)
	m.refuses(inHook+"edgeraft service add hook --compose .", "the Docker context of ann")

	m.Says(inHook + "mkdir data && chown root compose.yaml && rm " + localCompose + " && edgeraft service add hook --compose . --data data && " + installNewestCompose)
	const build = "docker export hook-app-1 | docker import - lab/busybox"
	m.Says(inHook + "docker tag lab/busybox tool && " + build + " && edgeraft service restart hook")
	m.keeps("docker inspect -f '{{.Id}} {{.State.StartedAt}}' hook-app-1", func() {
		m.Says(inHook + "docker compose up -d && edgeraft service add hook")
	})
	m.Says("docker tag tool lab/busybox && edgeraft service remove hook --yes")
}

func (s *Site) hookOutsideTheFence() {
	one, two := s.Machines[0], s.Machines[1]
	one.Write("/srv/hook/compose.yaml", hookProject+hookLine)
	one.refuses(inHook+"docker compose down && edgeraft service add hook --compose . --accept /srv/hook/data", acceptHook)
	one.Write("/srv/hook/compose.yaml", hookProject)
	one.Says(inHook+"edgeraft service add hook --compose . --accept /srv/hook/data && cat data/group", "edgeraft-hook.slice")

	one.Write("/srv/hook/compose.yaml", hookProject+hookLine)
	one.Says(inHook + "docker compose up -d")
	one.Soon("edgeraft status --json; true", acceptHook)
	one.Says("! grep pre_start /etc/edgeraft/services/hook/compose.json && edgeraft service add hook " + acceptHook)

	// Without the acceptance, it is as release 0.5 has left it.
	one.Says("edgeraft service add hook --accept= --accept /srv/hook/data", "runs here", acceptHook)
	one.Soon("edgeraft status --json; true", "A part of hook may go on running")
	two.Write("/srv/hook/compose.yaml", hookProject+hookLine)
	two.refuses("edgeraft service add hook", "the image tool")
	two.Says("docker tag lab/busybox tool && edgeraft service add hook", "ready standby")
	two.Says("docker rmi tool && systemctl restart edgeraft-service@hook")
	one.Soon("edgeraft service status hook; true", "not ready: the image tool")
	two.Says("edgeraft service remove hook")
	one.Says("edgeraft service remove hook")
}

const lanProject = `services:
  dns: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, volumes: [cache:/cache], networks: {proxy: {}, lan: {ipv4_address: 10.78.0.53}}}
networks: {lan: {external: true}, proxy: {external: true}}
volumes: {cache: {external: true}}
`

var typedAdvice = regexp.MustCompile("type `(.*?)`")

// followAdvice types the commands that a command prints, whether it fails or not.
func (m *Machine) followAdvice(line string) {
	m.T.Helper()
	said, _ := m.Shell(line)
	m.T.Log(said)
	for _, advice := range typedAdvice.FindAllStringSubmatch(said, -1) {
		m.Says(advice[1])
	}
}

func (s *Site) externalNetworks() {
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	for _, m := range s.Machines {
		m.Write("/srv/dns/compose.yaml", lanProject)
	}
	s.OnAll("ip link add lan0 up type bridge")
	one.refuses("edgeraft service add dns --compose /srv/dns", "`sudo docker network inspect lan` shows")
	one.Says(`docker network create -d macvlan -o parent=lan0 --subnet 10.78.0.0/24 --gateway 10.78.0.254 --ip-range 10.78.0.32/27 --aux-address host=10.78.0.33 lan &&
		docker network create proxy && docker volume create -o type=tmpfs -o device=tmpfs -o o=size=1m,uid=1 cache && edgeraft service add dns --compose /srv/dns`)

	three.Says("docker network create lan && docker network create proxy && docker volume create cache && edgeraft service add dns")
	one.Soon("edgeraft service status dns; true", "the driver of its network lan is bridge")
	three.followAdvice("edgeraft service add dns --dry-run")
	two.followAdvice("edgeraft service add dns")
	two.Says("edgeraft service add dns")
	s.Holder("dns")
	const objects = "docker network inspect -f '{{.Driver}} {{.Options}} {{json .IPAM}}' lan && docker volume inspect -f '{{.Options}}' cache"
	for _, m := range s.besides(one) {
		m.Says(objects, one.Says(objects))
	}
	one.Says("edgeraft service move dns device-3", "device-3")
}

const tunnelProject = `services:
  vpn: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: none}
  app: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: "service:vpn", configs: [{source: c, target: /conf/c}]}
configs: {c: {content: inline}}
`

// On a plain device, neither `up -d vpn` nor a restart would replace a container.
func (s *Site) replacedContainers() {
	const network = "$(docker exec guest-%s readlink /proc/1/ns/net)"
	shares := func(app string) string { return fmt.Sprintf("own="+network+" && test $own = "+network, app, "vpn-1") }
	m := s.Machines[1]
	m.Write("/srv/guest/compose.yaml", tunnelProject)
	m.Says("cd /srv/guest && edgeraft service add guest --compose . && docker compose up -d vpn")
	m.Soon(shares("app-1")+" && edgeraft service status guest", "guest: running")
	m.Says("cd /srv/guest && docker compose up -d --scale app=2 && docker stop guest-app-1 && systemctl restart edgeraft-service@guest")
	m.Soon(shares("app-2")+" && edgeraft service status guest", "the container app waits")
	m.Says("! docker exec guest-app-1 true && docker start guest-app-1 && docker exec guest-app-1 cat /conf/c", "inline")
	m.Says("edgeraft service remove guest")
}

const trioProject = `configs: {e: {content: "$E "}}
services:
  a: &part {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: none, env_file: .env, configs: [e]}
  b: *part
  c: *part
  tied: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: none, env_file: .env, volumes_from: [a], ipc: "service:host"}
  host: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: none, ipc: shareable}
`

// Each edit is for several parts, and is applied to one.
func (s *Site) partlyAppliedEdits() {
	m := s.Machines[2]
	m.Write("/srv/trio/compose.yaml", trioProject)
	m.Says("cd /srv/trio && echo E=first >.env && docker compose up -d && docker exec trio-a-1 sh -c 'printf edited >/e'")
	m.refuses("edgeraft service add trio --compose /srv/trio", "--accept /e")
	m.Says("edgeraft service add trio --compose /srv/trio --accept /e --dry-run")
	m.Says("docker exec trio-a-1 sh -c 'printf \"first \" >/e' && edgeraft service add trio --compose /srv/trio")
	m.Says("cd /srv/trio && echo E=second >.env && echo '  later: *part' >>compose.yaml &&" +
		" sed -i 's/c: .part/c: {<<: *part, depends_on: [later]}/' compose.yaml && docker compose up -d b")
	m.Soon("cat /etc/edgeraft/services/trio/compose.json", "second")
	m.Says("cd /srv/trio && echo E=third >.env && docker compose up -d a")
	m.Soon("edgeraft service status trio; true", "the files are not adopted")
	m.Says("systemctl restart edgeraft-service@trio")
	m.Soon("for part in a b c tied; do docker exec trio-$part-1 true || exit; done", "")
	m.Says("for part in a b c tied; do docker exec trio-$part-1 env | grep ^E=; done | xargs", "E=third E=second E=first E=first")
	m.Says("for part in a b c; do docker exec trio-$part-1 cat /e; done", "third second first")
	m.Says("! docker inspect trio-later-1")
	m.Soon("edgeraft service status trio", "the container later waits")
	m.Says("docker inspect -f '{{.HostConfig.CgroupParent}}' trio-a-1", "edgeraft-trio.slice")
	m.Says("edgeraft service restart trio && docker exec trio-c-1 cat /e", "second")
	m.Says("edgeraft service remove trio")
}

// The owner tires of a container that waits for the lock.
func (s *Site) removalInOutage() {
	const policy = "docker inspect -f '<{{.HostConfig.RestartPolicy.Name}}>' lone-app-1"
	m := s.Machines[2]
	m.Write("/srv/lone/compose.yaml", "services:\n  app: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: none, restart: always}\n")
	m.Says("edgeraft service add lone --compose /srv/lone")
	s.Net.Unplug(m.Number, true)
	defer s.Net.Unplug(m.Number, false)
	m.Soon("journalctl --unit edgeraft-service@lone", "the lock was lost")
	m.Says("cd /srv/lone && docker compose up -d")
	m.Soon(policy, "<no>")
	m.Soon("cat /sys/fs/cgroup/system.slice/docker-$(docker inspect -f '{{.Id}}' lone-app-1).scope/cgroup.events", "frozen 1")
	m.Says("edgeraft service remove lone --yes")
	m.Says(policy, "<always>")
}
