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
	// Point is the highest number of a saved state that may need the file.
	Point uint64 `json:"point"`
	// Path is the tree.HashText of the file's last path.
	Path uint64 `json:"path"`
	// Sum is the sum of the hashes of the whole file, or 0 if that is unknown.
	Sum uint64 `json:"sum"`
	// First is the number of the first block that is in the trash. It is 0 unless the file was truncated.
	First int64 `json:"first"`
	// Size is the size of the whole file.
	Size int64 `json:"size"`
	// Used is about the number of bytes that the file takes in the trash.
	Used int64 `json:"used"`
	// Place is the root of the folder whose trash has the file, or "" for the private directory.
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

// Read fills b with block n of a File, as if the file had this size.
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

// openFlags keep an open from waiting for a pipe, and let a 32-bit system open a file of 2 GiB.
const openFlags = syscall.O_NONBLOCK | syscall.O_LARGEFILE

func (t *Trash) open(f File) (*os.File, error) {
	at := t.locate(f)
	return at.root.OpenFile(at.name, os.O_RDONLY|openFlags, 0)
}

// Hash returns the hashes of a File's blocks. It fails if the file has grown, or if a database viewer has it open,
// because a restore would bring those bytes or that connection along.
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
