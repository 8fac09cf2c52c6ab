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

// bounds says which jobs of a queue wait. Without a branch of the tree, nothing else tells them from the forwarded
// and dropped jobs in free pages.
type bounds struct {
	Gone uint64 `cbor:"1,keyasint"`
	Last uint64 `cbor:"2,keyasint"`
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
		if now := (bounds{l.gone, l.last}); l.Jobs > 0 && now != boundsOf(in, queue) {
			if err := put(in, []byte(queue), now); err != nil {
				return err
			}
		}
	}
	return nil
}

// boundsOf returns empty bounds for a queue without a record.
func boundsOf(in *bolt.Bucket, queue string) (b bounds) {
	if decode([]byte(queue), in.Get([]byte(queue)), &b) != nil {
		return bounds{}
	}
	return b
}
