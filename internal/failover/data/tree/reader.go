package tree

import (
	"context"
	"io/fs"
	"os"
)

// BlockReader reads blocks of the folders, and keeps the last file open. The caller must close it.
type BlockReader struct {
	Folders *Folders // nil has no files
	path    string
	file    *os.File
}

// Read fills b with block n of a file, as if that had this size.
func (r *BlockReader) Read(p string, n, size int64, b *Block) (err error) {
	if r.file == nil || r.path != p {
		r.Close()
		if !r.Folders.Covers(p) {
			return fs.ErrNotExist
		}
		r.path = p
		if r.file, err = r.Folders.Read(p); err != nil {
			return err
		}
	}
	return b.Read(r.file, n, size)
}

// Close closes the last file.
func (r *BlockReader) Close() {
	_ = r.file.Close()
	r.file = nil
}

// Covers reports whether a path lies in one of the folders. f may be nil.
func (f *Folders) Covers(p string) bool { return f != nil && f.opened()[RootOf(p)].Root != nil }

// HashFile gives an entry the hashes of its file.
func (f *Folders) HashFile(ctx context.Context, key Key, p string, e *Entry) error {
	return f.HashBlocks(ctx, key, p, e, 0, Blocks(e.Size))
}

// HashBlocks is HashFile for the blocks from first up to end.
func (f *Folders) HashBlocks(ctx context.Context, key Key, p string, e *Entry, first, end int64) error {
	if first >= end {
		return nil
	}
	file, err := f.Read(p)
	if err != nil {
		return err
	}
	defer file.Close()
	return f.Explain(p, key.Rehash(ctx, e, file, first, end, nil))
}
