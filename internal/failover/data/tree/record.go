package tree

import (
	"encoding/binary"
	"strings"
)

// maxPackedBlocks is the size of the largest file whose hashes are unpacked at each Get.
const maxPackedBlocks = 32

// The bits beside the Kind in the first number after the inode.
const (
	packedLinked = 1 << (iota + 2)
	packedUnread
	packedOmissionShift = iota + 2
)

// record is an entry as an Index stores it. A small one is packed into the text behind its path, and so takes
// a third of the memory of an Entry. The zero value stands for no entry.
type record struct {
	text  string // the path, a NUL, and the packed fields
	large *Entry // or nil if it is packed
}

func recordOf(path string, e *Entry) record {
	if e == nil {
		return record{}
	}
	hashes := e.Hashes.segment(0).hashes
	if e.Attributes != "" || len(e.Hashes.segments) > 1 || len(hashes) > maxPackedBlocks {
		return record{text: path + "\x00", large: e}
	}
	flags := int64(e.Kind) | int64(e.Stamp.Omitted)<<packedOmissionShift
	if e.Stamp.Linked {
		flags |= packedLinked
	}
	if e.Unread {
		flags |= packedUnread
	}
	b := append(append(make([]byte, 0, 512), path...), 0)
	for _, n := range [...]int64{int64(e.Stamp.Inode), flags, e.Stamp.Changed, int64(e.Mode), e.Size, e.ModTime} {
		b = binary.AppendVarint(b, n)
	}
	b = appendText(appendText(b, e.Owner), e.Target)
	for _, hash := range hashes {
		b = binary.LittleEndian.AppendUint64(b, hash)
	}
	return record{text: string(b)}
}

func (r record) exists() bool { return r.text != "" }

func (r record) path() string { return r.text[:strings.IndexByte(r.text, 0)] }

func (r record) fields() packed { return packed(r.text[len(r.path())+1:]) }

func (r record) inode() uint64 {
	if r.large != nil {
		return r.large.Stamp.Inode
	}
	rest := r.fields()
	return uint64(rest.number())
}

func (r record) entry() *Entry {
	if r.large != nil || !r.exists() {
		return r.large
	}
	rest := r.fields()
	e := new(Entry)
	e.Stamp.Inode = uint64(rest.number())
	flags := rest.number()
	e.Kind = Kind(flags % packedLinked)
	e.Stamp.Linked = flags&packedLinked != 0
	e.Unread = flags&packedUnread != 0
	e.Stamp.Omitted = Omission(flags >> packedOmissionShift)
	e.Stamp.Changed = rest.number()
	e.Mode = uint32(rest.number())
	e.Size = rest.number()
	e.ModTime = rest.number()
	e.Owner = rest.text(int(rest.number()))
	e.Target = rest.text(int(rest.number()))
	const hashBytes = 8
	for n := len(rest)/hashBytes - 1; n >= 0; n-- { // the last one first, so that they are allocated once
		e.Hashes.Set(int64(n), binary.LittleEndian.Uint64([]byte(rest[n*hashBytes:][:hashBytes])))
	}
	return e
}

// packed has the fields of a record that are not read yet.
type packed string

func (p *packed) number() int64 {
	n, length := binary.Varint([]byte((*p)[:min(len(*p), binary.MaxVarintLen64)]))
	*p = (*p)[length:]
	return n
}

func (p *packed) text(length int) string {
	text := string((*p)[:length])
	*p = (*p)[length:]
	return text
}
