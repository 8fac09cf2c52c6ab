package compose

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service/reconcile"
)

func TestOnlyANewContainerGivesConsentToAnEdit(t *testing.T) {
	dir := t.TempDir()
	p := webWith(t, "")
	p.spec.Compose = filepath.Join(dir, "compose.yaml")
	made := []HandMade{{ID: "a"}, {ID: "b"}}
	known := p.Making(reconcile.Making{}, made)
	if err := os.WriteFile(filepath.Join(dir, ".env"), []byte("TAG=2"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, left := range [][]HandMade{made, made[1:], nil} {
		if _, _, err := p.Reread(t.Context(), left, known); !errors.Is(err, ErrUnused) {
			t.Errorf("with %v: %v", left, err)
		}
	}
	if got := p.Making(known, []HandMade{{ID: "a"}, {ID: "c"}}); got.Files != filesStamp(p.spec) {
		t.Errorf("a new container has %+v", got)
	}
}
