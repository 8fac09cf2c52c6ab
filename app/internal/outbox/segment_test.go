package outbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/raft/wire"
)

var sample = segment{chain: "a.b", first: leastStart, size: 2 * blockBytes, gone: leastStart + 1}

func TestFormat(t *testing.T) {
	t.Parallel()
	job := Job{Command: []byte("c"), Series: []byte("s"), Key: []byte("k"), Proposed: true, More: 1, Number: 26, Repeatable: true, Sum: 9}
	records, err := recordsOf([]Job{job})
	must(t, err)
	records[0].first = sample.first
	key := newAcceptedKey(digestOf(job.Key), 9, 7)
	keys, err := wire.Marshal(keyChange{Added: key[:], DroppedAfter: 1, DroppedLast: 2})
	must(t, err)
	payload := sample.encode(records)
	sealed := sample.seal(payload, 0, 1)
	got := fmt.Sprintf("%s %x %x %x %x %s", sample.fileName(), payload, sealed[sectorPayload:sectorBytes], sealed[blockBytes-4:], keys, job.groupKey(0))
	const want = "a.b.4000000000000.2000.4000000000001 " +
		"fe3dd32d9457a5ff0300000015000400000000000000000002a801416302417303416b04f5050106181a07f50809 18a39d5d 08dff82c " +
		"a301581c8254c329a92850f6d539dd376f4816ee00000009000000000000000702010302 outbox/73/1a/0+"
	if got != want {
		t.Errorf("got %s", got)
	}
	if parsed, ok := parseSegmentName(sample.fileName()); !ok || parsed != sample {
		t.Errorf("the name gives %+v", parsed)
	}
}

func TestARecordOfALaterReleaseIsNoDamage(t *testing.T) {
	t.Parallel()
	payload := sample.encode([]record{{first: sample.first, count: 1}})
	payload[versionAt]++
	binary.BigEndian.PutUint32(payload[sumAt:], crc32.ChecksumIEEE(payload[versionAt:]))
	if _, err := sample.parse(sample.seal(payload, 0, 1)); !errors.Is(err, errVersion) {
		t.Errorf("got %v", err)
	}
}

func TestAValueCannotPassForAJob(t *testing.T) {
	t.Parallel()
	other := segment{chain: sample.chain, first: sample.first + 1}
	inner := other.encode([]record{{first: other.first, count: 1, body: []byte("inner")}})
	sealed := sample.seal(sample.encode([]record{{first: sample.first, count: 1, body: inner}}), 0, 1)
	sealed[sumAt] ^= 1
	if found, err := sample.parse(sealed); err != nil || len(found.records) > 0 {
		t.Errorf("found %+v: %v", found, err)
	}
}

// FuzzSegment lays any bytes over a segment of known records, whose bodies it also chooses.
func FuzzSegment(f *testing.F) {
	f.Add([]byte("reading"), []byte{0xff}, uint16(40))
	f.Add(bytes.Repeat([]byte("x"), 700), make([]byte, 600), uint16(500))
	f.Add([]byte{}, sample.encode([]record{{first: 5, count: 2, body: []byte("misplaced")}}), uint16(1))
	f.Fuzz(func(t *testing.T, body, damage []byte, at uint16) {
		body = body[:min(len(body), 900)]
		var stored []record
		for i := range uint64(8) {
			stored = append(stored, record{first: sample.first + i, count: 1, body: body})
		}
		whole := sample.seal(sample.encode(stored), 0, 2)
		file := bytes.Clone(whole)
		copy(file[int(at)%len(file):], damage)
		damaged := bytes.Clone(file)
		found, err := sample.parse(file)
		// The fuzzer can make records of its own, and those may hide others. Damage knows no marker.
		if bytes.Contains(damage, binary.BigEndian.AppendUint32(nil, sample.marker())) {
			return
		}
		must(t, err)
		if isWhole := bytes.Equal(whole, damaged); isWhole != (found.spoiledBytes == 0) {
			t.Errorf("%d bytes count as spoiled", found.spoiledBytes)
		}
		length := bodyAt + len(body)
		isHit := func(r record) bool {
			start := int(r.first-sample.first) * length
			return !bytes.Equal(payloadOf(whole)[start:][:length], payloadOf(damaged)[start:][:length])
		}
		for _, r := range stored {
			isFound := slices.ContainsFunc(found.records, func(f record) bool { return f.first == r.first && bytes.Equal(f.body, body) })
			if isFound == isHit(r) {
				t.Errorf("record %d is found: %v", r.first-sample.first, isFound)
			}
		}
	})
}

// payloadOf returns the bytes of a file without the CRCs of its sectors.
func payloadOf(file []byte) (payload []byte) {
	for sector := range slices.Chunk(file, sectorBytes) {
		payload = append(payload, sector[:min(len(sector), sectorPayload)]...)
	}
	return payload
}
