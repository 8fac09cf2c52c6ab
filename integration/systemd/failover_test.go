package systemd

import "testing"

// volumeServerFile serves the files of a volume.
const volumeServerFile = `services:
  web:
    image: lab/busybox
    command: [httpd, -f, -p, "8080", -h, /notes]
    stop_signal: SIGKILL
    ports: ["8080:8080"]
    volumes: [notes:/notes]
volumes:
  notes:
`

// This is the one pass under systemd that scripts/test.sh makes for every change, so it has a single fault.
// The package is installed, and a unit and a Compose project fail over with their data and virtual IPs.
func TestUnitAndProjectFailOverWithTheirData(t *testing.T) {
	t.Parallel()
	const redis = "redis-cli -h 10.77.0.72 "
	unit := Stock{Name: "redis-server", Client: redis + "get door | grep -x closed"}
	project := Stock{Name: "notes", Client: "curl -fsS http://10.77.0.75:8080/door | grep -x closed"}
	s := NewSite(t, Newest)
	first, standbys := s.Machines[0], s.Machines[1:]

	s.step("add", func() {
		for _, m := range s.Machines {
			m.Write("/srv/notes/compose.yaml", volumeServerFile)
		}
		s.OnAll(`printf 'appendonly yes\nappendfsync always\n' >>/etc/redis/redis.conf`)
		first.Says("systemctl start redis-server && docker compose --file /srv/notes/compose.yaml up -d")
		first.Says("edgeraft service add redis-server --data auto --ip 10.77.0.72/24", "runs here")
		first.Says("edgeraft service add notes --compose /srv/notes/compose.yaml --data auto --ip 10.77.0.75/24", "runs here")
		s.On(standbys, "edgeraft service add --all")
		s.Holder(unit.Name)
		s.Holder(project.Name)
	})
	s.step("write after the first copy", func() {
		first.Soon(redis+"set door closed", "OK")
		first.Says("docker exec notes-web-1 sh -c 'echo closed >/notes/door'")
		s.AwaitCopies(unit.Name)
		s.AwaitCopies(project.Name)
	})
	s.step("power cut", func() {
		s.CutPower(first)
		s.served([]Stock{unit, project}, standbys...)
	})
}
