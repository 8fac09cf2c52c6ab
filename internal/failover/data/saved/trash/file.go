package trash

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// File describes a removed file, or the end of a truncated one.
type File struct {
	Point uint64 `json:"point"` // no saved state with a higher number relies on it
	Path  uint64 `json:"path"`  // the tree.HashText of its last path
	Sum   uint64 `json:"sum"`   // of the hashes of the whole file, or 0 if that is unknown
	First int64  `json:"first"` // the number of its first block
	Size  int64  `json:"size"`  // of the whole file
	Used  int64  `json:"used"`  // about the bytes that it takes
	// Place is the root of the folder that has it, or "" for the private directory.
	Place string `json:"place,omitempty"`
}

const nameFormat = "%d-%x-%x-%d-%d-%d"

func (f File) name() string {
	return fmt.Sprintf(nameFormat, f.Point, f.Path, f.Sum, f.First, f.Size, f.Used)
}

func parseName(place, name string) (f File, valid bool) {
	f.Place = place
	if _, err := fmt.Sscanf(name, nameFormat, &f.Point, &f.Path, &f.Sum, &f.First, &f.Size, &f.Used); err != nil {
		return f, false
	}
	inRange := min(f.First, f.Size, f.Used) >= 0 && max(f.First, f.Size, f.Used) <= tree.MaxBytes
	return f, inRange && f.name() == name
}

// End returns the number after that of the last block.
func (f File) End() int64 { return tree.Blocks(f.Size) }

// Covers reports whether the File has a block with this number.
func (f File) Covers(n int64) bool { return f.First <= n && n < f.End() }

// Reader reads blocks, and keeps the last file open. The caller must close it.
type Reader struct {
	Trash *Trash
	last  File
	file  *os.File
}

// Read fills b with block n of a File, as if that had this size.
func (r *Reader) Read(f File, n, size int64, b *tree.Block) (err error) {
	if !f.Covers(n) {
		return fs.ErrNotExist
	}
	if r.file == nil || r.last != f {
		r.Close()
		r.last = f
		if r.file, err = r.Trash.open(f); err != nil {
			return err
		}
	}
	return b.Read(r.file, n, size)
}

// Close closes the last file.
func (r *Reader) Close() {
	_ = r.file.Close()
	r.file = nil
}

// openFlags do not wait for a pipe, and let a 32-bit system open a file of 2 GiB.
const openFlags = syscall.O_NONBLOCK | syscall.O_LARGEFILE

func (t *Trash) open(f File) (*os.File, error) {
	at := t.locate(f)
	return at.root.OpenFile(at.name, os.O_RDONLY|openFlags, 0)
}

// Hash reads a File. It fails if a restore would bring further bytes along, or the connection of a database viewer.
func (t *Trash) Hash(ctx context.Context, f File, key tree.Key) (*tree.Hashes, error) {
	file, err := t.open(f)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() > f.Size || sqlite.DatabaseInUse(file) {
		return nil, fmt.Errorf("%s has grown, or is in use", t.Abs(f))
	}
	e := &tree.Entry{Meta: tree.Meta{Kind: tree.File, Size: f.Size}}
	return &e.Hashes, key.Rehash(ctx, e, file, f.First, f.End(), nil)
}
