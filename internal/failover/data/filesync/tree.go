package filesync

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"
)

// Limits of a folder.
const (
	MaxBytes   = 8 << 20 // total size of all files
	MaxEntries = 1000    // files and folders
	// maxCopyBytes limits a copy in the cluster. That may exceed MaxBytes, because it keeps the last
	// versions of files that have outgrown the folder.
	maxCopyBytes = 2 * MaxBytes
)

var errCopyTooLarge = fmt.Errorf("the copy of the folder would have more than %d MiB", maxCopyBytes>>20)

// folderBits are the setgid and the sticky bit. Only folders keep them.
const folderBits = syscall.S_ISGID | syscall.S_ISVTX

// ownDir is a folder in each kept folder. This package stores its state there, unfinished files,
// and the earlier versions of files. It never copies this folder.
const ownDir = ".edgeraft"

// leftOut has patterns for the names of files that remain on their device: logs, the temporary files
// of editors, the files beside a SQLite database, and installed packages. Node-RED has thousands of
// files in node_modules, which would take the place of its settings.
var leftOut = []string{"*.log", "log", "logs", "*.swp", "*~", "*-wal", "*-shm", "*-journal", "node_modules", "__pycache__"}

func isLeftOut(name string) bool {
	return slices.ContainsFunc(leftOut, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the patterns are valid
		return matches
	})
}

// entry is a file or folder. The zero entry means that the path does not exist.
type entry struct {
	Dir    bool     `json:"dir,omitempty"`
	Mode   uint32   `json:"mode"`  // the 9 permission bits, and folderBits
	Owner  string   `json:"owner"` // name of the user, or the number if there is no name; never empty
	Group  string   `json:"group"`
	MTime  int64    `json:"mtime,omitempty"` // modification time of a file, in nanoseconds
	Size   int64    `json:"size,omitempty"`
	Chunks []string `json:"chunks,omitempty"` // names of its chunks (chunkName)
}

func (e entry) exists() bool { return e.Owner != "" }

func (e entry) sameContent(o entry) bool {
	return e.exists() == o.exists() && e.Dir == o.Dir && slices.Equal(e.Chunks, o.Chunks)
}

// same reports whether two entries are equal, apart from the modification time.
func (e entry) same(o entry) bool {
	return e.sameContent(o) && e.Mode == o.Mode && e.Owner == o.Owner && e.Group == o.Group
}

// tree is the content of a folder. The keys are relative paths with slashes.
type tree map[string]entry

// files returns the number of files.
func (t tree) files() int {
	n := 0
	for _, e := range t {
		if !e.Dir {
			n++
		}
	}
	return n
}

// bytes returns the total size of the files.
func (t tree) bytes() (n int64) {
	for _, e := range t {
		n += e.Size
	}
	return n
}

func (t tree) same(o tree) bool {
	for p, e := range t {
		if !e.same(o[p]) {
			return false
		}
	}
	return len(t) == len(o)
}

var errBadTree = errors.New("the list of files in the cluster is invalid")

// decodeTree decodes a tree of another device. It refuses paths that lead out of the folder.
func decodeTree(b []byte) (tree, error) {
	var t tree
	if err := json.Unmarshal(b, &t); err != nil {
		return nil, fmt.Errorf("%w: %w", errBadTree, err)
	}
	for p, e := range t {
		parent := t[path.Dir(p)]
		if !fs.ValidPath(p) || p == "." || slices.Contains(strings.Split(p, "/"), ownDir) || e.Size < 0 || e.Size > int64(len(e.Chunks))*chunkBytes ||
			!e.exists() || path.Dir(p) != "." && !parent.Dir {
			return nil, fmt.Errorf("%w: %q", errBadTree, p)
		}
	}
	return t, nil
}
