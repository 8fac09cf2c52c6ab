package history

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// A piece is a sequence of records, each after its kind. The entries of a list are in the order of their paths.
const (
	recordEntry  = 1 // a Put
	recordRun    = 2 // a path, the number of a block, and the hashes from that block on
	recordPieces = 3 // the hashes of further pieces
)

// Where a piece ends depends on its content alone, so a change leaves the other pieces as they are.
const (
	runBlocks     = 32 // each run of a larger file is a piece
	pieceEntries  = 8  // on average
	pieceChildren = 16 // on average
	maxPieceBytes = 16 << 10
)

// cachedFrames is the number of frames that a reader keeps unpacked: about 8 MiB. A database is spread over
// a pack for each hour, and is read from all of them in turns.
const cachedFrames = 200

var errDamagedList = errors.New("the card has damaged the list of its files")

// listWriter keeps its first error.
type listWriter struct {
	history *History
	key     tree.Key
	check   bool // read the pieces that are there already
	piece   []byte
	level   []uint64 // the pieces that have no parent yet
	err     error
}

func (h *History) writeList(s State, index *tree.Index) (root uint64, err error) {
	// Frames of their own keep the pieces quick to read, and safe from damage to a block.
	w := listWriter{history: h, key: tree.KeyOf(s.Lineage), check: s.Kept, err: h.endFrame()}
	for _, p := range index.SortedPaths() {
		w.addEntry(p, index.Get(p))
	}
	w.endPiece()
	for len(w.level) != 1 {
		w.addParents()
	}
	return w.level[0], w.err
}

func (w *listWriter) addEntry(p string, e *tree.Entry) {
	var put tree.Batch
	put.Add(tree.Op{Verb: tree.Put, Path: p, Meta: e.Meta})
	w.piece = appendBytes(append(w.piece, recordEntry), put.Bytes)
	blocks := tree.Blocks(e.Size)
	large := blocks > runBlocks
	run := make([]uint64, 0, runBlocks)
	for first := int64(0); first < blocks; first += runBlocks {
		run = run[:0]
		for n := first; n < min(first+runBlocks, blocks); n++ {
			run = append(run, e.Hashes.At(n))
		}
		if slices.Max(run) == tree.Zero {
			continue
		}
		if large {
			w.endPiece()
		}
		w.piece = appendBytes(append(w.piece, recordRun), []byte(p))
		w.piece = appendHashes(binary.BigEndian.AppendUint32(w.piece, uint32(first)), run)
	}
	if large || tree.HashText(p)%pieceEntries == 0 || len(w.piece) >= maxPieceBytes {
		w.endPiece()
	}
}

// addParents replaces the pieces of one level by fewer ones that name them.
func (w *listWriter) addParents() {
	children := w.level
	w.level = nil
	for len(children) > 0 || len(w.level) == 0 {
		n := min(2, len(children))
		for n < min(len(children), maxPieceBytes/hashBytes) && children[n-1]%pieceChildren != 0 {
			n++
		}
		w.piece = appendHashes(append(w.piece, recordPieces), children[:n])
		w.endPiece()
		children = children[n:]
	}
}

func (w *listWriter) endPiece() {
	if len(w.piece) == 0 {
		return
	}
	hash := w.key.HashBytes(w.piece)
	if w.err == nil && (w.check || !w.history.Has(hash)) {
		w.err = w.history.addBlob(blob{hash, w.piece})
	}
	w.level = append(w.level, hash)
	w.piece = w.piece[:0]
}

// reader reads blobs.
type reader struct {
	history *History
	key     tree.Key
	frames  map[place][]blob
}

func (h *History) newReader(lineage string) *reader {
	return &reader{history: h, key: tree.KeyOf(lineage), frames: map[place][]blob{}}
}

// get returns nil if no sound frame has the blob. The caller checks its hash.
func (r *reader) get(hash uint64) (data []byte, err error) {
	if err := r.history.loadCatalog(); err != nil {
		return nil, err
	}
	frame, packed := r.history.catalog.locate(hash)
	if !packed {
		return nil, nil
	}
	if r.frames[frame.place] == nil {
		for other := range r.frames { // a random one, because the reads go round
			if len(r.frames) < cachedFrames {
				break
			}
			delete(r.frames, other)
		}
		if r.frames[frame.place], err = r.history.readBlobs(frame.place); err != nil {
			return nil, err
		}
	}
	for _, b := range r.frames[frame.place] {
		if b.hash == hash {
			return b.data, nil
		}
	}
	return nil, nil
}

// visitor gets the records of a list. enter decides whether a piece is read.
type visitor struct {
	enter func(piece uint64) bool
	entry func(put tree.Op)
	run   func(p string, first int64, hashes []uint64)
}

func (r *reader) walk(ctx context.Context, hash uint64, v visitor) error {
	if !v.enter(hash) {
		return nil
	}
	piece, err := r.get(hash)
	if err != nil {
		return err
	}
	if r.key.HashBytes(piece) != hash {
		return errDamagedList
	}
	d := decoder{rest: piece, err: ctx.Err()}
	for d.more() {
		if err := r.walkRecord(ctx, &d, v); err != nil {
			return err
		}
	}
	return d.err
}

func (r *reader) walkRecord(ctx context.Context, d *decoder, v visitor) error {
	switch d.take(1)[0] {
	case recordEntry:
		if ops, _ := tree.Decode(d.bytes()); len(ops) == 1 {
			v.entry(ops[0])
			return nil
		}
	case recordRun:
		v.run(string(d.bytes()), int64(d.number()), d.hashes())
		return nil
	case recordPieces:
		for _, child := range d.hashes() {
			if err := r.walk(ctx, child, v); err != nil {
				return err
			}
		}
		return nil
	}
	return tree.ErrMalformed
}

// readList shares the memory of the entries that another index has too.
func (r *reader) readList(ctx context.Context, root uint64, other *tree.Index) (*tree.Index, error) {
	edit := tree.Editor{Index: new(tree.Index)}
	var last string
	endEntry := func() {
		edit.End()
		if edit.Index.Get(last).Equal(other.Get(last)) {
			edit.Index.Share(last, other)
		}
	}
	defer endEntry()
	return edit.Index, r.walk(ctx, root, visitor{
		enter: func(uint64) bool { return true },
		entry: func(put tree.Op) {
			endEntry()
			last = put.Path
			edit.Apply(put)
		},
		run: func(p string, first int64, hashes []uint64) {
			for i, hash := range hashes {
				edit.Open(p).Hashes.Set(first+int64(i), hash)
			}
		},
	})
}
