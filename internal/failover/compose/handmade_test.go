package compose

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

func TestOnlyANewContainerGivesConsentToAnEdit(t *testing.T) {
	dir := t.TempDir()
	p := webWith(t, "")
	p.spec.Compose = filepath.Join(dir, "compose.yaml")
	made := []HandMade{{ID: "a"}, {ID: "b"}}
	known := p.MadeFrom(reconcile.MadeFrom{}, made)
	if err := os.WriteFile(filepath.Join(dir, ".env"), []byte("TAG=2"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, left := range [][]HandMade{made, made[1:], nil} {
		if _, _, err := p.Reread(t.Context(), left, known); !errors.Is(err, ErrUnused) {
			t.Errorf("with %v: %v", left, err)
		}
	}
	if got := p.MadeFrom(known, []HandMade{{ID: "a"}, {ID: "c"}}); got.Files != filesStamp(p.spec) {
		t.Errorf("a new container has %+v", got)
	}
}

func TestNoPartFitsWhileAnUnknownContainerIsOutdated(t *testing.T) {
	p := webWith(t, "")
	made := []HandMade{{Name: "a-web-1", Part: "web"}}
	if found, err := p.partsOfOutdated([]string{"a-web-1"}, made); err != nil || found["web"] == nil {
		t.Errorf("a known container: %v, %v", found, err)
	}
	if found, err := p.partsOfOutdated([]string{"renamed"}, made); err == nil {
		t.Errorf("a renamed container: %v", found)
	}
}
