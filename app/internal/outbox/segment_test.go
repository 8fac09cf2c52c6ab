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
	job := Job{Command: batchOf(t, "a", "b").Command, Series: []byte("s"), Key: []byte("k"), Proposed: true, More: 1, Number: 26, Repeatable: true, Sum: 9}
	records, err := recordsOf([]Job{job})
	must(t, err)
	(&chain{last: sample.first - 1}).number(records)
	key := newAcceptedKey(digestOf(job.Key), 9, 7)
	keys, err := wire.Marshal(keyChange{Added: key[:], DroppedAfter: 1, DroppedLast: 2})
	must(t, err)
	payload := sample.encode(records)
	sealed := sample.seal(payload, 0, 1)
	got := fmt.Sprintf("%s %x %x %x %x %s", sample.fileName(), payload, sealed[sectorPayload:sectorBytes], sealed[blockBytes-4:], keys, job.groupKey(0))
	const want = "a.b.4000000000000.2000.4000000000001 " +
		"fe3dd32d2117c8c103000000200004000000000000a9014913a30101026171040502417303416b04f5050106181a07f50809094161" +
		"fe3dd32d890b2fce03000000170004000000000001a5014913a301010261710405024173050106181a094162 217b0c14 08dff82c " +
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
	payload := sample.encode([]record{{position: sample.first}})
	payload[versionAt]++
	binary.BigEndian.PutUint32(payload[sumAt:], crc32.ChecksumIEEE(payload[versionAt:]))
	if _, err := sample.parse(sample.seal(payload, 0, 1)); !errors.Is(err, errVersion) {
		t.Errorf("got %v", err)
	}
}

func TestAValueCannotPassForAJob(t *testing.T) {
	t.Parallel()
	other := segment{chain: sample.chain, first: sample.first + 1}
	inner := other.encode([]record{{position: other.first, body: []byte("inner")}})
	sealed := sample.seal(sample.encode([]record{{position: sample.first, body: inner}}), 0, 1)
	sealed[sumAt] ^= 1
	if found, err := sample.parse(sealed); err != nil || len(found.records) > 0 {
		t.Errorf("found %+v: %v", found, err)
	}
}

// FuzzSegment lays any bytes over a segment of known records, whose bodies it also chooses.
func FuzzSegment(f *testing.F) {
	f.Add([]byte("reading"), []byte{0xff}, uint16(40))
	f.Add(bytes.Repeat([]byte("x"), 700), make([]byte, 600), uint16(500))
	f.Add([]byte{}, sample.encode([]record{{position: 5, body: []byte("misplaced")}}), uint16(1))
	f.Fuzz(func(t *testing.T, body, damage []byte, at uint16) {
		body = body[:min(len(body), 900)]
		var stored []record
		for i := range uint64(8) {
			stored = append(stored, record{position: sample.first + i, body: body})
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
			start := int(r.position-sample.first) * length
			return !bytes.Equal(payloadOf(whole)[start:][:length], payloadOf(damaged)[start:][:length])
		}
		for _, r := range stored {
			isFound := slices.ContainsFunc(found.records, func(f record) bool { return f.position == r.position && bytes.Equal(f.body, body) })
			if isFound == isHit(r) {
				t.Errorf("record %d is found: %v", r.position-sample.first, isFound)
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
