package outbox

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// addTo adds jobs of a quarter of a page in one commit, so that few of them make a deep tree.
func addTo(t *testing.T, b *Box, queue, text string, n int) {
	put := func(i int) Put {
		return Put{Job: Job{Queue: queue, Command: fmt.Appendf(nil, "%s %-800d", text, i)}}
	}
	for i := range n - 1 {
		b.pending = append(b.pending, &pendingPut{Put: put(i)})
	}
	must(t, b.Add(put(n-1)))
}

func waitingIn(t *testing.T, b *Box) (texts []string) {
	for _, bl := range b.State().Backlogs {
		jobs, _, err := b.Read(bl.Queue, 0, MaxBytes, MaxBytes)
		must(t, err)
		for _, j := range jobs {
			texts = append(texts, bl.Queue+" "+string(bytes.TrimSpace(j.Command)))
		}
	}
	return texts
}

func TestADamagedBranchCostsNoJobAndBringsNoneBack(t *testing.T) {
	t.Parallel()
	whole := open(t, nil)
	addTo(t, whole, "e", "frees the pages that are used first", 400)
	addTo(t, whole, "a", "kept", 900)
	addTo(t, whole, "b", "of an earlier backlog", 20)
	addTo(t, whole, "c", "dropped", 20)
	addTo(t, whole, "d", "kept", 900)
	for _, queue := range []string{"e", "c", "b"} {
		_, err := whole.Drop(queue)
		must(t, err)
		must(t, whole.view(func(tx *bolt.Tx) error {
			if tx.Bucket([]byte(boundsBucket)).Get([]byte(queue)) != nil {
				t.Errorf("the dropped queue %s has bounds", queue)
			}
			return nil
		}))
	}
	addTo(t, whole, "b", "kept", 20)
	front, _, err := whole.Read("a", 0, 100, MaxBytes)
	must(t, err)
	whole.Forwarded(whole.State().Backlogs[0], front)
	addTo(t, whole, "z", "kept", 1)
	addTo(t, whole, "z", "of the newest commit", 1)
	content := contentOf(t, whole)
	want := waitingIn(t, whole)

	branches := 0
	for id, kind := range pagesInUse(t, whole) {
		if kind != "branch" {
			continue
		}
		branches++
		damaged := bytes.Clone(content)
		clear(damaged[id*pageSize:][:pageSize])
		b := open(t, damaged)
		if got := waitingIn(t, b); !slices.Equal(got, want) || b.Damaged() == "" {
			t.Errorf("page %d: %d jobs in place of %d, beside %q", id, len(got), len(want), b.Damaged())
		}
	}
	if branches < 4 || !bytes.Contains(content, []byte("of an earlier backlog 10 ")) {
		t.Errorf("the file has only %d branches, or no dropped job in a free page", branches)
	}
}

// A count or a pointer with a flipped bit may lead to a sound tree that lacks jobs.
func TestAFlippedBitInABranchCostsNoJob(t *testing.T) {
	t.Parallel()
	whole := open(t, nil)
	addTo(t, whole, "a", "kept", 20)
	addTo(t, whole, "b", "kept", 10)
	content := contentOf(t, whole)
	want := waitingIn(t, whole)
	var branch int
	must(t, whole.view(func(tx *bolt.Tx) error {
		branch = int(tx.Bucket([]byte(jobsBucket)).Root())
		return nil
	}))
	// These are offsets in a branch page of bbolt, whose header and elements have 16 bytes each.
	const count, secondPosition, secondChild = 10, 32, 40
	for _, at := range []int{count, secondPosition, secondChild} {
		for bit := range 8 {
			damaged := bytes.Clone(content)
			damaged[branch*pageSize+at] ^= 1 << bit
			b := open(t, damaged)
			if got := waitingIn(t, b); !slices.Equal(got, want) || at != secondPosition && b.Damaged() == "" {
				t.Errorf("bit %d of byte %d: %d jobs in place of %d, beside %q", bit, at, len(got), len(want), b.Damaged())
			}
		}
	}
}

func TestASalvagedFileHasBoundsAgain(t *testing.T) {
	t.Parallel()
	whole := open(t, nil)
	addTo(t, whole, "a", "kept", 20)
	b := open(t, bytes.ReplaceAll(contentOf(t, whole), []byte("kept 7 "), []byte("lost 7 ")))
	must(t, b.view(func(tx *bolt.Tx) error {
		stored, err := decodeBounds([]byte("a"), tx.Bucket([]byte(boundsBucket)).Get([]byte("a")))
		// One job of 20 is lost, and leaves a gap in the numbers.
		if stored.Jobs != 19 || stored.Last-stored.Gone != 20 {
			t.Errorf("the bounds are %+v", stored)
		}
		return err
	}))
}

func TestOnlyUnlinkedJobsThatSurelyWaitAreKept(t *testing.T) {
	t.Parallel()
	const first = leastStart + 10
	b := open(t, nil)
	must(t, b.create(func(in buckets) error {
		recorded := map[string]bounds{"q": {Gone: first - 1, Last: first + 2}, "old": {Last: 5}}
		found := unlinkedJobs{}
		for _, j := range []Job{
			{Queue: "q", Number: first - 1, Command: []byte("forwarded")},
			{Queue: "q", Number: first, Command: []byte("waits")},
			{Queue: "q", Number: first, Command: []byte("waits")},
			{Queue: "q", Number: first + 1, Command: []byte("one of two")},
			{Queue: "q", Number: first + 1, Command: []byte("the other")},
			{Queue: "q", Number: first + 1, Command: []byte("the other")},
			{Queue: "q", Number: first + 2, Command: []byte("is the last")},
			{Queue: "q", Number: first + 3, Command: []byte("of a failed commit")},
			{Queue: "dropped", Number: first, Command: []byte("without a backlog")},
			{Queue: "old", Number: 1, Command: []byte("of any backlog of release 0.6")},
		} {
			key := jobKey(j.Queue, j.Number)
			value, err := encode(key, j)
			must(t, err)
			found.add(recorded, key, value)
		}
		return found.store(in)
	}))
	if got := waitingIn(t, open(t, contentOf(t, b))); !slices.Equal(got, []string{"q waits", "q is the last"}) {
		t.Errorf("the file has %q", got)
	}
}

// A pointer to a free page can bring back jobs of an earlier backlog, whose numbers are far away.
func TestABacklogMayHaveAWideGap(t *testing.T) {
	t.Parallel()
	made := open(t, nil)
	must(t, made.create(func(in buckets) error {
		must(t, put(in[jobsBucket], jobKey("q", 1), Job{}))
		return put(in[jobsBucket], jobKey("q", leastStart), Job{})
	}))
	forwarded := open(t, contentOf(t, made))
	forwarded.Forwarded(forwarded.State().Backlogs[0], jobsOf(t, forwarded))
	forwarded.Sweep()
	dropped := open(t, contentOf(t, made))
	_, err := dropped.Drop("q")
	must(t, err)
	for _, b := range []*Box{forwarded, dropped} {
		if left := waitingIn(t, open(t, contentOf(t, b))); len(left) > 0 {
			t.Errorf("the file still has %q", left)
		}
	}
}

func TestAFileWithoutBoundsGetsThemAndGoesOn(t *testing.T) {
	t.Parallel()
	db, err := openBolt(open(t, nil).path)
	must(t, err)
	must(t, db.Update(func(tx *bolt.Tx) error { // as release 0.6 writes it
		jobs, err := tx.CreateBucket([]byte(jobsBucket))
		must(t, err)
		_, err = tx.CreateBucket([]byte(keysBucket))
		must(t, err)
		return put(jobs, jobKey("q", 1), Job{Command: []byte("old"), Series: []byte("s")})
	}))
	content, err := os.ReadFile(db.Path())
	must(t, errors.Join(err, db.Close()))
	b := open(t, content)
	must(t, b.view(func(tx *bolt.Tx) error { // a panic without the bucket is an error
		_, err := decodeBounds([]byte("q"), tx.Bucket([]byte(boundsBucket)).Get([]byte("q")))
		return err
	}))
	must(t, b.Add(putOf("new")))
	again := open(t, contentOf(t, b))
	if got := waitingIn(t, again); !slices.Equal(got, []string{"q old", "q new"}) || b.Damaged()+again.Damaged() != "" {
		t.Errorf("the file has %q, beside %q and %q", got, b.Damaged(), again.Damaged())
	}
}
