package tree

import (
	"path"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// Omission is a set of properties of an entry that do not follow to the standbys.
type Omission uint8

// The omissions.
const (
	SetID           Omission = 1 << iota // of a file
	Capabilities                         // of a file
	OtherAttributes                      // of a kind that is not replicated, or beyond the limit
	OutsideTarget                        // of a link
	CommitLog                            // of the LevelDB or RocksDB database whose file CURRENT this is
)

// leaves reports whether the link at p points out of the folders. It does not follow further links.
func (f *Folders) leaves(p, target string) bool {
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(f.Abs(p)), target)
	}
	return !fspath.WithinAny(filepath.Clean(target), f.Dirs...)
}

// lacksCommitLog reports whether p marks a LevelDB or RocksDB database whose commit log is excluded. Its
// name does not tell that log from any other, so it cannot follow by itself as a WAL does.
func (l Layout) lacksCommitLog(p string) bool {
	return path.Base(p) == "CURRENT" && l.Excludes(path.Dir(p)+"/000003.log")
}
