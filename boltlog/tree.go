package boltlog

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
)

// The parts of bbolt's file format 2 that this package reads. The format is
// little-endian on all supported platforms.
const (
	boltMagic      = 0xED0CDAED
	boltVersion    = 2
	boltNoFreelist = ^uint64(0)

	headerLen  = 16 // id 8, flags 2, count 2, overflow 4
	elementLen = 16 // branch: pos 4, ksize 4, page 8; leaf: flags 4, pos 4, ksize 4, vsize 4
	bucketLen  = 16 // root page 8, sequence 8; an inline bucket's page follows

	branchPage  = 1
	leafPage    = 2
	bucketValue = 1 // flag of a leaf element whose value is a bucket

	// maxRun is the largest number of pages of one leaf, which has the largest ring.
	maxRun = 1 + maxSlots
	// maxDepth limits the depth of a tree. A tree of depth 4 would already exceed
	// MaxFileSize.
	maxDepth = 16
)

// readTree reads the newest transaction, and calls visit for every value in every
// bucket, in the order of their names. It checks every page itself, and does not
// use bbolt: with a wrong length or page number, bbolt reads outside its memory
// map or panics in its own goroutine, and both kill the process.
//
// Damage does not end the walk: visit gets all values that can still be reached,
// and the error tells the first damage.
func readTree(f io.ReaderAt, size int64, visit func(bucket []byte, e element)) error {
	w := walker{f: f, visit: visit}
	return w.newest(size)
}

// salvageTree is readTree. At its end, it also visits the values that the transaction before had in the place of each
// unreadable page. That helps where a power cut does its damage: each transaction writes the root and a path of
// branches anew, and leaves the old ones intact.
func salvageTree(f io.ReaderAt, size int64, visit func(bucket []byte, e element)) error {
	w := walker{f: f, visit: visit}
	damage := w.newest(size)
	if len(w.lost) == 0 {
		return damage
	}
	before := walker{f: f, visit: func(bucket []byte, e element) {
		if slices.ContainsFunc(w.lost, func(s span) bool { return s.covers(bucket, e.key) }) {
			visit(bucket, e)
		}
	}}
	if m, whole, _ := readMeta(f, int64(w.txid+1)%2); whole && m.txid == w.txid-1 { // bbolt uses the two in turn
		_ = before.transaction(m, size) // the first damage is the one to report
	}
	return damage
}

func (w *walker) newest(size int64) error {
	if size < 2*pageSize {
		return fmt.Errorf("%w: it has only %d bytes", ErrDamaged, size)
	}
	m, err := newestMeta(w.f)
	if err != nil {
		return err
	}
	return w.transaction(m, size)
}

func (w *walker) transaction(m meta, size int64) error {
	if m.pageSize != pageSize || m.freelist != boltNoFreelist {
		return fmt.Errorf("%w: it was written with other settings than the agent's", ErrDamaged)
	}
	pages := min(m.pages, uint64(size)/pageSize)
	w.txid = m.txid
	w.seen = make([]bool, pages)
	err := w.tree(m.root, 0, span{})
	if pages < m.pages {
		return fmt.Errorf("%w: it is cut off: %d bytes of %d pages", ErrDamaged, size, m.pages)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

// meta is the content of a meta page, which describes the pages of a
// transaction.
type meta struct {
	pageSize                    uint32
	root, freelist, pages, txid uint64
}

// newestMeta returns the newer of the intact meta pages.
func newestMeta(f io.ReaderAt) (meta, error) {
	var newest meta
	found := false
	for slot := range int64(2) {
		m, whole, err := readMeta(f, slot)
		if err != nil {
			return meta{}, err
		}
		if whole && (!found || m.txid > newest.txid) {
			newest, found = m, true
		}
	}
	if !found {
		return meta{}, fmt.Errorf("%w: neither of its two first pages is whole", ErrDamaged)
	}
	return newest, nil
}

// readMeta reads one of the two meta pages, and reports whether it is intact.
func readMeta(f io.ReaderAt, slot int64) (m meta, whole bool, err error) {
	const length, summed = 64, 56
	var b [length]byte
	if _, err := f.ReadAt(b[:], slot*pageSize+headerLen); err != nil {
		return m, false, fmt.Errorf("read meta page %d: %w", slot, err)
	}
	sum := fnv.New64a()
	sum.Write(b[:summed])
	if order.Uint32(b[0:]) != boltMagic || order.Uint32(b[4:]) != boltVersion || order.Uint64(b[summed:]) != sum.Sum64() {
		return m, false, nil
	}
	return meta{
		pageSize: order.Uint32(b[8:]), root: order.Uint64(b[16:]), freelist: order.Uint64(b[32:]),
		pages: order.Uint64(b[40:]), txid: order.Uint64(b[48:]),
	}, true, nil
}

// walker reads the trees of a file.
type walker struct {
	f     io.ReaderAt
	seen  []bool // by page; its length is the number of pages
	visit func(bucket []byte, e element)
	txid  uint64
	lost  []span // of the pages of which nothing can be read
}

// span is the allowed range of a page's keys. The root has only buckets, and the
// buckets have only data.
type span struct {
	from, to []byte // from <= key < to; nil: no bound
	bucket   []byte // its name; nil: the root
}

func (s span) covers(bucket, key []byte) bool {
	if s.bucket == nil { // the keys of the root are the names of the buckets
		key = bucket
	} else if !bytes.Equal(s.bucket, bucket) {
		return false
	}
	return bytes.Compare(s.from, key) <= 0 && (s.to == nil || bytes.Compare(key, s.to) < 0)
}

func (w *walker) tree(id uint64, depth int, s span) error {
	if depth > maxDepth {
		return fmt.Errorf("page %d is too deep", id)
	}
	page, err := w.read(id)
	if err != nil {
		w.lost = append(w.lost, s)
		return err
	}
	elements, err := parse(page, s)
	if err != nil {
		err = fmt.Errorf("page %d: %w", id, err)
	}
	if err != nil && len(elements) == 0 {
		w.lost = append(w.lost, s)
	}
	for i, e := range elements {
		e.at += int64(id) * pageSize
		switch {
		case e.child != 0:
			child := span{from: e.key, to: s.to, bucket: s.bucket}
			if i+1 < len(elements) {
				child.to = elements[i+1].key
			}
			err = cmp.Or(err, w.tree(e.child, depth+1, child))
		case e.bucket:
			err = cmp.Or(err, w.bucket(e, depth+1))
		default:
			w.visit(s.bucket, e)
		}
	}
	return err
}

// bucket reads a bucket. A bucket is a tree, or, if it is small, a page inside its
// value.
func (w *walker) bucket(b element, depth int) error {
	if len(b.value) < bucketLen || order.Uint64(b.value[8:]) != 0 {
		return fmt.Errorf("a bucket of %d bytes, or with a sequence", len(b.value))
	}
	s := span{bucket: b.key}
	if root := order.Uint64(b.value); root != 0 {
		return w.tree(root, depth, s)
	}
	inline := b.value[bucketLen:]
	if len(inline) < headerLen || order.Uint16(inline[8:]) != leafPage {
		return fmt.Errorf("an inline bucket that is no leaf")
	}
	elements, err := parse(inline, s)
	for _, e := range elements {
		w.visit(s.bucket, e)
	}
	return err
}

// read is readPage for a page of the tree, which may be used only once.
func (w *walker) read(id uint64) ([]byte, error) {
	page, err := readPage(w.f, id, uint64(len(w.seen)))
	if err != nil {
		return nil, err
	}
	for i := id; i < id+uint64(len(page)/pageSize); i++ {
		if w.seen[i] {
			return nil, fmt.Errorf("page %d is used twice", i)
		}
		w.seen[i] = true
	}
	return page, nil
}

// readPage returns a page with its overflow pages, which have to lie within a number of pages.
func readPage(f io.ReaderAt, id, pages uint64) ([]byte, error) {
	if id < 2 || id >= pages {
		return nil, fmt.Errorf("page %d is none of the %d", id, pages)
	}
	var header [headerLen]byte
	if _, err := f.ReadAt(header[:], int64(id)*pageSize); err != nil {
		return nil, fmt.Errorf("read page %d: %w", id, err)
	}
	run := 1 + uint64(order.Uint32(header[12:]))
	if got := order.Uint64(header[:]); got != id || run > maxRun || run > pages-id {
		return nil, fmt.Errorf("page %d says that it is page %d and has %d pages", id, got, run)
	}
	page := make([]byte, run*pageSize)
	if _, err := f.ReadAt(page, int64(id)*pageSize); err != nil {
		return nil, fmt.Errorf("read page %d: %w", id, err)
	}
	return page, nil
}

// element is a key with its child page or its value.
type element struct {
	key, value []byte
	child      uint64
	bucket     bool  // the value is a bucket
	at         int64 // offset of the value in the file; unknown in an inline bucket
}

// parse checks the elements of a page. It returns the sound ones, and the error of
// the first other one.
func parse(page []byte, s span) (elements []element, err error) {
	kind, count := order.Uint16(page[8:]), int(order.Uint16(page[10:]))
	if kind != branchPage && kind != leafPage || kind == branchPage && count == 0 {
		return nil, fmt.Errorf("%d elements of kind %d", count, kind)
	}
	data := headerLen + count*elementLen
	if data > len(page) {
		return nil, fmt.Errorf("%d elements do not fit", count)
	}
	elements = make([]element, 0, count)
	last := s.from
	for i := range count {
		var e element
		at := headerLen + i*elementLen
		b := page[at:]
		var pos, keyLen, valueLen, flags uint32
		if kind == branchPage {
			pos, keyLen, e.child = order.Uint32(b), order.Uint32(b[4:]), order.Uint64(b[8:])
		} else {
			flags, pos, keyLen, valueLen = order.Uint32(b), order.Uint32(b[4:]), order.Uint32(b[8:]), order.Uint32(b[12:])
		}
		start := uint64(at) + uint64(pos)
		end := start + uint64(keyLen) + uint64(valueLen)
		if start < uint64(data) || end > uint64(len(page)) || keyLen == 0 {
			err = cmp.Or(err, fmt.Errorf("element %d lies outside", i))
			continue
		}
		e.bucket = flags == bucketValue
		if kind == branchPage && e.child == 0 || kind == leafPage && e.bucket != (s.bucket == nil || string(s.bucket) == oldBucketChunks) || flags > bucketValue {
			err = cmp.Or(err, fmt.Errorf("element %d is of another kind", i))
			continue
		}
		key := page[start : start+uint64(keyLen)]
		if c := bytes.Compare(last, key); last != nil && (c > 0 || c == 0 && i > 0) || s.to != nil && bytes.Compare(key, s.to) >= 0 {
			err = cmp.Or(err, fmt.Errorf("element %d is out of order", i))
			continue
		}
		last = key
		e.key = key
		e.value = page[start+uint64(keyLen) : end]
		e.at = int64(start) + int64(keyLen)
		elements = append(elements, e)
	}
	return elements, err
}
