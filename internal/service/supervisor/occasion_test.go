package supervisor

import (
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
)

func TestOccasionOutlastsABoot(t *testing.T) {
	path := filepath.Join(t.TempDir(), "started.json")
	boot := func() *lastStartFile {
		f := new(lastStartFile)
		f.load(path)
		return f
	}
	expect := func(want compose.Occasion, ranLast bool, spec *service.Spec) {
		t.Helper()
		if got := occasionAfter(boot().get(), ranLast, spec); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
	expect(compose.Arrival, true, nil)
	boot().note(lastStart{Restarts: 3})
	expect(compose.Return, true, nil)
	expect(compose.Return, true, &service.Spec{Restarts: 3})
	expect(compose.Request, true, &service.Spec{Restarts: 4})
	expect(compose.Arrival, false, &service.Spec{Restarts: 3})
	boot().forget()
	expect(compose.Arrival, true, nil)
}
