package outbox

import (
	"bytes"
	"math/rand/v2"

	bolt "go.etcd.io/bbolt"
)

// leastStart is the lowest number that the first job of a backlog can get. All numbers stay below 2^53, because they
// appear in JSON.
const leastStart = 1 << 51

// startNumber returns a random number for the first job of a backlog. Free pages may still hold jobs of an earlier
// backlog of the same queue, and those jobs must not fall within the bounds of the new one.
func startNumber() uint64 { return leastStart + rand.Uint64N(leastStart) }

// bounds records which jobs of a queue are waiting. Each commit stores the bounds of every backlog that has jobs.
//
// bbolt's pages have no checksum. Without the bounds, nothing would show that a damaged branch hides jobs, and a
// salvage could not tell those jobs from the forwarded and dropped jobs in free pages.
type bounds struct {
	// The waiting jobs have the numbers above Gone, up to and including Last.
	Gone uint64 `cbor:"1,keyasint"`
	Last uint64 `cbor:"2,keyasint"`
	// Jobs is the number of waiting jobs. It cannot be computed from the range, because a salvaged file has gaps.
	Jobs int `cbor:"3,keyasint"`
}

func (bl Backlog) bounds() bounds { return bounds{Gone: bl.goneUpTo, Last: bl.last, Jobs: bl.Jobs} }

// boundsAgree reports whether each backlog in a file has as many jobs as its bounds have recorded.
func boundsAgree(recorded map[string]bounds, found map[string]Backlog) bool {
	for queue, b := range recorded {
		if found[queue].Jobs != b.Jobs {
			return false
		}
	}
	return true
}

// covers reports whether a job with this number surely belongs to the backlog. It is false for all jobs of a backlog
// that release 0.6 has begun. Such backlogs all count from 1, so their jobs cannot be told apart.
func (b bounds) covers(number uint64) bool {
	return number >= leastStart && number > b.Gone && number <= b.Last
}

// writeBounds stores the bounds of the backlogs that have jobs, and deletes all other bounds.
func writeBounds(in *bolt.Bucket, backlogs map[string]Backlog) error {
	// The keys are collected first, because a cursor may skip a record after a deletion.
	var ended [][]byte
	c := in.Cursor()
	for queue, _ := c.First(); queue != nil; queue, _ = c.Next() {
		if backlogs[string(queue)].Jobs == 0 {
			ended = append(ended, bytes.Clone(queue))
		}
	}
	for _, queue := range ended {
		if err := in.Delete(queue); err != nil {
			return err
		}
	}
	for queue, bl := range backlogs {
		key := []byte(queue)
		// Unchanged bounds are not written again. Missing or damaged bounds decode as zero, and so are written.
		if stored, _ := decodeBounds(key, in.Get(key)); bl.Jobs == 0 || stored == bl.bounds() {
			continue
		}
		if err := put(in, key, bl.bounds()); err != nil {
			return err
		}
	}
	return nil
}

func decodeBounds(key, value []byte) (b bounds, err error) {
	err = decode(key, value, &b)
	return b, err
}
