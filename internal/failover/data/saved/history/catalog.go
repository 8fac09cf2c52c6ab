package history

import (
	"fmt"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// BlobMemory is about the memory that the catalog takes for each blob.
const BlobMemory = 24

// catalog finds the frame of each blob. Of two packs with the same blob, the later one counts.
type catalog struct {
	blobs  map[blobID]uint32 // indexes of frames
	frames []frameInfo
}

// blobID is a hash without its alignment, which would add a third to the map.
type blobID [2]uint32

func idOf(hash uint64) blobID { return blobID{uint32(hash >> 32), uint32(hash)} }

// place is that of a frame.
type place struct{ pack, at uint32 }

type frameInfo struct {
	place
	share uint32 // of each blob in the size of the pack
}

func (h *History) loadCatalog() error {
	if h.catalog != nil {
		return nil
	}
	c := &catalog{blobs: map[blobID]uint32{}}
	for _, pack := range slices.Sorted(maps.Keys(h.packs)) {
		rows, err := h.readTable(pack)
		if err != nil {
			return fmt.Errorf("read the table of a pack: %w", err)
		}
		c.add(pack, slices.DeleteFunc(rows, func(r row) bool { return h.damaged[place{pack, r.at}] }))
	}
	h.catalog = c
	h.usage.Blobs = int64(len(c.blobs))
	return nil
}

func (c *catalog) add(pack uint32, rows []row) {
	for _, r := range rows {
		for _, hash := range r.hashes {
			c.blobs[idOf(hash)] = uint32(len(c.frames))
		}
		c.frames = append(c.frames, frameInfo{place{pack, r.at}, r.size/uint32(len(r.hashes)) + hashBytes})
	}
}

func (c *catalog) locate(hash uint64) (frameInfo, bool) {
	if i, ok := c.blobs[idOf(hash)]; ok {
		return c.frames[i], true
	}
	return frameInfo{}, false
}

// measure returns the room that the blocks of an index take after a pack, and the bytes that it has to borrow.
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

// Has reports whether a block was added, without reading it. After an error it says no, and Add returns that error.
func (h *History) Has(hash uint64) bool {
	if h.loadCatalog() != nil {
		return false
	}
	_, packed := h.catalog.locate(hash)
	return packed || h.draft.has[hash]
}
