package store

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The file of hashes has each entry of the folders with the hashes of its blocks. A change appends the
// differences and a commit, so the file up to any commit is an earlier state.
//
// A frame of the kind journal.KindHashes has records. A record is one operation (Put or Remove) after its length,
// the number of a block, a count, and that many hashes from this block on.
const (
	hashesSalt = 0x686173686573
	// The file is written anew when it has twice its first size, and spareHashBytes more.
	spareHashBytes = 1 << 20
)

// hashes is the content of that file.
type hashes struct {
	*tree.Index           // nil if there is no usable file
	id          string    // of the data, for the key
	at          time.Time // of the last change
	first, end  int64     // of the first and of the last commit
	proven      bool      // of the last commit
}

// hashesCommit ends a state in that file. Earlier releases ignore Proven, and leave it out (unproven.go).
type hashesCommit struct {
	Commit
	Proven bool `json:"proven,omitempty"`
}

func (h *hashes) keyed(id string) bool {
	return h.Index != nil && tree.Lineage(h.id) == tree.Lineage(id)
}

// loadHashes reads the file up to its last commit before limit.
func loadHashes(name string, limit int64) (h hashes, err error) {
	file, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err != nil {
		return h, err
	}
	defer file.Close()
	index := new(tree.Index)
	_, err = journal.ReadFrames(file, hashesSalt, 0, limit, func(f journal.Frame) error {
		if f.Kind == journal.KindHashes {
			return applyRecords(index, f.Body)
		}
		var c hashesCommit
		if err := json.Unmarshal(f.Body, &c); err != nil {
			return journal.ErrDamaged
		}
		if h.Index == nil {
			h.first = f.End
		}
		h = hashes{Index: index.Clone(), id: c.ID, at: c.Time, first: h.first, end: f.End, proven: c.Proven}
		return nil
	})
	if errors.Is(err, journal.ErrDamaged) {
		return hashes{}, nil // the next Scan makes them again
	}
	return h, err
}

func applyRecords(index *tree.Index, records []byte) error {
	const lengthBytes, placeBytes, hashBytes = 4, 8, 8
	edit := tree.Editor{Index: index}
	defer edit.End()
	for len(records) >= lengthBytes {
		length := uint64(binary.BigEndian.Uint32(records))
		records = records[lengthBytes:]
		if length+placeBytes > uint64(len(records)) {
			return journal.ErrDamaged
		}
		ops, err := tree.Decode(records[:length])
		first := int64(binary.BigEndian.Uint32(records[length:]))
		count := int64(binary.BigEndian.Uint32(records[length+4:]))
		records = records[length+placeBytes:]
		if err != nil || len(ops) != 1 {
			return journal.ErrDamaged
		}
		hashesFit := count*hashBytes <= int64(len(records)) && first+count <= tree.Blocks(ops[0].Meta.Size)
		if !hashesFit {
			return journal.ErrDamaged
		}
		e := edit.Apply(ops[0])
		for n := range count {
			e.Hashes.Set(first+n, binary.BigEndian.Uint64(records))
			records = records[hashBytes:]
		}
	}
	return nil
}

// hashWriter appends records.
type hashWriter struct {
	journal.Writer
	records []byte
}

func (w *hashWriter) record(op tree.Op, first int64, run []uint64) error {
	var b tree.Batch
	b.Add(op)
	w.records = append(binary.BigEndian.AppendUint32(w.records, uint32(len(b.Bytes))), b.Bytes...)
	w.records = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(w.records, uint32(first)), uint32(len(run)))
	for _, hash := range run {
		w.records = binary.BigEndian.AppendUint64(w.records, hash)
	}
	if len(w.records) < journal.BatchBytes {
		return nil
	}
	return w.endRecords()
}

func (w *hashWriter) endRecords() error {
	records := w.records
	w.records = records[:0]
	return w.Append(journal.KindHashes, records)
}

// change records the step from one entry to the next.
func (w *hashWriter) change(p string, old, e *tree.Entry) error {
	if e == nil {
		return w.record(tree.Op{Verb: tree.Remove, Path: p}, 0, nil)
	}
	known := old.Clone()
	known.Put(e.Meta)
	put := tree.Op{Verb: tree.Put, Path: p, Meta: e.Meta}
	var first int64
	var run []uint64
	// A few equal hashes are cheaper than another record.
	const gap = 8
	for n := range e.Hashes.Differing(&known.Hashes, tree.Blocks(e.Size)) {
		if len(run) > 0 && (n > first+int64(len(run))+gap || len(run) >= tree.SegmentBlocks) {
			if err := w.record(put, first, run); err != nil {
				return err
			}
			run = run[:0]
		}
		if len(run) == 0 {
			first = n
		}
		for next := first + int64(len(run)); next <= n; next++ {
			run = append(run, e.Hashes.At(next))
		}
	}
	return w.record(put, first, run)
}

// append writes the differences between two states, and makes them durable.
func (w *hashWriter) append(old hashes, index *tree.Index, id string) error {
	differing := old.Differing(index)
	if len(differing) == 0 && old.proven {
		return nil
	}
	for _, p := range differing {
		if err := w.change(p, old.Get(p), index.Get(p)); err != nil {
			return err
		}
	}
	if err := w.endRecords(); err != nil {
		return err
	}
	c := hashesCommit{Proven: true}
	c.Sums = index.Sums()
	c.ID = id
	c.Time = time.Now()
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if err := w.Append(journal.KindCommit, body); err != nil {
		return err
	}
	return w.Flush()
}

// Record stores the hashes of the folders. They belong to the data with this ID, and reads have proven them. The
// caller must not change the index afterwards.
func (s *Store) Record(index *tree.Index, id string) error {
	old := s.hashes
	name := s.path(hashesName)
	anew := !old.keyed(id) || old.end > 2*old.first+spareHashBytes
	if info, err := os.Stat(name); err != nil || info.Size() != old.end {
		anew = true // its tail is torn or damaged
	}
	if anew {
		old = hashes{Index: new(tree.Index)}
		name = s.path(unfinishedName)
		_ = os.Remove(name) // usually there is none
		defer os.Remove(name)
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("store the hashes: %w", err)
	}
	defer file.Close()
	w := hashWriter{Writer: journal.Writer{File: file, Salt: hashesSalt, End: old.end}}
	if err := w.append(old, index, id); err != nil {
		return fmt.Errorf("store the hashes: %w", err)
	}
	if anew {
		old.first = w.End
		if err := os.Rename(name, s.path(hashesName)); err != nil {
			return fmt.Errorf("replace the file of hashes: %w", err)
		}
		if err := smallfile.SyncDir(s.path()); err != nil {
			return fmt.Errorf("flush the name of the file of hashes: %w", err)
		}
	}
	s.written += w.End - old.end
	s.hashes = hashes{Index: index, id: id, at: time.Now(), first: old.first, end: w.End, proven: true}
	if s.state.NoteHashesStored() {
		return s.saveState()
	}
	return nil
}

// hashesFit reports whether the stored hashes describe the folders, as far as the state knows.
func (s *Store) hashesFit() bool {
	return s.hashes.Index != nil && s.state.Phase != origin.Filling && s.hashes.Sums().SameFiles(s.state.Sums)
}

// hashesDamaged reports whether the file of hashes lacks a version that it has had.
func (s *Store) hashesDamaged() bool {
	hashed := s.state.Phase == origin.Following || s.state.Phase == origin.HandedOver || s.state.AwaitsRepair()
	return hashed && s.hashesCutShort()
}

// hashesCutShort reports whether the hashes do not fit, and their file goes on after its last valid commit.
func (s *Store) hashesCutShort() bool {
	if s.state.Replaying > 0 || s.hashesFit() {
		return false
	}
	info, err := os.Stat(s.path(hashesName))
	return err == nil && info.Size() > s.hashes.end
}

// replayedIndex returns the stored hashes with the changes of the journal. It reads those blocks from the
// folders, so a patch that has met a damaged block shows in the sums.
func (s *Store) replayedIndex(ctx context.Context) (*tree.Index, error) {
	edit := tree.Editor{Index: s.hashes.Clone()}
	if err := noteRecovered(&edit, s.states.Trash()); err != nil {
		return nil, err
	}
	err := s.journal.Replay(func(op tree.Op) error {
		if op.Verb == tree.Move && s.hashes.Get(op.Path) != nil {
			return nil // an interrupted replay has stored its hashes already
		}
		if e := edit.Apply(op); op.Verb == tree.Write {
			e.Hashes.Set(op.Offset/tree.BlockSize, tree.Unknown)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	edit.End()
	for _, p := range edit.Index.Changed(s.hashes.Index) {
		if e := edit.Index.Get(p); e != nil {
			e = e.Clone()
			if err := s.hashUnknown(ctx, p, e); err != nil {
				return nil, err
			}
			edit.Index.Set(p, e)
		}
	}
	return edit.Index, nil
}

func (s *Store) hashUnknown(ctx context.Context, p string, e *tree.Entry) (err error) {
	var file *os.File
	key := tree.KeyOf(s.hashes.id)
	for n := range e.Hashes.Filled(0, tree.Blocks(e.Size)) {
		if e.Hashes.At(n) != tree.Unknown {
			continue
		}
		if file == nil {
			if file, err = s.folders.Read(p); err != nil {
				return err
			}
			defer file.Close()
		}
		if err := key.Rehash(ctx, e, file, n, n+1, nil); err != nil {
			return s.folders.Explain(p, err)
		}
	}
	return nil
}

func (s *Store) forgetHashes() error {
	s.hashes = hashes{}
	return os.RemoveAll(s.path(hashesName))
}
