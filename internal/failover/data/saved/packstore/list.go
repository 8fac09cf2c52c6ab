package packstore

import (
	"encoding/binary"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A piece is a sequence of records, each of which begins with its kind. The entries of a list are in the order of their
// paths.
const (
	// A recordEntry has the tree.Put of an entry.
	recordEntry = 1
	// A recordRun has a path, the number of a block, and the hashes from that block on.
	recordRun = 2
	// A recordPieces has the hashes of further pieces.
	recordPieces = 3
)

// Where a piece ends depends on its content alone, so a change leaves the other pieces as they are.
const (
	// runBlocks is the number of blocks in a run. Each run of a file with more blocks is a piece of its own.
	runBlocks = 32
	// pieceEntries and pieceChildren are the average numbers of entries and of child pieces in a piece.
	pieceEntries  = 8
	pieceChildren = 16
	maxPieceBytes = 16 << 10
)

// twinOf returns the hash of the second copy of a piece. The loss of one piece may cost all files, so each piece is
// stored twice, and never in the same frame.
func twinOf(piece uint64) uint64 { return ^piece }

// listWriter cuts a list into pieces, and adds them to the packs. It keeps its first error.
type listWriter struct {
	store *Store
	key   tree.Key
	// twins means that the writer stores the second copies.
	twins bool
	piece []byte
	// level has the pieces that have no parent yet.
	level []uint64
	err   error
}

func (ps *Store) writeList(s State, index *tree.Index) (root uint64, err error) {
	if _, err := ps.writePieces(s, index, false); err != nil {
		return 0, err
	}
	// No other device has a kept state, so the two copies of its list are worth a pack each.
	if s.Kept {
		if err := ps.Flush(); err != nil {
			return 0, err
		}
	}
	return ps.writePieces(s, index, true)
}

func (ps *Store) writePieces(s State, index *tree.Index, twins bool) (root uint64, err error) {
	// The pieces get frames of their own, which keeps them quick to read, and safe from damage to a block.
	w := listWriter{store: ps, key: tree.KeyOf(s.Lineage), twins: twins, err: ps.endFrame()}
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
		// A hole gets no record.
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

// addParents replaces the pieces of one level by fewer pieces that name them.
func (w *listWriter) addParents() {
	children := w.level
	w.level = nil
	for len(children) > 0 || len(w.level) == 0 {
		// Each parent takes at least two children, so that each level is smaller than the one below.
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
		w.err = w.store.addBlob(stored)
	}
	w.level = append(w.level, hash)
	w.piece = w.piece[:0]
}

// AddPiece stores each of the two copies of a piece, unless an intact frame has it.
func (ps *Store) AddPiece(hash uint64, piece []byte) error {
	if err := ps.addBlob(blob{hash, piece}); err != nil {
		return err
	}
	return ps.addBlob(blob{twinOf(hash), piece})
}
