package stream

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// The block is damaged below the file system, while the page cache still has the good one.
func TestDamageOnTheHoldersCardStaysThere(t *testing.T) {
	images := t.TempDir()
	card := lab.NewCard(t, images, 16)
	p := newPair(t, t.TempDir())
	folders, err := tree.Open(tree.Layout{Dirs: []string{card.Dir}, Owners: tree.ByName})
	check(t, err)
	t.Cleanup(folders.Close)
	p.source.Close()
	p.source, err = capture.New(folders, tree.KeyOf(dataID), p, 0)
	check(t, err)
	ledger := noise(1, 20*tree.BlockSize+100)
	check(t, writeAt(card.Dir+"/ledger", 0, ledger))
	p.connect()
	p.send()

	image, err := os.ReadFile(images + "/card")
	check(t, err)
	check(t, writeAt(images+"/card", int64(bytes.Index(image, ledger[10*tree.BlockSize:][:64])), []byte("damage")))
	p.source.Scrub(t.Context())
	p.send()
	check(t, writeAt(card.Dir+"/ledger", int64(len(ledger)), []byte("more")))
	p.send()
	check(t, p.store.Checkpoint(t.Context()))
	got, err := os.ReadFile(p.to + "/ledger")
	if check(t, err); string(got) != string(ledger)+"more" || !slices.Equal(p.source.Damaged(), []string{"0/ledger"}) {
		t.Errorf("the standby lacks the good content, or %q is not the damaged file", p.source.Damaged())
	}
}
