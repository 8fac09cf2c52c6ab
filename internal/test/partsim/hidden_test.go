package partsim

import (
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service/reconcile"
)

// searchLimit is the number of seeds of which one must fail without a fact.
const searchLimit = 3000

// luckySeeds only saves time: the search for a fact that few histories need begins there.
var luckySeeds = map[string]uint64{
	"Cluster.Halted": 53, "Facts.Added": 47, "Facts.Barred": 250, "Facts.Boot": 190, "Facts.Busy": 47, "Facts.Chosen": 105,
	"Facts.Edited": 23, "Facts.HasData": 22, "Facts.HasProcess": 78, "Facts.Meant": 55, "Facts.Mixed": 12553, "Facts.OneOffs": 211,
	"Facts.PackagesChanging": 39, "Facts.Settled": 945, "Facts.Successor": 195, "Part.Container": 83, "Part.Hooked": 22, "Part.Policy": 303,
	"Part.Pulls": 126, "Part.Signalled": 4039, "Part.Takes": 41,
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
	delete(all, "Part.Words") // it is only printed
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
