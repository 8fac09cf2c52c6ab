package intake

import (
	"maps"
	"path"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/archive"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Change is what an import does to one folder. Its lists are sorted.
type Change struct {
	Folder string
	// From is the directory of the archive that replaces the folder. It is "" if there is none, and the folder stays as it is.
	From string
	// Arrive and Go have names at the top of the folder. Those that go exist today, and not in the archive.
	Arrive, Go []string
}

// changesOf takes the entries at the top of the folders today. It ignores any others in present.
func changesOf(r *archive.Reader, folders []string, present map[string]tree.Meta) []Change {
	changes := make([]Change, len(folders))
	for i, folder := range folders {
		changes[i] = Change{Folder: folder, From: r.From[i]}
	}
	for _, p := range r.Top() {
		c := &changes[folderOf(p)]
		c.Arrive = append(c.Arrive, path.Base(p))
	}
	for _, p := range slices.Sorted(maps.Keys(present)) {
		replaced := path.Dir(p) == tree.RootOf(p) && r.Has(tree.RootOf(p))
		if replaced && !r.Has(p) {
			c := &changes[folderOf(p)]
			c.Go = append(c.Go, path.Base(p))
		}
	}
	return changes
}
