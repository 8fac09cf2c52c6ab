package supervisor

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// scripts/make-fixtures.sh runs this file in the checkout of a release. release_test.go reads the result.
func TestWriteFixtures(t *testing.T) {
	out := os.Getenv("FIXTURES")
	spec := service.Spec{
		Name: "wiki", Units: []string{"db.service", "wiki.service"}, Compose: "/srv/wiki/compose.yaml", ComposeSum: "5e1f",
		Files: []string{"/etc/wiki"}, Data: []string{"/var/lib/wiki"}, Exclude: []string{"*.tmp"}, Check: "http://localhost/", Socket: true,
		Address: "192.168.1.5/24", TTLMS: 20_000, Prefer: "attic", PinnedTo: "device", Restarts: 2, MaxLossMS: 30_000, DataOverMQTT: true,
		Version: 9,
	}
	// A release ignores the fields that it does not have.
	later := `{"freeze": true, "fast": true, "meant": ["/etc/hostname"], "project": {"name": "pages", "profiles": ["search"]},
		"on_stop": "wait", "data_links": {"/srv/pages": "/var/lib/wiki"}}`
	if err := json.Unmarshal([]byte(later), &spec); err != nil {
		t.Fatal(err)
	}
	accepted, err := failover.Accepted{Spec: spec, Agent: "/run/edgeraft/edgeraft.sock", Interface: "eth0", Follow: true, Yields: true}.Encode()
	pin := &pinFile{path: filepath.Join(out, "pin.json"), order: func() *api.ServiceOrder { return &api.ServiceOrder{Spec: &spec} }}
	held := api.Lock{Name: "wiki", Owner: "device", OwnerName: "attic", Token: 11, TTLMS: 20_000, Address: spec.Address, State: api.LockHeld, Pin: 12}
	err = errors.Join(err, os.MkdirAll(out, 0o755), os.WriteFile(filepath.Join(out, "service.json"), accepted, 0o644), pin.Store(held))
	if err != nil {
		t.Fatal(err)
	}
}
