package history

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// cachedFrames is the number of frames that a reader keeps unpacked: about 8 MiB. A database is spread over
// a pack for each hour, and is read from all of them in turns.
const cachedFrames = 200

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

// piece returns nil if both copies are lost.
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
func (h *History) Piece(lineage string, hash uint64) ([]byte, error) {
	return h.newReader(lineage).piece(hash)
}

// visitor gets the records of a list. enter decides whether a piece is read, and piece then gets it, or nil if it is lost.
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

// list is what can be read of a list. A file of which a run may be lost has a block with the hash tree.Unknown.
type list struct {
	tree.Editor
	lost []uint64 // pieces

	history *History
	shared  *tree.Index // lends the memory of equal entries
	last    string      // the entry whose runs are being read
	next    int64       // the block after its last run
	failure error       // of the last write
}

// readList also replaces the lost copy of each piece whose other one it finds.
func (r *reader) readList(ctx context.Context, root uint64, shared *tree.Index) (*list, error) {
	l := &list{Editor: tree.Editor{Index: new(tree.Index)}, history: r.history, shared: shared}
	defer l.endEntry()
	return l, r.walk(ctx, root, visitor{enter: func(uint64) bool { return true }, piece: l.piece, entry: l.entry, run: l.run})
}

func (l *list) piece(hash uint64, data []byte) {
	if data == nil {
		l.lose(hash)
		return
	}
	twice := l.history.Has(hash) && l.history.Has(twinOf(hash))
	if !twice && l.failure == nil { // a full card must not prevent an export
		l.failure = l.history.AddPiece(hash, data)
	}
}

// lose keeps a lost run from passing for a hole, which has no run either.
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
	if p != l.last { // its entry is lost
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
