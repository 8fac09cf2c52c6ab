package outbox

import (
	"bytes"
	"math/rand/v2"

	bolt "go.etcd.io/bbolt"
)

// leastStart is the lowest number of the first job of a line. All numbers stay below 2^53, because JSON shows them.
const leastStart = 1 << 51

// startNumber is random, so that no job of an earlier line of the queue lies within the bounds of a new one.
func startNumber() uint64 { return leastStart + rand.Uint64N(leastStart) }

// bounds says which jobs of a queue wait. bbolt's pages have no checksum, so nothing else shows that a damaged branch
// hides jobs, or tells those from the forwarded and dropped ones in free pages.
type bounds struct {
	Gone uint64 `cbor:"1,keyasint"`
	Last uint64 `cbor:"2,keyasint"`
	Jobs int    `cbor:"3,keyasint"` // a salvaged file has gaps
}

func (l Line) bounds() bounds { return bounds{Gone: l.gone, Last: l.last, Jobs: l.Jobs} }

// agree reports whether the jobs that a file has yielded are those that it has recorded.
func agree(recorded map[string]bounds, found map[string]Line) bool {
	for queue, b := range recorded {
		if found[queue].Jobs != b.Jobs {
			return false
		}
	}
	return true
}

// covers is false for each line that release 0.6 has begun, because all of those count from 1.
func (b bounds) covers(number uint64) bool {
	return number >= leastStart && number > b.Gone && number <= b.Last
}

// writeBounds leaves the bounds of those lines that have jobs.
func writeBounds(in *bolt.Bucket, lines map[string]Line) error {
	var ended [][]byte // a cursor may skip a record after a deletion
	c := in.Cursor()
	for queue, _ := c.First(); queue != nil; queue, _ = c.Next() {
		if lines[string(queue)].Jobs == 0 {
			ended = append(ended, bytes.Clone(queue))
		}
	}
	for _, queue := range ended {
		if err := in.Delete(queue); err != nil {
			return err
		}
	}
	for queue, l := range lines {
		key := []byte(queue)
		if stored, _ := decodeBounds(key, in.Get(key)); l.Jobs == 0 || stored == l.bounds() { // an error means no record
			continue
		}
		if err := put(in, key, l.bounds()); err != nil {
			return err
		}
	}
	return nil
}

func decodeBounds(key, value []byte) (b bounds, err error) {
	err = decode(key, value, &b)
	return b, err
}
