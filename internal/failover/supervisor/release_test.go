package supervisor

import (
	"path/filepath"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// The files in testdata were written by the code of the release: scripts/make-fixtures.sh.

var releasedSpec = service.Spec{
	Name: "wiki", Units: []string{"db.service", "wiki.service"}, Compose: "/srv/wiki/compose.yaml", ComposeSum: "5e1f",
	Files: []string{"/etc/wiki"}, Data: []string{"/var/lib/wiki"}, Exclude: []string{"*.tmp"}, Check: "http://localhost/", Socket: true,
	Address: "192.168.1.5/24", TTLMS: 20_000, Prefer: "attic", MaxLossMS: 30_000, DataOverMQTT: true,
}

// releasedSpecs has the definition with all fields that each release knows.
func releasedSpecs() map[string]service.Spec {
	fourth := releasedSpec
	fourth.Freeze = true
	fourth.Fast = true
	fourth.Meant = []string{"/etc/hostname"}
	fourth.Project = &api.ComposeProject{Name: "pages", Profiles: []string{"search"}}
	return map[string]service.Spec{lab.ThirdRelease: releasedSpec, lab.FourthRelease: fourth}
}

func TestAcceptedDefinitionOfReleaseOpensWhole(t *testing.T) {
	for release, spec := range releasedSpecs() {
		got, err := failover.ReadAccepted(filepath.Join("testdata", release, "service.json"))
		want := failover.Accepted{Format: 1, Spec: spec, Agent: "/run/edgeraft/edgeraft.sock", Interface: "eth0", Follow: true, Yields: true}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v", release, got, err, want)
		}
	}
}

// A pinned service starts from this file alone, before the cluster answers.
func TestPinOfReleaseOpensWhole(t *testing.T) {
	for release, spec := range releasedSpecs() {
		pin, err := loadPin(filepath.Join("testdata", release, "pin.json"), func() *api.ServiceOrder { return nil })
		if err != nil {
			t.Fatal(err)
		}
		if !pin.Wanted() {
			t.Fatalf("%s: the service is not pinned", release)
		}
		want := storedPin{
			Lock: api.Lock{Name: "wiki", Owner: "device", OwnerName: "attic", Token: 11, TTLMS: 20_000, Address: "192.168.1.5/24", State: api.LockHeld, Pin: 12},
			Spec: spec,
		}
		want.Spec.PinnedTo = "device"
		want.Spec.Restarts = 2
		want.Spec.Version = 9
		held, _ := pin.Stored()
		if got := (storedPin{Lock: held, Spec: *pin.spec()}); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", release, got, want)
		}
	}
}
