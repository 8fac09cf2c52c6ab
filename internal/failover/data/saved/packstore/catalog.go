package packstore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// BlobMemory is about the memory that the catalog takes for each blob.
const BlobMemory = 24

// catalog finds the frame of each blob. If two packs have the same blob, the later pack counts. The catalog is built
// from the tables of the packs, and is never stored.
type catalog struct {
	// blobs has an index into frames for each blob.
	blobs  map[blobID]uint32
	frames []frameInfo
}

// blobID is a hash as two halves. The alignment of a uint64 would make the map a third larger.
type blobID [2]uint32

func idOf(hash uint64) blobID { return blobID{uint32(hash >> 32), uint32(hash)} }

// framePos is the position of a frame: its pack, and its offset in that pack.
type framePos struct{ pack, at uint32 }

type frameInfo struct {
	framePos
	// share is the part of the pack's size that counts for each blob of the frame.
	share uint32
}

func (ps *Store) loadCatalog() error {
	if ps.catalog != nil {
		return nil
	}
	c := &catalog{blobs: map[blobID]uint32{}}
	for _, pack := range slices.Sorted(maps.Keys(ps.packs)) {
		rows, err := ps.readTable(pack)
		if err != nil {
			return fmt.Errorf("read the table of a pack: %w", err)
		}
		c.add(pack, slices.DeleteFunc(rows, func(r row) bool { return ps.damaged[framePos{pack, r.at}] }))
	}
	ps.catalog = c
	ps.usage.Blobs = int64(len(c.blobs))
	return nil
}

func (c *catalog) add(pack uint32, rows []row) {
	for _, r := range rows {
		for _, hash := range r.hashes {
			c.blobs[idOf(hash)] = uint32(len(c.frames))
		}
		c.frames = append(c.frames, frameInfo{framePos{pack, r.at}, r.size/uint32(len(r.hashes)) + hashBytes})
	}
}

func (c *catalog) locate(hash uint64) (frameInfo, bool) {
	if i, ok := c.blobs[idOf(hash)]; ok {
		return c.frames[i], true
	}
	return frameInfo{}, false
}

// measure returns the room that the blocks of an index take in the packs numbered above after, and the bytes that the
// index has to borrow.
func (c *catalog) measure(index *tree.Index, lent map[string]bool, after uint32) (size, borrowed int64) {
	for p, e := range index.All() {
		if lent[p] {
			borrowed += e.Used()
			continue
		}
		for _, hash := range e.Blocks() {
			if frame, ok := c.locate(hash); !ok {
				borrowed += tree.BlockSize
			} else if frame.pack > after {
				size += int64(frame.share)
			}
		}
	}
	return size, borrowed
}

// Has reports whether a block was added, without reading it. After an error it reports false, and the Add that follows
// returns that error.
func (ps *Store) Has(hash uint64) bool {
	if ps.loadCatalog() != nil {
		return false
	}
	_, packed := ps.catalog.locate(hash)
	return packed || ps.draft.has[hash]
}
