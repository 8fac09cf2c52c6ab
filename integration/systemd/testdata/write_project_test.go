package fixtures

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
)

const shop = `x-part: &part
  image: lab/busybox
  init: true
  network_mode: none
  volumes: [./data:/data]
services:
  seed:
    <<: *part
    command: [touch, /data/seeded]
  db:
    <<: *part
    restart: always
    command: [sleep, "100000"]
  app:
    <<: *part
    restart: unless-stopped
    depends_on: [db]
    command: [sleep, "100001"]
`

// records names the files in which a supervisor notes a finished job and a stopped part, and a text that shows each note.
type records struct {
	done, doneMark string
	held, heldMark string
}

func TestMain(m *testing.M) { systemd.Main(m) }

// scripts/make-fixtures.sh runs this file. It stores the files of a release's real supervisors, for
// internal/failover/supervisor/release_project_test.go.
func TestWriteProject(t *testing.T) {
	release := os.Getenv("RELEASE")
	files := records{done: "parts.json", doneMark: `"done"`, held: "parts.json", heldMark: `"hold"`}
	if release == lab.FifthRelease {
		files = records{done: "images.json", doneMark: `"jobs"`, held: "wait.json", heldMark: "app"}
	}
	s := systemd.NewCustomSite(t, systemd.Newest, release, func(*systemd.Machine) {})
	holder := s.Machines[0]
	standby := s.Machines[1]
	for _, m := range []*systemd.Machine{holder, standby} {
		m.Write("/srv/shop/compose.yaml", shop)
		m.Says("edgeraft access add shop --read prices/")
	}
	holder.Write("/srv/shop/data/stock", "5\n")
	holder.Says("edgeraft service add shop --compose /srv/shop --data /srv/shop/data --access shop --allow-fetch")
	standby.Says("edgeraft service add shop")
	s.Holder("shop", holder, standby)
	holder.Soon("cat /etc/edgeraft/services/shop/"+files.done, files.doneMark)
	holder.Says("cd /srv/shop && docker compose stop app")
	holder.Soon("edgeraft service status shop", "the container app was stopped")
	holder.Soon("cat /etc/edgeraft/services/shop/"+files.held, files.heldMark)
	standby.Soon("test -s /etc/edgeraft/services/shop/holder.json", "")

	store(t, holder, "holder.tar.gz", "etc/edgeraft/services run/edgeraft-services/shop/"+files.held)
	store(t, standby, "standby.tar.gz", "etc/edgeraft/services")
}

func store(t *testing.T, m *systemd.Machine, name, paths string) {
	t.Helper()
	archive, err := m.Inside(t.Context(), "sh", "-c", "tar -czC / "+paths).Output()
	if err != nil {
		t.Fatalf("pack the files of %s: %v", m.Name(), err)
	}
	if err := os.WriteFile(filepath.Join(os.Getenv("FIXTURES"), name), archive, 0o644); err != nil {
		t.Fatal(err)
	}
}
