package supervisor

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/memory"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// releasedShop unpacks what the real supervisor of a release has stored on a device, after `docker compose stop app`
// on the holder: scripts/make-fixtures.sh.
func releasedShop(t *testing.T, release, device string) (failover.Root, service.Spec) {
	t.Helper()
	root := failover.Root(t.TempDir())
	archive := filepath.Join("testdata", release, device+".tar.gz")
	if out, err := exec.Command("tar", "-xzf", archive, "-C", string(root)).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", archive, err, out)
	}
	accepted, err := root.LoadAccepted("shop")
	if err != nil {
		t.Fatal(err)
	}
	expectWholeFile(t, &accepted, root.Path(failover.AcceptedFile("shop")))
	return root, accepted.Spec
}

// forEachProject checks each release that has stored the shop.
func forEachProject(t *testing.T, check func(t *testing.T, release string)) {
	for _, release := range []string{lab.FifthRelease, lab.SixthRelease, lab.LastRelease} {
		t.Run(release, func(t *testing.T) { check(t, release) })
	}
}

// expectWholeFile fails unless loaded has every field of a JSON file, with its value.
func expectWholeFile[T any](t *testing.T, loaded *T, path string) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	decoder := json.NewDecoder(file)
	decoder.DisallowUnknownFields()
	var stored T
	if err := decoder.Decode(&stored); err != nil {
		t.Fatalf("decode %s: %v", path, err)
	}
	if !reflect.DeepEqual(loaded, &stored) {
		t.Errorf("%s is loaded as %+v, want %+v", path, loaded, stored)
	}
}

func TestStoppedPartOfReleaseStaysDown(t *testing.T) {
	root, spec := releasedShop(t, lab.FifthRelease, "holder")
	t.Run("after a restart of the supervisor", func(t *testing.T) { expectStoppedApp(t, root, spec) })
	if err := os.Remove(root.Path(failover.RuntimeDir + "/shop/wait.json")); err != nil {
		t.Fatal(err)
	}
	t.Run("after a boot", func(t *testing.T) { expectStoppedApp(t, root, spec) })
}

func expectStoppedApp(t *testing.T, root failover.Root, spec service.Spec) {
	resolved, err := os.ReadFile(root.Path(failover.ComposeFile("shop")))
	if err != nil {
		t.Fatal(err)
	}
	shop, err := compose.New(spec, resolved)
	if err != nil {
		t.Fatal(err)
	}
	if got := shop.Parts(); !slices.Equal(got, []string{"app", "db", "seed"}) {
		t.Errorf("the parts are %q", got)
	}
	f := reconcile.Facts{HasData: true}
	for _, name := range shop.Parts() {
		f.Parts = append(f.Parts, reconcile.Part{Key: name, Name: name, State: reconcile.Stopped, Container: name, Start: "1"})
	}
	file := memory.File{Root: root, Name: "shop"}
	m := reconcile.Decide(f, file.Inherit(f, 7, 0)).Memory
	if !slices.Equal(m.Held(), []string{"app"}) || !m.Notes["seed"].Done {
		t.Errorf("app is to stay down, db to run, and seed is done: %+v", m)
	}
	type stored struct {
		Images []api.UsedImage
		IDs    map[string]string
		Jobs   []string
	}
	inherited := stored{m.Floors, map[string]string{}, []string{"seed"}}
	for name, n := range m.Notes {
		inherited.IDs[name] = n.Image.ID
	}
	expectWholeFile(t, &inherited, root.Path(failover.AcceptedDir+"/shop/images.json"))
}

func TestLastHoldOfReleaseOpensWhole(t *testing.T) {
	forEachProject(t, func(t *testing.T, release string) {
		root, _ := releasedShop(t, release, "holder")
		var last lastHoldFile
		last.load(root.Path(failover.LastHoldFile("shop")))
		expectWholeFile(t, last.hold.Load(), last.path)
	})
}

func TestHoldersProfileOfReleaseOpensWhole(t *testing.T) {
	forEachProject(t, func(t *testing.T, release string) {
		root, spec := releasedShop(t, release, "standby")
		r := openReference(nil, spec, root.Path(failover.ReferenceFile("shop")), root.Path(failover.ProvenFile("shop")))
		expectWholeFile(t, r.theirs, r.path)
	})
}

func TestDefinitionAndPinOfLaterReleasesOpenWhole(t *testing.T) {
	forEachProject(t, expectDefinitionAndPin)
}

func expectDefinitionAndPin(t *testing.T, release string) {
	dir := filepath.Join("testdata", release)
	accepted, err := failover.ReadAccepted(dir + "/service.json")
	if err != nil {
		t.Fatal(err)
	}
	expectWholeFile(t, &accepted, dir+"/service.json")
	pin, err := loadPin(dir+"/pin.json", func() *api.ServiceOrder { return nil })
	if err != nil {
		t.Fatal(err)
	}
	if !pin.Wanted() {
		t.Fatal("the service is not pinned")
	}
	held, _ := pin.Stored()
	expectWholeFile(t, &storedPin{Lock: held, Spec: *pin.spec()}, dir+"/pin.json")
}
