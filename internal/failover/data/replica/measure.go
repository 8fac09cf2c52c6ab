package replica

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Measure returns the extent of the folders, or the reason why they cannot be replicated. It reads no file.
func Measure(ctx context.Context, l tree.Layout) (x store.Extent, err error) {
	folders, err := tree.Open(l)
	if err != nil {
		return x, err
	}
	defer folders.Close()
	err = folders.WalkAll(ctx, func(_ string, e *tree.Entry) error {
		x.Add(e)
		return nil
	})
	return x, err
}
