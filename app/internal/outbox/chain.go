package outbox

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
)

const (
	// A new segment is as large as its whole chain, within these bounds. So a short gap in the network writes little,
	// and a long one makes few files. A segment is larger only if one write needs that.
	minSegmentBytes = 16 << 10
	maxSegmentBytes = 256 << 10
	// leastStart is the lowest first position of a chain. The start is random, so that a position also tells the chain.
	leastStart = 1 << 50
)

// chain is a series of segments, which gets records at one end and loses them at the other. Any goroutine may call
// readAfter. The callers of the other methods hold Box.writing.
type chain struct {
	folder *folder
	name   string
	tail   tail

	// mu is held while the fields below or the files change, and while a reader uses them. It is not held during the
	// flush of an append, so a producer does not slow the forwarder down.
	mu       sync.Mutex
	segments []segment
	// last is the newest position that is durable.
	last uint64
}

func newChain(f *folder, name string) *chain {
	return &chain{folder: f, name: name, last: leastStart + rand.Uint64N(leastStart)}
}

// load takes over the segments of an earlier run, and returns the content of the newest one.
func (c *chain) load(segments []segment) (content, error) {
	c.segments = segments
	newest := c.newest()
	if err := settle(c.folder.pathOf(newest)); err != nil {
		return content{}, err
	}
	_ = c.folder.tag(newest, tagNewest) // A power cut may have lost the tag. No job depends on it.
	found, err := c.read(newest, 0)
	// Damage may have taken the newest jobs. Their positions are not used again if the name of a file has them.
	c.last = max(newest.first, c.gone())
	for _, r := range found.records {
		c.last = max(c.last, r.position)
	}
	c.tail = tail{home: found.usedBlocks}
	// A damaged segment gets no more records. If the card read a lost one again, two records would have one position.
	if found.spoiledBytes > 0 {
		c.closeNewest()
	}
	return found, err
}

// closeNewest makes the next append begin a segment.
func (c *chain) closeNewest() { c.tail = tail{home: c.newest().size / blockBytes} }

func (c *chain) newest() segment { return c.segments[len(c.segments)-1] }

// gone returns the position up to which the card knows that the records are no longer needed.
func (c *chain) gone() uint64 {
	if len(c.segments) == 0 {
		return c.last
	}
	gone := c.segments[0].first - 1
	for _, s := range c.segments {
		gone = max(gone, s.gone)
	}
	return gone
}

func (c *chain) bytes() (sum int) {
	for _, s := range c.segments {
		sum += s.size
	}
	return sum
}

// indexOf returns the index of the segment that has a position, or of the nearest segment.
func (c *chain) indexOf(position uint64) int {
	i, _ := slices.BinarySearchFunc(c.segments, position+1, func(s segment, first uint64) int { return cmp.Compare(s.first, first) })
	return max(i-1, 0)
}

// readAfter returns the content of one segment after a position, and the position at which that segment ends.
func (c *chain) readAfter(after uint64) (found content, end uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	end = c.last
	if len(c.segments) == 0 {
		return content{}, end, nil
	}
	i := c.indexOf(after + 1)
	if i+1 < len(c.segments) {
		end = c.segments[i+1].first - 1
	}
	found, err = c.read(c.segments[i], end)
	// A record beyond the end is being flushed, and may never become durable.
	found.records = slices.DeleteFunc(found.records, func(r record) bool { return r.position <= after || r.position > end })
	return found, end, err
}

// read parses a segment whose records should reach up to end, and notes its damage. It fails if the note cannot be
// flushed, because the card may then be failing as a whole, and no job may be skipped for that.
func (c *chain) read(s segment, end uint64) (content, error) {
	file, err := c.folder.read(s)
	if err != nil {
		return content{}, err
	}
	found, err := s.parse(file)
	if err != nil {
		return content{}, err
	}
	if damage := describeDamage(s, found, end); damage != "" {
		err = c.folder.noteOnce(s, damage)
	}
	return found, err
}

// append gives the records their positions, and makes them durable. If they need a new segment, it first calls
// beforeGrowth with the size of that segment, and stops at an error of that call.
func (c *chain) append(records []record, beforeGrowth func(bytes int) error) error {
	last := c.number(records)
	if len(c.segments) > 0 {
		next, writes := c.tail.with(c.newest().encode(records))
		if writes[len(writes)-1].end()*blockBytes <= c.newest().size {
			return c.overwrite(writes, next, last)
		}
	}
	return c.appendSegment(records, beforeGrowth)
}

// number gives the records the next positions, and returns the last one.
func (c *chain) number(records []record) (last uint64) {
	for i := range records {
		records[i].position = c.last + 1 + uint64(i)
	}
	return c.last + uint64(len(records))
}

func (c *chain) overwrite(writes []blockWrite, next tail, last uint64) error {
	c.mu.Lock()
	flush, err := c.folder.write(c.newest(), writes)
	c.mu.Unlock()
	if err == nil {
		err = flush()
	}
	if err != nil {
		// The cause is not wrapped, so a full card is final, too. The file may have a part of the records, and later
		// records would get the same positions.
		return fmt.Errorf("%v", err)
	}
	c.tail = next
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = last
	return nil
}

// appendSegment is append into a new segment. A power cut leaves either all of the records or none.
func (c *chain) appendSegment(records []record, beforeGrowth func(bytes int) error) error {
	s := segment{chain: c.name, first: c.last + 1}
	if len(c.segments) == 0 {
		s.gone = c.last
	}
	last := c.number(records)
	payload := s.encode(records)
	s.size = max(minSegmentBytes, min(c.bytes(), maxSegmentBytes), blocksFor(len(payload))*blockBytes)
	if err := beforeGrowth(s.size); err != nil {
		return err
	}
	if err := c.folder.create(s, s.seal(payload, 0, s.size/blockBytes)); err != nil {
		return err
	}
	// The errors are ignored, because the records are durable, and the tag only shows the loss of their file.
	_ = c.folder.tag(s, tagNewest)
	if len(c.segments) > 0 {
		_ = c.folder.untag(c.newest(), tagNewest)
	}
	c.tail, _ = tail{}.with(payload)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.segments = append(c.segments, s)
	c.last = last
	return nil
}

// trim tells the card that the records up to a position are no longer needed, and deletes the segments that have no
// others. Each flush keeps a power cut from undoing the step before it and leaving the step after it, which would
// bring forwarded jobs back.
func (c *chain) trim(gone uint64) error {
	keep := c.indexOf(gone + 1)
	if keep > 0 || gone < c.last {
		if err := c.mark(keep, gone); err != nil {
			return err
		}
		if err := c.folder.flush(); err != nil {
			return err
		}
		if err := c.removeOldest(keep); err != nil || gone < c.last {
			return err
		}
	}
	if err := errors.Join(c.folder.untag(c.newest(), tagNewest), c.folder.flush()); err != nil {
		return err
	}
	if err := c.removeOldest(1); err != nil {
		return err
	}
	return c.folder.flush()
}

func (c *chain) mark(i int, gone uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	marked := c.segments[i]
	marked.gone = gone
	if err := os.Rename(c.folder.pathOf(c.segments[i]), c.folder.pathOf(marked)); err != nil {
		return err
	}
	c.segments[i] = marked
	return nil
}

func (c *chain) removeOldest(n int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.segments[:n] {
		if err := errors.Join(c.folder.untag(s, tagNoted), os.RemoveAll(c.folder.pathOf(s))); err != nil {
			return err
		}
		c.segments = c.segments[1:]
	}
	return nil
}
