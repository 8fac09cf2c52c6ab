package outbox

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
)

// This file has the format of a segment, as the comment of the package describes it.

const (
	version = 3

	sectorBytes   = 512
	sectorPayload = sectorBytes - crc32.Size
	// A block is what the kernel writes to the card, even if only one of its bytes has changed.
	blockBytes   = 4096
	blockPayload = blockBytes / sectorBytes * sectorPayload

	// These are the offsets of the fields of a record.
	sumAt      = 4
	versionAt  = 8
	lengthAt   = 9
	positionAt = 13
	bodyAt     = 21
)

var errVersion = errors.New("a later release of edgeraft has written it")

// segmentName limits the digits, so that a position fits into JSON, and a segment into memory.
var segmentName = regexp.MustCompile(`^(.+)\.([0-9a-f]{13})\.([0-9a-f]{1,3}000)\.([0-9a-f]{13})$`)

// segment has the facts in the name of a file.
type segment struct {
	chain string
	first uint64
	size  int
	gone  uint64
}

func (s segment) fileName() string {
	return fmt.Sprintf("%s.%x.%013x", s.id(), s.size, s.gone)
}

func parseSegmentName(name string) (s segment, ok bool) {
	parts := segmentName.FindStringSubmatch(name)
	if parts == nil {
		return segment{}, false
	}
	number := func(text string) uint64 {
		n, _ := strconv.ParseUint(text, 16, 64) // The pattern admits only numbers that fit.
		return n
	}
	s = segment{chain: parts[1], first: number(parts[2]), size: int(number(parts[3])), gone: number(parts[4])}
	return s, s.first > 0 && s.fileName() == name
}

func (s segment) id() string { return fmt.Sprintf("%s.%013x", s.chain, s.first) }

// marker differs from file to file, so a job whose value is a copy of another segment cannot pass for further jobs.
func (s segment) marker() uint32 {
	return crc32.ChecksumIEEE([]byte(s.id()))
}

type record struct {
	position uint64
	body     []byte
}

func (s segment) encode(records []record) (payload []byte) {
	marker := s.marker()
	for _, r := range records {
		var head [bodyAt]byte
		binary.BigEndian.PutUint32(head[:], marker)
		head[versionAt] = version
		binary.BigEndian.PutUint32(head[lengthAt:], uint32(len(r.body)))
		binary.BigEndian.PutUint64(head[positionAt:], r.position)
		binary.BigEndian.PutUint32(head[sumAt:], crc32.Update(crc32.ChecksumIEEE(head[versionAt:]), crc32.IEEETable, r.body))
		payload = append(append(payload, head[:]...), r.body...)
	}
	return payload
}

func blocksFor(payloadBytes int) int { return (payloadBytes + blockPayload - 1) / blockPayload }

// seal returns the bytes of so many blocks of the file, from the block with the number start on. Zeros follow the payload.
func (s segment) seal(payload []byte, start, blocks int) []byte {
	marker := s.marker()
	sealed := make([]byte, blocks*blockBytes)
	offset := start * blockBytes
	for sector := range slices.Chunk(sealed, sectorBytes) {
		payload = payload[copy(sector[:sectorPayload], payload):]
		binary.BigEndian.PutUint32(sector[sectorPayload:], sectorSum(marker, offset, sector))
		offset += sectorBytes
	}
	return sealed
}

// sectorSum depends on the file and the offset, so a sector that the card has put in the wrong place counts as damage.
func sectorSum(marker uint32, offset int, sector []byte) uint32 {
	return crc32.Update(marker+uint32(offset), crc32.IEEETable, sector[:sectorPayload])
}

// content is what a reader has found in a segment.
type content struct {
	// records has each intact record once, in the order of the positions.
	records []record
	// spoiledBytes counts the sectors whose CRC is wrong.
	spoiledBytes int
	// usedBlocks is the number of blocks after which all are blank.
	usedBlocks int
}

// parse reads a whole segment. It overwrites file, into which the bodies of the records then point.
func (s segment) parse(file []byte) (c content, err error) {
	marker := s.marker()
	var blank [sectorPayload]byte
	payload := file[:0]
	for offset := 0; offset+sectorBytes <= len(file); offset += sectorBytes {
		sector := file[offset:][:sectorBytes]
		if binary.BigEndian.Uint32(sector[sectorPayload:]) != sectorSum(marker, offset, sector) {
			c.spoiledBytes += sectorBytes
		}
		if !bytes.Equal(sector[:sectorPayload], blank[:]) {
			c.usedBlocks = offset/blockBytes + 1
		}
		// A spoiled sector is kept, because a flipped bit costs only the record that it hits.
		payload = append(payload, sector[:sectorPayload]...)
	}
	c.records, err = findRecords(payload, binary.BigEndian.AppendUint32(nil, marker))
	// After a torn write, the intact copy of an older record can lie behind a newer record.
	slices.SortFunc(c.records, func(a, b record) int { return cmp.Compare(a.position, b.position) })
	c.records = slices.CompactFunc(c.records, func(a, b record) bool { return a.position == b.position })
	return c, err
}

func findRecords(payload, marker []byte) (records []record, err error) {
	for {
		at := bytes.Index(payload, marker)
		if at < 0 {
			return records, nil
		}
		payload = payload[at:]
		r, isIntact := recordAt(payload)
		switch {
		case !isIntact:
			payload = payload[1:]
		case payload[versionAt] != version:
			return nil, errVersion
		default:
			records = append(records, r)
			payload = payload[bodyAt+len(r.body):]
		}
	}
}

func recordAt(payload []byte) (r record, isIntact bool) {
	if len(payload) < bodyAt {
		return record{}, false
	}
	length := binary.BigEndian.Uint32(payload[lengthAt:])
	if uint64(length) > uint64(len(payload)-bodyAt) {
		return record{}, false
	}
	whole := payload[:bodyAt+length]
	r = record{position: binary.BigEndian.Uint64(whole[positionAt:]), body: whole[bodyAt:]}
	return r, binary.BigEndian.Uint32(whole[sumAt:]) == crc32.ChecksumIEEE(whole[versionAt:])
}
