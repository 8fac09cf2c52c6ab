package systemd

import "testing"

// saverProject notes each signal. Its app takes seconds to save, and gives up at a second SIGTERM, as Home Assistant does.
const saverProject = `x-part: &part
  image: lab/busybox
  restart: always
  network_mode: none
  volumes: [./data:/data, /var/log/$COMPOSE_PROJECT_NAME:/var/log/notes]
services:
  app:
    <<: *part
    depends_on: [db]
    stop_grace_period: 30s
    command:
      - sh
      - -c
      - |
        cd /var/log/notes
        trap 'trap "echo aborted >>app; exit" TERM; sleep 7 & wait $$!; echo saved >>app; exit' TERM
        cat /data/text >shown
        sleep 100000 & wait
  db:
    <<: *part
    stop_signal: SIGUSR1
    command:
      - sh
      - -c
      - |
        cd /var/log/notes
        trap 'echo TERM >>db; exit' TERM
        trap 'echo USR1 >>db; cp app before-db; exit' USR1
        sleep 100000 & wait
`

const strandedProject = `services:
  app: {image: lab/busybox, command: sleep 9999, stop_signal: SIGKILL, network_mode: none, volumes: [./notes.db:/notes.db, /index, ./data:/data]}
`

// The owner of a Compose project sets no option, and gets what a plain device would give.
func TestDefaultsOfProjects(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	for _, m := range s.Machines {
		m.Write("/srv/saver/compose.yaml", saverProject)
	}
	one.Write("/srv/plainsaver/compose.yaml", saverProject)
	const start = "cd /srv/$name && docker compose up -d && cat /var/log/$name/shown"
	one.besidePlain("saver", "mkdir -p /srv/$name/data && echo first >/srv/$name/data/text && "+start, "first")

	s.step("service add leaves no data behind", func() {
		two.Write("/srv/stranded/compose.yaml", strandedProject)
		two.Says("cd /srv/stranded && echo row >notes.db && docker compose up -d")
		offer := two.offerAfter("edgeraft service add stranded --compose /srv/stranded --data auto --dry-run")
		two.Says(offer, "--accept=/srv/stranded/notes.db --accept=/index")
		two.Says("cd /srv/stranded && docker compose down")

		one.Says(one.offerAfter("edgeraft service add saver --compose /srv/saver"), "--data=/srv/saver/data --freeze\n")
		s.On(s.Machines[1:], "edgeraft service add saver")
		s.Holder("saver")
	})
	s.step("stop, restore, start", func() {
		one.besidePlain("saver", "cd /srv/$name && docker compose stop", "")
		two.Soon("edgeraft service status saver; true", "waits for `docker")
		one.besidePlain("saver", "echo restored >/srv/$name/data/text && cd /srv/$name && docker compose start && cat /var/log/$name/shown", "restored")
		s.Holder("saver")
	})
	s.step("a shutdown", func() {
		one.Says("rm /var/log/*saver/*")
		one.powerOff()
		s.Holder("saver", two, three)
		s.PowerOn(one)
		one.besidePlain("saver", "echo \"<$(cat /var/log/$name/app /var/log/$name/db | xargs)>\"", "<saved USR1>")
		one.Says("cat /var/log/saver/before-db", "saved")
	})
	s.step("systemctl stop docker", func() {
		s.Holder("saver").Says("edgeraft service pin saver && edgeraft service unpin saver") // It does not return during this step.
		holder := s.Holder("saver")
		stopped := []*Machine{holder, Without(s.Machines, holder)[0]}
		holder.Says("rm -f /var/log/*saver/*")
		s.On(stopped, "systemctl stop docker")
		holder.Says("cat /var/log/saver/app /var/log/saver/db | xargs", "saved USR1")
		s.Holder("saver", Without(s.Machines, holder)[1])
		for _, m := range stopped {
			m.Soon("edgeraft service status saver | grep "+m.Name(), "docker.service is stopped")
			m.Says("systemctl is-active docker; true", "inactive")
		}
		s.On(stopped, "systemctl start docker")
		s.Holder("saver")
	})
	const runsNothing = "docker info >/dev/null && ! docker ps --format '{{.Names}}' | grep ^saver-"
	s.step("up -d on a standby", func() {
		standby := Without(s.Machines, s.Holder("saver"))[1]
		_, _ = standby.Shell("cd /srv/saver && docker compose up -d") // fails if the supervisor is faster
		standby.Soon(runsNothing, "")
	})
	s.step("up -d on the holder, a removal and a boot", func() {
		holder := s.Holder("saver")
		holder.Says("cd /srv/saver && docker compose up -d")
		s.Holder("saver")
		holder.Says("dpkg --remove edgeraft")
		holder.powerOff()
		s.PowerOn(holder)
		holder.Says(runsNothing)
	})
}
