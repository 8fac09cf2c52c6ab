package trust

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/seal"
)

func TestDamagedTrustNeverAdoptsAnOlderInvitation(t *testing.T) {
	dir := t.TempDir()
	present := seal.NewKey()
	if err := os.WriteFile(filepath.Join(dir, fileName), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	damaged, _ := readFile(Config{DataDir: dir}, present)
	if err := errors.Join(keepDamaged(dir), writeFile(Config{DataDir: dir}, damaged)); err != nil {
		t.Fatal(err)
	}
	if kept, err := os.ReadFile(filepath.Join(dir, DamagedName)); string(kept) != "{" {
		t.Errorf("the damaged file has %q: %v", kept, err)
	}
	restarted, err := readFile(Config{DataDir: dir}, present)
	if err != nil {
		t.Fatal(err)
	}
	for epoch := range uint64(3) {
		first := state{Epoch: epoch, Invitation: seal.NewKey()}
		second := state{Epoch: epoch + 2, Invitation: seal.NewKey()}
		got := restarted.learn(first, nil).learn(second, nil).Invitation
		if got.Equal(first.Invitation) || got.Equal(second.Invitation) {
			t.Errorf("epoch %d: it took the invitation of a member that was off", epoch)
		}
	}
	informed := state{Epoch: 7, Invitation: present}
	if got := restarted.learn(informed, nil); !got.equal(informed) || got.EpochLost {
		t.Errorf("beside a member with the same invitation: epoch %d, lost %v", got.Epoch, got.EpochLost)
	}
}
