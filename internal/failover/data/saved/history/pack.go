package history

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

// The salt of a pack's frames is its number. A frame of blobs has a hash (8 bytes), a length (4) and the bytes of
// each, compressed together. The table has a row for each such frame: its size (4), a count (4) and the hashes. It
// only spares the read of those frames. The last 4 bytes are the offset of the table.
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
	out    journal.Writer
	has    map[uint64]bool
	rows   []row
	frame  []byte
	hashes []uint64 // of frame
}

// Add stores a block, unless a sound frame has it. After an error, all blocks since the last Flush may be lost.
func (h *History) Add(hash uint64, b *tree.Block) error {
	if hash == tree.Zero {
		return nil
	}
	return h.addBlob(blob{hash, bytes.TrimRight(b[:], "\x00")})
}

func (h *History) addBlob(b blob) error {
	if err := h.loadCatalog(); err != nil {
		return err
	}
	if h.Sound(b.hash) {
		return nil
	}
	return h.appendBlob(b)
}

// Sound is Has, but reads the frame. A caller that is about to give up its own copy must use it.
func (h *History) Sound(hash uint64) bool {
	if !h.Has(hash) {
		return false
	}
	if frame, packed := h.catalog.locate(hash); packed && !h.checked[frame.place] {
		if _, err := h.readFrame(frame.place); err != nil {
			return false
		}
		h.checked[frame.place] = true
	}
	return h.Has(hash)
}

// ForgetChecks has Sound read each frame again.
func (h *History) ForgetChecks() { clear(h.checked) }

func (h *History) appendBlob(b blob) error {
	d := &h.draft
	if d.out.File == nil {
		if err := h.beginDraft(); err != nil {
			return fmt.Errorf("begin a pack: %w", err)
		}
	}
	if slices.Contains(d.hashes, twinOf(b.hash)) {
		if err := h.endFrame(); err != nil {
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
		return h.Flush()
	}
	return h.endFrame()
}

func (h *History) beginDraft() error {
	if len(h.packs) == 0 {
		if err := h.spareInode(); err != nil {
			return err
		}
		if err := os.MkdirAll(h.dir, 0o700); err != nil {
			return err
		}
		if err := smallfile.SyncDir(filepath.Dir(h.dir)); err != nil {
			return err
		}
	}
	if err := h.spareInode(); err != nil {
		return err
	}
	h.lastPack++
	number := uint64(h.lastPack)
	file, err := os.OpenFile(h.path(number, unfinishedSuffix), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	h.draft = draft{out: journal.Writer{File: file, Salt: number}, has: map[uint64]bool{}, frame: make([]byte, 0, maxFrameBytes)}
	return nil
}

func (h *History) endFrame() error {
	d := &h.draft
	if len(d.frame) == 0 {
		return nil
	}
	at := d.out.End
	if err := d.out.AppendBatch(d.frame); err != nil {
		h.discardDraft()
		return fmt.Errorf("write a pack: %w", err)
	}
	d.rows = append(d.rows, row{uint32(at), uint32(d.out.End - at), d.hashes})
	d.frame = d.frame[:0]
	d.hashes = nil
	return nil
}

// Flush makes all added blocks durable.
func (h *History) Flush() error {
	h.ForgetChecks()
	d := &h.draft
	if d.out.File == nil {
		return nil
	}
	defer h.discardDraft()
	if err := h.endFrame(); err != nil {
		return err
	}
	if err := d.finish(); err != nil {
		return fmt.Errorf("finish a pack: %w", err)
	}
	if err := os.Rename(d.out.File.Name(), h.path(d.out.Salt, packSuffix)); err != nil {
		return err
	}
	h.notePack(h.lastPack, d.out.End+numberBytes)
	h.catalog.add(h.lastPack, d.rows)
	h.usage.Blobs = int64(len(h.catalog.blobs))
	h.usage.Written += d.out.End
	return smallfile.SyncDir(h.dir)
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

func (h *History) discardDraft() {
	if file := h.draft.out.File; file != nil {
		_ = file.Close()
		_ = os.Remove(file.Name()) // or Open does
	}
	h.draft = draft{}
}

func (h *History) notePack(pack uint32, size int64) {
	h.packs[pack] = size
	h.lastPack = max(h.lastPack, pack)
	h.usage.Bytes += tree.Blocks(size) * tree.BlockSize
}

// readFrame returns nothing for a damaged frame, and takes its blobs out of the catalog.
func (h *History) readFrame(at place) (journal.Frame, error) {
	file, err := os.Open(h.path(uint64(at.pack), packSuffix))
	if err != nil {
		return journal.Frame{}, h.unlessDamage(at, err)
	}
	defer file.Close()
	frame, err := journal.ReadFrame(file, uint64(at.pack), int64(at.at))
	return frame, h.unlessDamage(at, err)
}

func (h *History) unlessDamage(at place, err error) error {
	gone := errors.Is(err, fs.ErrNotExist)
	if !gone && !errors.Is(err, journal.ErrDamaged) {
		return err
	}
	if c := h.catalog; c != nil {
		maps.DeleteFunc(c.blobs, func(_ blobID, i uint32) bool { return c.frames[i].pack == at.pack && (gone || c.frames[i].at == at.at) })
	}
	if !h.damaged[at] {
		h.damaged[at] = true
		h.unsalvaged = append(h.unsalvaged, at)
		h.report(uint64(at.pack), packSuffix)
	}
	return nil
}

func (h *History) readBlobs(at place) ([]blob, error) {
	frame, err := h.readFrame(at)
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

// readTable falls back on the frames themselves.
func (h *History) readTable(pack uint32) (rows []row, err error) {
	end := place{pack, uint32(max(h.packs[pack]-numberBytes, 0))}
	file, err := os.Open(h.path(uint64(pack), packSuffix))
	if err != nil {
		return nil, h.unlessDamage(end, err)
	}
	defer file.Close()
	var offset [numberBytes]byte
	_, _ = file.ReadAt(offset[:], int64(end.at)) // no table is at 0
	table, err := journal.ReadFrame(file, uint64(pack), int64(binary.BigEndian.Uint32(offset[:])))
	if err == nil && table.Kind == journal.KindHashes {
		d := decoder{rest: table.Body}
		for at := uint32(0); d.more(); at += rows[len(rows)-1].size {
			rows = append(rows, row{at, d.number(), d.hashes()})
		}
		return rows, d.err
	}
	_ = h.unlessDamage(end, journal.ErrDamaged)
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
