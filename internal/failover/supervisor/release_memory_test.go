package supervisor

import (
	"os"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/memory"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

const (
	memoryInRun  = failover.RuntimeDir + "/shop/parts.json"
	memoryOnCard = failover.AcceptedDir + "/shop/parts.json"
)

// loadMemory expects that the memory of the shop comes whole from the file at path, and has seen the last `service add`.
func loadMemory(t *testing.T, root failover.Root, path string) reconcile.Memory {
	t.Helper()
	file := memory.File{Root: root, Name: "shop"}
	m, err := file.Load()
	if err != nil {
		t.Fatal(err)
	}
	expectWholeFile(t, &m, root.Path(path))
	if request, err := file.LastRequest(); err != nil || request == "" || request != m.AddRequest {
		t.Errorf("the last request is %q, and the memory has %q: %v", request, m.AddRequest, err)
	}
	return m
}

func TestMemoryOfReleaseOpensWhole(t *testing.T) {
	for _, release := range []string{lab.SixthRelease, lab.LastRelease} {
		t.Run(release, func(t *testing.T) { expectWholeMemory(t, release) })
	}
}

func expectWholeMemory(t *testing.T, release string) {
	t.Run("holder", func(t *testing.T) {
		root, _ := releasedShop(t, release, "holder")
		m := loadMemory(t, root, memoryInRun)
		if m.HolderToken == 0 || m.Stage != reconcile.Open || len(m.Floors) != 3 || !slices.Equal(m.ClusterFloors, m.Floors) {
			t.Errorf("the memory lacks the run or its floors: %+v", m)
		}
		if m.Notes["app"].Hold != reconcile.WasStopped || !m.Notes["db"].Live || !m.Notes["seed"].Done {
			t.Errorf("app is to be stopped, db to run, and seed to be done: %+v", m.Notes)
		}
		if got := memory.Held(root, "shop"); !slices.Equal(got, []string{"app"}) {
			t.Errorf("%q are held, want app", got)
		}
	})
	t.Run("standby", func(t *testing.T) {
		root, _ := releasedShop(t, release, "standby")
		m := loadMemory(t, root, memoryOnCard)
		if m.HolderToken != 0 || len(m.Held()) > 0 {
			t.Errorf("the standby remembers a run: %+v", m)
		}
	})
}

// The boot empties /run, and leaves all containers down.
func TestMemoryOfReleaseStartsOnlyWhatRan(t *testing.T) {
	root, _ := releasedShop(t, lab.SixthRelease, "holder")
	if err := os.Remove(root.Path(memoryInRun)); err != nil {
		t.Fatal(err)
	}
	m := loadMemory(t, root, memoryOnCard)
	f := reconcile.Facts{Boot: "next", Token: m.HolderToken + 1, AddRequest: m.AddRequest, HasData: true, Cluster: &reconcile.Cluster{Record: m.Record}}
	for name, work := range map[string]reconcile.Work{"app": reconcile.Serves, "db": reconcile.Serves, "seed": reconcile.Finishes} {
		n := m.Notes[name]
		f.Parts = append(f.Parts, reconcile.Part{
			Key: name, Name: name, Work: work, State: reconcile.Ended, Container: n.Container, Start: n.Start, Image: n.Image, Tagged: n.Image,
		})
	}
	var started []string
	for _, role := range []reconcile.Role{reconcile.Down, reconcile.Preparing, reconcile.Holding, reconcile.Holding, reconcile.Holding} {
		f.Role = role
		plan := reconcile.Decide(f, m)
		m = plan.Memory
		f.Results = nil
		for _, action := range plan.Actions {
			if action.Verb == reconcile.Start {
				started = append(started, action.Parts[0].Name)
				f.Busy = append(f.Busy, action)
				continue
			}
			f.Results = append(f.Results, reconcile.Result{Action: action})
		}
	}
	if !slices.Equal(started, []string{"db"}) || !slices.Equal(m.Held(), []string{"app"}) {
		t.Errorf("%q are started and %q are held, want db and app", started, m.Held())
	}
}
