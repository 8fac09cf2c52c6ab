package systemd

import "fmt"

const (
	blogImage = "10.77.0.1:5000/blog"
	inBlog    = "cd /srv/blog && "
	blogRuns  = "docker exec blog-app-1 env"
)

const blogProject = `services:
  job: {image: "` + blogImage + `:latest", command: "true"}
  app:
    image: "` + blogImage + `:latest"
    command: sleep 9999
    stop_signal: SIGKILL
    volumes: [./data:/data]
    depends_on: {job: {condition: service_completed_successfully}}
`

// releaseBlog leaves this machine as after `docker compose pull`.
func (m *Machine) releaseBlog(version string) {
	m.T.Helper()
	m.Says(fmt.Sprintf(`set -e; cd "$(mktemp -d)"; mkdir bin; cp /usr/bin/busybox bin/; chroot . /bin/busybox --install -s /bin
		tar c . | docker import --change 'ENV VERSION=<%s>' --change 'LABEL org.opencontainers.image.version=%[1]s' --change 'LABEL blog=1' - %s
		docker push %[2]s`, version, blogImage))
}

func (s *Site) imagesComeAndGo() {
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	const status = "edgeraft service status blog; true"
	for _, m := range s.Machines {
		m.Write("/srv/blog/compose.yaml", blogProject)
	}
	one.Soon("systemctl start docker-registry && curl -fsS localhost:5000/v2/", "")
	one.releaseBlog("2026.1.0b3")
	one.Says(inBlog + "docker compose up -d && edgeraft service add blog --compose . --data data")
	two.Says(inBlog + "docker compose pull && edgeraft service add blog --allow-pull")
	three.Says(inBlog + "docker compose pull && edgeraft service add blog")

	// Only the standby that may pull follows an update.
	one.releaseBlog("2026.1.0")
	one.Says(inBlog + "docker compose up -d")
	one.Soon(status, "device-3: not ready: its image "+blogImage+" (2026.1.0b3) is older")
	two.Soon("docker inspect "+blogImage, "<2026.1.0>")

	// The holder's image loses its tag, and the standbys lose the image.
	const prune = "docker system prune --all --force --filter label=blog"
	one.Says("docker tag " + blogImage + " " + blogImage + ":old && docker rmi " + blogImage)
	one.Says("systemctl restart edgeraft-service@blog")
	one.Soon(blogRuns, "<2026.1.0>")

	// A pull alone changes nothing on any device.
	one.releaseBlog("2026.2.0")
	container := one.Says("docker ps --quiet --filter name=blog-app")
	one.Says("docker rmi --force " + blogImage + ":old && docker rm blog-job-1 && systemctl restart edgeraft-service@blog")
	one.Soon(blogRuns, "<2026.1.0>")
	one.Says("docker ps --quiet --filter name=blog-app", container)
	one.Says("docker inspect blog-job-1", "<2026.1.0>")
	s.On(s.Machines[1:], prune+" | grep -i untagged")
	two.Soon("docker inspect "+blogImage, "<2026.1.0>")
	three.Says("edgeraft service add blog --allow-pull && docker inspect "+blogImage, "<2026.1.0>")

	one.Says("systemctl stop docker-registry && edgeraft service restart blog && "+blogRuns, "<2026.2.0>")
	one.Soon("edgeraft status; true", "cannot get the holder's images")
	one.Says("systemctl start docker-registry")
	s.Holder("blog")
	two.Says("edgeraft service move blog device-2 && "+blogRuns, "<2026.2.0>")

	// The containers of a person are made anew, also after a pull and a prune.
	two.Says(inBlog + "docker compose up -d")
	two.Soon("docker info | grep -q overlay2 || docker inspect localhost/edgeraft:blog.app", "")
	two.releaseBlog("2026.3.0")
	two.Soon("! docker inspect localhost/edgeraft:blog.app localhost/edgeraft:blog.job | grep '<2026.2.0>'", "")
	two.Says("edgeraft service pin blog && " + prune + " && systemctl restart edgeraft-service@blog")
	two.Soon(blogRuns, "<2026.2.0>")
	two.Says("edgeraft service unpin blog && edgeraft service stop blog")
}

const preparedProject = `services:
  db: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL}
  job: {image: tool, command: "true", depends_on: [db]}
  app: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, depends_on: {job: {condition: service_completed_successfully}}}
`

// A plain device does not need a finished job after a boot.
func (s *Site) jobIsPruned() {
	const makeTool = `printf 'FROM lab/busybox\nLABEL tool=%d\n' | DOCKER_BUILDKIT=0 docker build --tag tool -`
	const restart = "systemctl restart edgeraft-service@prepared"
	const runs = "docker exec prepared-app-1 true && docker exec prepared-db-1 true && edgeraft service status prepared"
	m := s.Machines[2]
	m.Write("/srv/prepared/compose.yaml", preparedProject)
	m.Says(fmt.Sprintf(makeTool, 1) + " && cd /srv/prepared && edgeraft service add prepared --compose . && docker compose up -d")
	m.Soon(`grep '"done"' /etc/edgeraft/services/prepared/parts.json && `+runs, "prepared: running")
	m.Says("docker system prune --all --force --filter label=tool && ! docker image inspect tool && " + restart)
	m.Soon(runs, "prepared: running")
	m.Says(fmt.Sprintf(makeTool, 2) + " && " + restart)
	m.Soon(runs, "prepared: running")
	m.Says("! docker inspect prepared-job-1 && edgeraft service restart prepared && docker inspect prepared-job-1", `"tool": "2"`)
	m.Says("edgeraft service remove prepared")
}

const builtProject = `services:
  app: {image: myapp, build: ., command: sleep 9999, stop_signal: SIGKILL, volumes: [./data:/data]}
`

// The standby builds later than the holder.
func (s *Site) imagesOfEachDevice() {
	one, two := s.Machines[0], s.Machines[1]
	for _, m := range []*Machine{one, two} {
		m.Write("/srv/built/compose.yaml", builtProject)
		m.Write("/srv/built/Dockerfile", "FROM lab/busybox\nENV BUILT=here\n")
		m.Says("cd /srv/built && mkdir data && DOCKER_BUILDKIT=0 docker build --tag myapp . && edgeraft service add built --compose . --data data")
	}
	s.Holder("built", one, two)
	one.Says("edgeraft service move built device-2")
	s.Holder("built", one, two)
	one.Says("edgeraft service move built device-1 && ! edgeraft service status built | grep older")
}
