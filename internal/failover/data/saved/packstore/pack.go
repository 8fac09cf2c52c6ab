package packstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The salt of a pack's frames is the number of the pack. A frame of blobs has a hash (8 bytes), a length (4) and the
// bytes of each blob, all compressed together. The table has a row for each such frame: its size (4), a count (4) and
// the hashes. The table only spares reading those frames. The last 4 bytes of the pack are the offset of the table.
const (
	packBytes = 4 << 20
	packBlobs = 16 << 10
	// frameBytes is the window of deflate. A larger frame would cost more to read for one block, and save little.
	frameBytes = 32 << 10
	// maxFrameBytes has room for the block that fills a frame.
	maxFrameBytes = frameBytes + 2*tree.BlockSize
	hashBytes     = 8
	numberBytes   = 4
)

type blob struct {
	hash uint64
	data []byte
}

// row describes a frame of blobs.
type row struct {
	at, size uint32
	hashes   []uint64
}

// draft is the pack that is being written.
type draft struct {
	out   journal.Writer
	has   map[uint64]bool
	rows  []row
	frame []byte
	// hashes has the hashes of the blobs in frame.
	hashes []uint64
}

// Add stores a block, unless an intact frame has it. After an error, all blocks since the last Flush may be lost.
func (ps *Store) Add(hash uint64, b *tree.Block) error {
	if hash == tree.Zero {
		return nil
	}
	return ps.addBlob(blob{hash, bytes.TrimRight(b[:], "\x00")})
}

func (ps *Store) addBlob(b blob) error {
	if err := ps.loadCatalog(); err != nil {
		return err
	}
	if ps.HasIntact(b.hash) {
		return nil
	}
	return ps.appendBlob(b)
}

// HasIntact is like Has, but also reads the frame of the block. A caller that is about to give up its own copy must use
// it.
func (ps *Store) HasIntact(hash uint64) bool {
	if !ps.Has(hash) {
		return false
	}
	if frame, packed := ps.catalog.locate(hash); packed && !ps.checked[frame.framePos] {
		if _, err := ps.readFrame(frame.framePos); err != nil {
			return false
		}
		ps.checked[frame.framePos] = true
	}
	// Reading a damaged frame has taken its blobs out of the catalog.
	return ps.Has(hash)
}

// ForgetChecks makes HasIntact read each frame again.
func (ps *Store) ForgetChecks() { clear(ps.checked) }

func (ps *Store) appendBlob(b blob) error {
	d := &ps.draft
	if d.out.File == nil {
		if err := ps.beginDraft(); err != nil {
			return fmt.Errorf("begin a pack: %w", err)
		}
	}
	// The two copies of a piece must not share a frame.
	if slices.Contains(d.hashes, twinOf(b.hash)) {
		if err := ps.endFrame(); err != nil {
			return err
		}
	}
	d.has[b.hash] = true
	d.hashes = append(d.hashes, b.hash)
	d.frame = appendBytes(binary.BigEndian.AppendUint64(d.frame, b.hash), b.data)
	switch {
	case len(d.frame) < frameBytes:
		return nil
	case d.out.End >= packBytes || len(d.has) >= packBlobs:
		return ps.Flush()
	}
	return ps.endFrame()
}

func (ps *Store) beginDraft() error {
	if len(ps.packs) == 0 {
		if err := ps.checkSpareInode(); err != nil {
			return err
		}
		if err := os.MkdirAll(ps.dir, 0o700); err != nil {
			return err
		}
		if err := smallfile.SyncDir(filepath.Dir(ps.dir)); err != nil {
			return err
		}
	}
	if err := ps.checkSpareInode(); err != nil {
		return err
	}
	ps.lastPack++
	number := uint64(ps.lastPack)
	file, err := os.OpenFile(ps.path(number, unfinishedSuffix), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	ps.draft = draft{out: journal.Writer{File: file, Salt: number}, has: map[uint64]bool{}, frame: make([]byte, 0, maxFrameBytes)}
	return nil
}

func (ps *Store) endFrame() error {
	d := &ps.draft
	if len(d.frame) == 0 {
		return nil
	}
	at := d.out.End
	if err := d.out.AppendBatch(d.frame); err != nil {
		ps.discardDraft()
		return fmt.Errorf("write a pack: %w", err)
	}
	d.rows = append(d.rows, row{uint32(at), uint32(d.out.End - at), d.hashes})
	d.frame = d.frame[:0]
	d.hashes = nil
	return nil
}

// Flush makes all added blocks durable.
func (ps *Store) Flush() error {
	ps.ForgetChecks()
	d := &ps.draft
	if d.out.File == nil {
		return nil
	}
	defer ps.discardDraft()
	if err := ps.endFrame(); err != nil {
		return err
	}
	if err := d.finish(); err != nil {
		return fmt.Errorf("finish a pack: %w", err)
	}
	if err := os.Rename(d.out.File.Name(), ps.path(d.out.Salt, packSuffix)); err != nil {
		return err
	}
	ps.notePack(ps.lastPack, d.out.End+numberBytes)
	ps.catalog.add(ps.lastPack, d.rows)
	ps.usage.Blobs = int64(len(ps.catalog.blobs))
	ps.usage.Written += d.out.End
	return smallfile.SyncDir(ps.dir)
}

func (d *draft) finish() error {
	var table []byte
	for _, r := range d.rows {
		table = appendHashes(binary.BigEndian.AppendUint32(table, r.size), r.hashes)
	}
	offset := binary.BigEndian.AppendUint32(nil, uint32(d.out.End))
	if err := d.out.Append(journal.KindHashes, table); err != nil {
		return err
	}
	if _, err := d.out.File.WriteAt(offset, d.out.End); err != nil {
		return err
	}
	return d.out.Flush()
}

func (ps *Store) discardDraft() {
	if file := ps.draft.out.File; file != nil {
		_ = file.Close()
		// If the removal fails, the next Open removes the file.
		_ = os.Remove(file.Name())
	}
	ps.draft = draft{}
}

func (ps *Store) notePack(pack uint32, size int64) {
	ps.packs[pack] = size
	ps.lastPack = max(ps.lastPack, pack)
	ps.usage.Bytes += tree.Blocks(size) * tree.BlockSize
}

// readFrame reads a frame. For a damaged frame it returns an empty one and no error, and takes the frame's blobs out of
// the catalog.
func (ps *Store) readFrame(at framePos) (journal.Frame, error) {
	file, err := os.Open(ps.path(uint64(at.pack), packSuffix))
	if err != nil {
		return journal.Frame{}, ps.unlessDamage(at, err)
	}
	defer file.Close()
	frame, err := journal.ReadFrame(file, uint64(at.pack), int64(at.at))
	return frame, ps.unlessDamage(at, err)
}

// unlessDamage returns err, unless it means that a frame is damaged or its pack is gone. That is noted and reported
// instead.
func (ps *Store) unlessDamage(at framePos, err error) error {
	gone := errors.Is(err, fs.ErrNotExist)
	if !gone && !errors.Is(err, journal.ErrDamaged) {
		return err
	}
	if c := ps.catalog; c != nil {
		maps.DeleteFunc(c.blobs, func(_ blobID, i uint32) bool { return c.frames[i].pack == at.pack && (gone || c.frames[i].at == at.at) })
	}
	if !ps.damaged[at] {
		ps.damaged[at] = true
		ps.unsalvaged = append(ps.unsalvaged, at)
		ps.report(uint64(at.pack), packSuffix)
	}
	return nil
}

func (ps *Store) readBlobs(at framePos) ([]blob, error) {
	frame, err := ps.readFrame(at)
	if err != nil {
		return nil, err
	}
	return blobsOf(frame)
}

func blobsOf(frame journal.Frame) (blobs []blob, err error) {
	if frame.Kind != journal.KindBatch {
		return nil, nil
	}
	plain, err := tree.ExpandInto(make([]byte, 0, maxFrameBytes), frame.Body)
	d := decoder{rest: plain, err: err}
	for d.more() {
		blobs = append(blobs, blob{d.hash(), d.bytes()})
	}
	return blobs, d.err
}

// readTable returns the rows of a pack. If the table is damaged, it gets them from the frames themselves.
func (ps *Store) readTable(pack uint32) (rows []row, err error) {
	end := framePos{pack, uint32(max(ps.packs[pack]-numberBytes, 0))}
	file, err := os.Open(ps.path(uint64(pack), packSuffix))
	if err != nil {
		return nil, ps.unlessDamage(end, err)
	}
	defer file.Close()
	var offset [numberBytes]byte
	// After an error the offset is 0, where no table can be.
	_, _ = file.ReadAt(offset[:], int64(end.at))
	table, err := journal.ReadFrame(file, uint64(pack), int64(binary.BigEndian.Uint32(offset[:])))
	if err == nil && table.Kind == journal.KindHashes {
		d := decoder{rest: table.Body}
		for at := uint32(0); d.more(); at += rows[len(rows)-1].size {
			rows = append(rows, row{at, d.number(), d.hashes()})
		}
		return rows, d.err
	}
	_ = ps.unlessDamage(end, journal.ErrDamaged)
	_, err = journal.ReadFrames(file, uint64(pack), 0, journal.NoLimit, func(frame journal.Frame) error {
		blobs, err := blobsOf(frame)
		r := row{at: uint32(frame.At), size: uint32(frame.End - frame.At)}
		for _, b := range blobs {
			r.hashes = append(r.hashes, b.hash)
		}
		if len(blobs) > 0 {
			rows = append(rows, r)
		}
		return err
	})
	return rows, err
}
