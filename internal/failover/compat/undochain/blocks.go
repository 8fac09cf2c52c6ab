package undochain

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// cachedFrames is the number of frames that stay unpacked: 4 MiB.
const cachedFrames = 32

// blocks finds the blocks in files of operations by their hashes. It takes about 10 MiB for each GiB of them.
type blocks struct {
	key    tree.Key
	places map[uint64]place
	frames map[place]map[uint64][]byte
}

// opFile is a file whose writes are whole blocks.
type opFile struct {
	name string
	salt uint64
}

// open also finds a point that has been converted since.
func (f opFile) open() (*os.File, error) {
	file, err := os.Open(f.name)
	if errors.Is(err, fs.ErrNotExist) && !strings.HasSuffix(f.name, linkSuffix) {
		return os.Open(f.name + linkSuffix)
	}
	return file, err
}

// place is that of a frame.
type place struct {
	file *opFile
	at   int64
}

func newBlocks(key tree.Key) *blocks {
	return &blocks{key: key, places: map[uint64]place{}, frames: map[place]map[uint64][]byte{}}
}

func (l *blocks) hash(data []byte) uint64 {
	var block tree.Block
	copy(block[:], data)
	return l.key.Hash(&block)
}

// add reads the valid frames of a file, and returns their end. visit gets each operation; with a Write, it gets
// the hash of the block, which is tree.Unknown if the file lacks it.
func (l *blocks) add(ctx context.Context, f opFile, visit func(op tree.Op, hash uint64)) (end int64, err error) {
	file, err := f.open()
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return journal.ReadFrames(file, f.salt, 0, journal.NoLimit, func(frame journal.Frame) error {
		ops, err := frame.Ops()
		for _, op := range ops {
			hash := tree.Unknown
			if op.Verb == tree.Write && frame.Kind == journal.KindBatch {
				hash = l.hash(op.Data)
				l.places[hash] = place{&f, frame.At}
			}
			visit(op, hash)
		}
		return cmp.Or(err, ctx.Err())
	})
}

// Has reports whether one of the files has a block.
func (l *blocks) Has(hash uint64) bool { return l.places[hash].file != nil }

// Get copies the block with this hash to b, and reports whether it could.
func (l *blocks) Get(hash uint64, b *tree.Block) bool {
	at, ok := l.places[hash]
	if !ok {
		return false
	}
	if l.frames[at] == nil {
		if len(l.frames) >= cachedFrames {
			clear(l.frames)
		}
		l.frames[at] = l.unpack(at)
	}
	data, ok := l.frames[at][hash]
	clear(b[copy(b[:], data):])
	return ok
}

// unpack returns nothing after an error. The caller then reports the missing block.
func (l *blocks) unpack(at place) map[uint64][]byte {
	file, err := at.file.open()
	if err != nil {
		return nil
	}
	defer file.Close()
	frame, err := journal.ReadFrame(file, at.file.salt, at.at)
	if err != nil {
		return nil
	}
	ops, _ := frame.Ops()
	found := map[uint64][]byte{}
	for _, op := range ops {
		if op.Verb == tree.Write {
			found[l.hash(op.Data)] = op.Data
		}
	}
	return found
}
