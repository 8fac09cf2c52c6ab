package replication

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestStateDirOfLock(t *testing.T) {
	top := t.TempDir()
	folder := filepath.Join(top, "app")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	spec := service.Spec{Data: []string{folder}}
	for given, want := range map[string]string{"": top + "/.app.edgeraft", top + "/journal": top + "/journal"} {
		c, err := Lock{Spec: spec, StateDir: given}.prepareStore()
		if err != nil || c.Dir != want || failover.Missing([]string{want}) != nil {
			t.Errorf("with %q the state is in %q, want %q (%v)", given, c.Dir, want, err)
		}
	}
	for _, overlapping := range []string{top, folder, folder + "/journal"} {
		if _, err := (Lock{Spec: spec, StateDir: overlapping}).prepareStore(); !errors.As(err, new(FolderError)) {
			t.Errorf("%s is not refused: %v", overlapping, err)
		}
	}
}
