package history

import (
	"encoding/binary"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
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

// twinOf returns the hash of the second copy of a piece. The loss of one piece may cost all files, so each is stored twice,
// and never in the same frame.
func twinOf(piece uint64) uint64 { return ^piece }

// listWriter keeps its first error.
type listWriter struct {
	history *History
	key     tree.Key
	twins   bool // it writes the second copies
	piece   []byte
	level   []uint64 // the pieces that have no parent yet
	err     error
}

func (h *History) writeList(s State, index *tree.Index) (root uint64, err error) {
	if _, err := h.writePieces(s, index, false); err != nil {
		return 0, err
	}
	if s.Kept { // no other device has it, so it is worth a pack for each copy
		if err := h.Flush(); err != nil {
			return 0, err
		}
	}
	return h.writePieces(s, index, true)
}

func (h *History) writePieces(s State, index *tree.Index, twins bool) (root uint64, err error) {
	// Frames of their own keep the pieces quick to read, and safe from damage to a block.
	w := listWriter{history: h, key: tree.KeyOf(s.Lineage), twins: twins, err: h.endFrame()}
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
	stored := blob{hash, w.piece}
	if w.twins {
		stored.hash = twinOf(hash)
	}
	if w.err == nil {
		w.err = w.history.addBlob(stored)
	}
	w.level = append(w.level, hash)
	w.piece = w.piece[:0]
}

// AddPiece stores the copies of a piece that no sound frame has.
func (h *History) AddPiece(hash uint64, piece []byte) error {
	if err := h.addBlob(blob{hash, piece}); err != nil {
		return err
	}
	return h.addBlob(blob{twinOf(hash), piece})
}
