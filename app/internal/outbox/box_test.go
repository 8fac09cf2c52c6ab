package outbox

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/boltlog"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, content []byte) *Box {
	path := filepath.Join(t.TempDir(), "outbox.db")
	if content != nil {
		must(t, os.WriteFile(path, content, 0o600))
	}
	b := Open(path, Reader{Walk: boltlog.Walk, Leaves: boltlog.Leaves})
	t.Cleanup(func() { must(t, b.Close()) })
	return b
}

func contentOf(t *testing.T, b *Box) []byte {
	data, err := os.ReadFile(b.path)
	must(t, err)
	return data
}

func putOf(text string) Put {
	return Put{Job: Job{Queue: "q", Command: []byte(text), Key: []byte(text)}, Repeatable: true}
}

func jobsOf(t *testing.T, b *Box) []Job {
	jobs, _, err := b.Read("q", 0, MaxBytes, MaxBytes)
	must(t, err)
	return jobs
}

// addMany adds n jobs in one commit.
func addMany(t *testing.T, b *Box, n int) {
	for i := range n - 1 {
		b.pending = append(b.pending, &pendingPut{Put: putOf(fmt.Sprint("reading ", i))})
	}
	must(t, b.Add(putOf("the last")))
}

func TestRecordFormat(t *testing.T) {
	t.Parallel()
	job, err := encode(jobKey("q", 7), Job{Command: []byte("c"), Series: []byte("s"), Key: []byte("k"), Proposed: true})
	must(t, err)
	key, err := encode(numberKey(7), acceptedKey{digestOf([]byte("k")), 9})
	must(t, err)
	plan := new(Planner).Plan([]Job{{Series: []byte("s"), Number: 26}}, func(string) bool { return false })
	const want = "01a401416302417303416b04f55de30b68 01a201508254c329a92850f6d539dd376f4816ee0209bfd90b6c outbox/73/1a/0+"
	if got := fmt.Sprintf("%x %x %s", job, key, plan.Key); got != want {
		t.Errorf("got %s", got)
	}
}

func TestPutsBesideForwardingKeepTheirOrder(t *testing.T) {
	t.Parallel()
	const producers, each = 8, 40
	b := open(t, nil)
	var puts sync.WaitGroup
	for p := range byte(producers) {
		puts.Go(func() {
			for n := range byte(each) {
				if err := b.Add(putOf(string([]byte{p, n}))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	next := make([]byte, producers)
	names := map[string]bool{}
	for slices.Min(next) < each {
		backlogs := b.State().Backlogs
		if len(backlogs) == 0 {
			<-b.BacklogBegun
			continue
		}
		jobs := jobsOf(t, b)
		for _, j := range jobs {
			if j.Command[1] != next[j.Command[0]] || names[j.name()] {
				t.Fatalf("%+v follows %v", j, next)
			}
			next[j.Command[0]]++
			names[j.name()] = true
		}
		b.Forwarded(backlogs[0], jobs)
		b.Sweep()
	}
	puts.Wait()
	if left := open(t, contentOf(t, b)).State().Backlogs; len(left) > 0 {
		t.Errorf("the file still has %+v", left)
	}
}

func TestSteadyProducerLeavesTheOutbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := open(t, nil)
		addMany(t, b, 2)
		backlog := b.State().Backlogs[0]
		b.Forwarded(backlog, jobsOf(t, b)[:1])
		direct := make(chan bool)
		go func() { direct <- b.AwaitEmpty(t.Context(), "q") }()
		synctest.Wait()
		b.Forwarded(backlog, jobsOf(t, b))
		if !<-direct {
			t.Error("the put did not wait for the last job")
		}
	})
}

func TestGreedyQueuesLeaveRoom(t *testing.T) {
	t.Parallel()
	backlogs := map[string]Backlog{}
	greedy := []string{"greedy"}
	for i := range 300 {
		for _, size := range []int{60_000, 1000, 1} {
			j := Job{Queue: fmt.Sprint("q", i), Command: make([]byte, size), Number: 1}
			for admits(backlogs, &Put{Job: j, User: greedy}) {
				backlogs[j.Queue] = backlogOf(backlogs, j.Queue, greedy).with(j)
			}
		}
	}
	// Each queue takes half of what is left. The second gets about a quarter of MaxBytes, so a fifth of MaxBytes is a
	// safe lower bound.
	if backlogs["q0"].Bytes > MaxBytes/2 || backlogs["q1"].Bytes < MaxBytes/5 {
		t.Errorf("the first two queues have %d and %d bytes", backlogs["q0"].Bytes, backlogs["q1"].Bytes)
	}
	if !admits(backlogs, &Put{Job: Job{Queue: "alarm", Command: make([]byte, 50)}, User: []string{"small"}}) {
		t.Error("a small user finds no room")
	}
}

func TestRefusalShowsUntilTheQueueMoves(t *testing.T) {
	t.Parallel()
	b := open(t, nil)
	// With its overhead, this job is just beyond the half that one queue may take.
	err := b.Add(Put{Job: Job{Queue: "q", Command: make([]byte, MaxBytes/2)}})
	if !errors.Is(err, ErrFull) || b.State().Refusal.Queue != "q" {
		t.Errorf("%v, %+v", err, b.State())
	}
	must(t, b.Add(putOf("short")))
	must(t, b.State().Refusal.Why)
}

func TestRefusalEndsWithTheLastJob(t *testing.T) {
	t.Parallel()
	b := open(t, nil)
	for name, empty := range map[string]func(){
		"forwarded": func() { b.Forwarded(b.State().Backlogs[0], jobsOf(t, b)) },
		"dropped":   func() { _, err := b.Drop("q"); must(t, err) },
	} {
		must(t, b.Add(putOf("short")))
		if err := b.Add(Put{Job: Job{Queue: "other", Command: make([]byte, MaxBytes/2)}}); !errors.Is(err, ErrFull) {
			t.Fatal(err)
		}
		empty()
		if why := b.State().Refusal.Why; why != nil {
			t.Errorf("the last job is %s, but the refusal stays: %v", name, why)
		}
	}
}

func TestOldestAcceptedKeyIsForgotten(t *testing.T) {
	t.Parallel()
	b := open(t, nil)
	addMany(t, b, maxAcceptedKeys+1)
	for _, b := range []*Box{b, open(t, contentOf(t, b))} {
		if known, _ := b.Accepted("reading 0", 0); known || len(b.acceptedKeys) != maxAcceptedKeys {
			t.Errorf("%d accepted keys; the first is known: %v", len(b.acceptedKeys), known)
		}
	}
}

func TestDamageIsReportedAndTheRestIsKept(t *testing.T) {
	t.Parallel()
	const jobs = 200
	whole := open(t, nil)
	addMany(t, whole, jobs)
	content := contentOf(t, whole)
	// 0x4a is CBOR's head of ten bytes. Without it, "reading 7" also matches if its random checksum begins with a 7.
	one := open(t, bytes.ReplaceAll(content, []byte("\x4areading 77"), []byte("\x4areading 78")))
	if got := len(jobsOf(t, one)); got != jobs-1 || one.Damaged() == "" {
		t.Errorf("%d jobs are left beside %q", got, one.Damaged())
	}
	damaged := [][]byte{{}, []byte("text"), content[:len(content)/2]}
	for at := 0; at < len(content); at += pageSize {
		noisy := bytes.Clone(content)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noisy[at+8 : at+200])
		damaged = append(damaged, noisy)
	}
	for i, data := range damaged {
		b := open(t, data)
		left := len(jobsOf(t, b))
		if left != jobs && b.Damaged() == "" {
			t.Errorf("damage %d: %d jobs are left, without a report", i, left)
		}
		must(t, b.Add(putOf("new")))
		if got := len(jobsOf(t, open(t, contentOf(t, b)))); got != left+1 {
			t.Errorf("damage %d: %d jobs after a restart, want %d", i, got, left+1)
		}
	}
}

// pagesInUse asks bbolt for the kind of each page of the newest commit. An overflow page has the kind "overflow".
func pagesInUse(t *testing.T, b *Box) map[int]string {
	kinds := map[int]string{}
	must(t, b.view(func(tx *bolt.Tx) error {
		for id := 0; ; id++ {
			page, err := tx.Page(id)
			if page == nil {
				return err
			}
			if page.Type == "free" {
				continue
			}
			kinds[id] = page.Type
			if id == int(tx.Cursor().Bucket().Root()) {
				kinds[id] = "root"
			}
			for range page.OverflowCount {
				id++
				kinds[id] = "overflow"
			}
		}
	}))
	return kinds
}

func TestADamagedPageCostsOnlyItsJobs(t *testing.T) {
	t.Parallel()
	const small, large = 200, 6
	whole := open(t, nil)
	for i := range small + large {
		text := fmt.Sprintf("job %03d ", i)
		p := putOf(text)
		if i >= small {
			p.Command = bytes.Repeat(p.Command, pageSize/len(text))
		}
		whole.pending = append(whole.pending, &pendingPut{Put: p})
	}
	must(t, whole.Add(putOf("the last")))
	must(t, whole.Add(putOf("the newest commit")))
	content := contentOf(t, whole)
	jobs := jobsOf(t, whole)
	kinds := pagesInUse(t, whole)

	// A job lies in the pages of its record, and is found through the first page of its leaf.
	hit := map[int]int{}
	for _, j := range jobs {
		key := jobKey(j.Queue, j.Number)
		value, err := encode(key, j)
		must(t, err)
		record := append(key, value...)
		at := -1
		for at < 0 || kinds[at/pageSize] == "" { // free pages have older copies
			at += 1 + bytes.Index(content[at+1:], record)
		}
		leaf := at / pageSize
		for kinds[leaf] == "overflow" {
			leaf--
		}
		hit[leaf]++
		for id := max(at/pageSize, leaf+1); id <= (at+len(record)-1)/pageSize; id++ {
			hit[id]++
		}
	}

	seen := map[string]int{}
	for id, kind := range kinds {
		damaged := bytes.Clone(content)
		clear(damaged[id*pageSize:][:pageSize])
		b := open(t, damaged)
		must(t, b.State().Failure)
		lost := len(jobs) - len(jobsOf(t, b))
		seen[kind]++
		t.Logf("page %d (%s): %d of %d jobs are lost", id, kind, lost, len(jobs))
		switch kind {
		case "leaf", "overflow", "branch":
			if lost > hit[id] {
				t.Errorf("page %d (%s) has %d jobs, but %d are lost", id, kind, hit[id], lost)
			}
		default:
			if lost > 1 {
				t.Errorf("page %d (%s) costs %d jobs, more than the newest commit has", id, kind, lost)
			}
		}
		if lost > 0 && b.Damaged() == "" && kind != "meta" { // a damaged meta page looks like a power cut
			t.Errorf("page %d (%s): %d jobs are lost without a report", id, kind, lost)
		}
	}
	// The five kinds are meta, root, branch, leaf and overflow.
	if len(seen) != 5 {
		t.Errorf("the file lacks a kind of page: %v", seen)
	}
}

func TestACutOffFileKeepsTheJobsBeforeTheCut(t *testing.T) {
	t.Parallel()
	whole := open(t, nil)
	addMany(t, whole, 200)
	must(t, whole.Add(putOf("frees pages for the next root")))
	large := putOf("large")
	large.Command = make([]byte, 8*pageSize)
	must(t, whole.Add(large)) // only its leaf is too large for the free pages
	kinds := pagesInUse(t, whole)
	last := slices.Max(slices.Collect(maps.Keys(kinds)))
	b := open(t, contentOf(t, whole)[:last*pageSize])
	// The cut costs only the last leaf, which holds far fewer than 50 of the 200 small jobs.
	if got := len(jobsOf(t, b)); got < 150 || b.Damaged() == "" {
		t.Errorf("without the last page (%s), %d jobs are left beside %q", kinds[last], got, b.Damaged())
	}
}
