package store

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// cachedFrames is the number of frames that a library keeps unpacked: 4 MiB.
const cachedFrames = 32

// library finds the blocks in files of operations by their hashes. It takes about 10 MiB for each GiB of them.
type library struct {
	key    tree.Key
	files  []opFile
	places map[uint64]place
	frames map[place]map[uint64][]byte
	// renamed has the later names of files, under which the folders may still have their blocks.
	renamed map[string][]string
}

// opFile is a file whose writes are whole blocks.
type opFile struct {
	name string
	salt uint64
}

// place is that of a frame.
type place struct {
	file int // in files
	at   int64
}

func newLibrary(key tree.Key) *library {
	return &library{key: key, places: map[uint64]place{}, frames: map[place]map[uint64][]byte{}, renamed: map[string][]string{}}
}

func (l *library) hash(data []byte) uint64 {
	var block tree.Block
	copy(block[:], data)
	return l.key.Hash(&block)
}

// add reads the valid frames of a file from an offset on, and returns their end. visit gets each operation;
// with a Write, it gets the hash of the block, which is tree.Unknown if the file lacks it.
func (l *library) add(ctx context.Context, f opFile, from int64, visit func(op tree.Op, hash uint64)) (end int64, err error) {
	file, err := os.Open(f.name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if n := len(l.files); n == 0 || l.files[n-1] != f {
		l.files = append(l.files, f)
	}
	return readFrames(file, f.salt, from, noLimit, func(fr frame) error {
		ops, err := fr.ops()
		for _, op := range ops {
			hash := tree.Unknown
			if op.Verb == tree.Write && fr.kind == frameBatch {
				hash = l.hash(op.Data)
				l.places[hash] = place{len(l.files) - 1, fr.at}
			}
			if op.Verb == tree.Move { // which leads back
				l.noteRename(op.Path, op.From)
			}
			visit(op, hash)
		}
		return errors.Join(err, ctx.Err())
	})
}

func (l *library) noteRename(name, later string) {
	if !slices.Contains(l.renamed[name], later) {
		l.renamed[name] = append(l.renamed[name], later)
	}
}

// namesOf returns a path, and all that the file there may have got later.
func (l *library) namesOf(p string) []string {
	names := []string{p}
	for i := 0; i < len(names); i++ {
		for _, later := range l.renamed[names[i]] {
			if !slices.Contains(names, later) {
				names = append(names, later)
			}
		}
	}
	return names
}

func (l *library) has(hash uint64) bool {
	_, ok := l.places[hash]
	return ok || hash == tree.Zero
}

// get copies the block with this hash to b, and reports whether it could.
func (l *library) get(hash uint64, b *tree.Block) bool {
	clear(b[:])
	at, ok := l.places[hash]
	if !ok || hash == tree.Zero {
		return hash == tree.Zero
	}
	if l.frames[at] == nil {
		if len(l.frames) >= cachedFrames {
			clear(l.frames)
		}
		l.frames[at] = l.unpack(at)
	}
	data, ok := l.frames[at][hash]
	copy(b[:], data)
	return ok
}

// unpack returns nothing after an error. The caller then reports the missing block.
func (l *library) unpack(at place) map[uint64][]byte {
	f := l.files[at.file]
	file, err := os.Open(f.name)
	if err != nil {
		return nil
	}
	defer file.Close()
	fr, err := readFrame(file, f.salt, at.at)
	if err != nil {
		return nil
	}
	ops, _ := fr.ops()
	blocks := map[uint64][]byte{}
	for _, op := range ops {
		if op.Verb == tree.Write {
			blocks[l.hash(op.Data)] = op.Data
		}
	}
	return blocks
}

// blockReader reads blocks of the folders, and keeps the last file open.
type blockReader struct {
	folders *tree.Folders
	path    string
	file    *os.File
}

// read reports whether block n of a file, cut to size, has this hash.
func (r *blockReader) read(key tree.Key, p string, n, size int64, hash uint64, b *tree.Block) bool {
	if root, _ := r.folders.Locate(p); root == nil {
		return false
	}
	if r.path != p {
		r.close()
		r.path = p
		r.file, _ = r.folders.Read(p) // a nil file fails each read
	}
	return b.Read(r.file, n, size) == nil && key.Hash(b) == hash
}

// readRenamed is read under all names that a library knows for the file.
func (r *blockReader) readRenamed(l *library, p string, n, size int64, hash uint64, b *tree.Block) bool {
	return slices.ContainsFunc(l.namesOf(p), func(name string) bool { return r.read(l.key, name, n, size, hash, b) })
}

func (r *blockReader) close() {
	_ = r.file.Close()
	r.file = nil
	r.path = ""
}
