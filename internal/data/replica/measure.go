package replica

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// Measure returns the number of entries and the size of the folders, or the reason why they cannot be
// replicated. It reads no file.
func Measure(ctx context.Context, l tree.Layout) (entries int, size int64, err error) {
	folders, err := tree.Open(l)
	if err != nil {
		return 0, 0, err
	}
	defer folders.Close()
	err = folders.WalkAll(ctx, func(_ string, e *tree.Entry) error {
		entries++
		size += e.Size
		return nil
	})
	return entries, size, err
}
