package packstore

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// cachedFrames is the number of frames that a reader keeps unpacked, which is about 8 MiB. A database is spread over
// one pack for each hour, and is read from all of them in turns.
const cachedFrames = 200

// reader reads blobs, and caches their frames.
type reader struct {
	store  *Store
	key    tree.Key
	frames map[framePos][]blob
}

func (ps *Store) newReader(lineage string) *reader {
	return &reader{store: ps, key: tree.KeyOf(lineage), frames: map[framePos][]blob{}}
}

// get returns a blob, or nil if no intact frame has it. The caller checks its hash.
func (r *reader) get(hash uint64) (data []byte, err error) {
	if err := r.store.loadCatalog(); err != nil {
		return nil, err
	}
	frame, packed := r.store.catalog.locate(hash)
	if !packed {
		return nil, nil
	}
	if r.frames[frame.framePos] == nil {
		// A random frame is evicted. The reads go round all packs, so the oldest frame would always be the next one
		// needed.
		for other := range r.frames {
			if len(r.frames) < cachedFrames {
				break
			}
			delete(r.frames, other)
		}
		if r.frames[frame.framePos], err = r.store.readBlobs(frame.framePos); err != nil {
			return nil, err
		}
	}
	for _, b := range r.frames[frame.framePos] {
		if b.hash == hash {
			return b.data, nil
		}
	}
	return nil, nil
}

// piece returns a piece, or nil if both of its copies are lost.
func (r *reader) piece(hash uint64) ([]byte, error) {
	for _, stored := range []uint64{hash, twinOf(hash)} {
		data, err := r.get(stored)
		if err != nil {
			return nil, err
		}
		if r.key.HashBytes(data) == hash {
			return data, nil
		}
	}
	return nil, nil
}

// Piece returns a piece of any list, or nil.
func (ps *Store) Piece(lineage string, hash uint64) ([]byte, error) {
	return ps.newReader(lineage).piece(hash)
}

// visitor gets the records of a list. enter decides whether a piece is read. piece then gets its bytes, or nil if the
// piece is lost.
type visitor struct {
	enter func(hash uint64) bool
	piece func(hash uint64, data []byte)
	entry func(put tree.Op)
	run   func(p string, first int64, hashes []uint64)
}

func (r *reader) walk(ctx context.Context, hash uint64, v visitor) error {
	if !v.enter(hash) {
		return nil
	}
	piece, err := r.piece(hash)
	if err != nil {
		return err
	}
	v.piece(hash, piece)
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

// list is what can be read of a state's list. A file that may have lost a run has a block with the hash tree.Unknown.
type list struct {
	tree.Editor
	// lost has the hashes of the lost pieces.
	lost []uint64

	store *Store
	// shared is an index whose equal entries are reused, to save memory.
	shared *tree.Index
	// last is the entry whose runs are being read.
	last string
	// next is the block after the last run of that entry.
	next int64
	// failure is the error of the last write.
	failure error
}

// readList reads a list. If it finds only one copy of a piece, it stores the other copy again.
func (r *reader) readList(ctx context.Context, root uint64, shared *tree.Index) (*list, error) {
	l := &list{Editor: tree.Editor{Index: new(tree.Index)}, store: r.store, shared: shared}
	defer l.endEntry()
	return l, r.walk(ctx, root, visitor{enter: func(uint64) bool { return true }, piece: l.piece, entry: l.entry, run: l.run})
}

func (l *list) piece(hash uint64, data []byte) {
	if data == nil {
		l.lose(hash)
		return
	}
	twice := l.store.Has(hash) && l.store.Has(twinOf(hash))
	// A failed write is not returned, because a full card must not prevent an export.
	if !twice && l.failure == nil {
		l.failure = l.store.AddPiece(hash, data)
	}
}

// lose notes a lost piece. The piece may have had runs of the last file, and a missing run would pass for a hole, so
// that file gets an unknown block.
func (l *list) lose(hash uint64) {
	l.lost = append(l.lost, hash)
	if l.last == "" {
		return
	}
	if e := l.Open(l.last); tree.Blocks(e.Size) > max(runBlocks, l.next) {
		e.Hashes.Set(l.next, tree.Unknown)
	}
}

func (l *list) entry(put tree.Op) {
	l.endEntry()
	l.last = put.Path
	l.next = 0
	l.Apply(put)
}

func (l *list) run(p string, first int64, hashes []uint64) {
	// The entry of this run is in a lost piece.
	if p != l.last {
		return
	}
	for i, hash := range hashes {
		l.Open(p).Hashes.Set(first+int64(i), hash)
	}
	l.next = first + int64(len(hashes))
}

func (l *list) endEntry() {
	l.End()
	if l.Index.Get(l.last).Equal(l.shared.Get(l.last)) {
		l.Index.Share(l.last, l.shared)
	}
}
