package partsim

import (
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// searchLimit is the number of seeds of which one must fail without a fact.
const searchLimit = 3000

// luckySeeds only saves time: the search for a fact that few histories need begins there.
var luckySeeds = map[string]uint64{
	"Cluster.Returns": 119, "Facts.AddRequest": 118, "Facts.Barred": 313, "Facts.Commands": 49, "Facts.DataEdited": 24, "Facts.HasCheck": 127,
	"Facts.HasProcess": 59, "Facts.ServiceHealthy": 793, "Facts.AcceptNames": 452, "Facts.PartlyApplied": 3618, "Facts.ComposeRuns": 308, "Facts.PackagesChanging": 58,
	"Facts.RollbackReplicated": 81, "Facts.Successor": 32, "Part.Container": 25, "Part.Hooked": 75, "Part.Policy": 105, "Part.PullsIn": 314,
	"Part.Signalled": 264, "Part.RestartsAlong": 77,
}

func hiders() map[string]func(*reconcile.Facts) {
	all := map[string]func(*reconcile.Facts){}
	addHiders(all, func(f *reconcile.Facts, hide func(*reconcile.Facts)) { hide(f) })
	addHiders(all, func(f *reconcile.Facts, hide func(*reconcile.Part)) {
		for i := range f.Parts {
			hide(&f.Parts[i])
		}
	})
	addHiders(all, func(f *reconcile.Facts, hide func(*reconcile.Cluster)) {
		if f.Cluster != nil {
			f.Cluster = new(*f.Cluster)
			hide(f.Cluster)
		}
	})
	delete(all, "Part.StateText") // it is only printed
	return all
}

// addHiders adds a function for each field of T, which clears it wherever visit finds a T.
func addHiders[T any](all map[string]func(*reconcile.Facts), visit func(*reconcile.Facts, func(*T))) {
	kind := reflect.TypeFor[T]()
	for i := range kind.NumField() {
		all[kind.Name()+"."+kind.Field(i).Name] = func(f *reconcile.Facts) {
			visit(f, func(value *T) { reflect.ValueOf(value).Elem().Field(i).SetZero() })
		}
	}
}

// A judge that misses a hidden fact would also miss a fault in the rule that needs it.
func TestEachHiddenFactFailsASeed(t *testing.T) {
	t.Parallel()
	for name, hide := range hiders() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := luckySeeds[name]; seed < luckySeeds[name]+searchLimit; seed++ {
				h := Random(seed)
				if err := Run(h, Options{Hide: hide}).Err; err != nil && Run(h, Options{}).Err == nil {
					t.Logf("%s, seed %d: %v", name, seed, err)
					return
				}
			}
			t.Error("no seed fails")
		})
	}
}
