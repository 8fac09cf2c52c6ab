package outbox

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/boltlog"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func storageIn(dataDir string) Storage { return Storage{DataDir: dataDir, Walk: boltlog.Walk} }

// openIn opens the outbox of a data directory, whose card has all the room.
func openIn(t testing.TB, dataDir string) *Box {
	b := Open(storageIn(dataDir))
	b.cardRoom = func() (int64, error) { return math.MaxInt64, nil }
	must(t, b.State().Failure)
	return b
}

func open(t testing.TB) *Box { return openIn(t, t.TempDir()) }

// copyOf returns a data directory with the files of a Box, which gets no chance to tidy up.
func copyOf(t testing.TB, b *Box) string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Dir(b.folder.path))))
	return dir
}

func reboot(t testing.TB, b *Box) *Box { return openIn(t, copyOf(t, b)) }

func putOf(text string) Put {
	return Put{Job: Job{Queue: "q", Command: []byte(text), Key: []byte(text), Repeatable: true}}
}

func batchOf(t testing.TB, values ...string) Put {
	put := queue.Command{Kind: queue.Put, Queue: "q", Attempts: 5, Value: []byte(values[0])}
	for _, value := range values[1:] {
		put.More = append(put.More, []byte(value))
	}
	command, err := put.Encode()
	must(t, err)
	return Put{Job: Job{Queue: "q", Command: command, More: len(put.More), Key: []byte(values[0]), Repeatable: true}}
}

// valuesOf returns the value of each job of the puts of batchOf.
func valuesOf(jobs []Job) (values []string) {
	for _, j := range jobs {
		put, _ := queue.Decode(j.Command)
		for _, value := range put.Values() {
			values = append(values, string(value))
		}
	}
	return values
}

func jobsOf(t testing.TB, b *Box) []Job {
	jobs, _, err := b.Read("q", 0, MaxBytes, MaxBytes)
	must(t, err)
	return jobs
}

func textsOf(jobs []Job) (texts []string) {
	for _, j := range jobs {
		texts = append(texts, string(j.Command))
	}
	return texts
}

func forward(b *Box, jobs []Job) {
	bl, _ := b.backlog("q")
	b.Forwarded(bl, jobs)
}

// addMany adds the jobs "reading FROM" and so on, as puts that share their writes.
func addMany(t testing.TB, b *Box, from, n int) {
	for i := range n - 1 {
		b.pending = append(b.pending, &pendingPut{Put: putOf(fmt.Sprint("reading ", from+i))})
	}
	must(t, b.Add(putOf(fmt.Sprint("reading ", from+n-1))))
}

func bytesOnCard(t testing.TB, b *Box) (sum int) {
	entries, err := os.ReadDir(b.folder.path)
	must(t, err)
	for _, e := range entries {
		info, err := e.Info()
		must(t, err)
		sum += int(info.Size())
	}
	return sum
}

func TestPutsBesideForwardingKeepTheirOrder(t *testing.T) {
	t.Parallel()
	const producers, each = 8, 40
	b := open(t)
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
	if left := reboot(t, b).State().Backlogs; len(left) > 0 {
		t.Errorf("the card still has %+v", left)
	}
}

func TestSteadyProducerLeavesTheOutbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := open(t)
		addMany(t, b, 0, 2)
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

func TestRefusalShowsUntilTheQueueMovesOrTheOutboxIsEmpty(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		refused string
		end     func(*Box)
	}{
		"a smaller job fits":       {"q", func(b *Box) { must(t, b.Add(putOf("short"))) }},
		"the last job has gone":    {"other", func(b *Box) { forward(b, jobsOf(t, b)) }},
		"the last job was dropped": {"other", func(b *Box) { _, err := b.Drop("q"); must(t, err) }},
	} {
		b := open(t)
		must(t, b.Add(putOf("first")))
		b.cardRoom = func() (int64, error) { return 0, nil }
		err := b.Add(Put{Job: Job{Queue: c.refused, Command: make([]byte, minSegmentBytes)}})
		if !errors.Is(err, ErrCardFull) || b.State().Refusal.Queue != c.refused {
			t.Errorf("%s: %v, %+v", name, err, b.State())
		}
		c.end(b)
		if why := b.State().Refusal.Why; why != nil {
			t.Errorf("%s, but the refusal stays: %v", name, why)
		}
	}
}

func TestTheSpaceReturnsAndTheKeysStay(t *testing.T) {
	t.Parallel()
	const jobs = 20_000
	b := open(t)
	addMany(t, b, 0, jobs)
	full := b.State().Backlogs[0].Bytes
	forward(b, jobsOf(t, b)[:jobs*3/4])
	b.Sweep()
	b = reboot(t, b)
	if bl := b.State().Backlogs[0]; bl.Jobs() != jobs/4 || bl.Bytes > full/2 || textsOf(jobsOf(t, b))[0] != "reading 15000" {
		t.Errorf("%d jobs are left in %d of %d bytes", bl.Jobs(), bl.Bytes, full)
	}
	forward(b, jobsOf(t, b))
	b.Sweep()
	b = reboot(t, b)
	if left := bytesOnCard(t, b) - b.keys.files.bytes(); left > 0 {
		t.Errorf("%d bytes are left beside the keys", left)
	}
	for i := range jobs {
		if !b.Knows(fmt.Sprint("reading ", i)) {
			t.Fatalf("the key of job %d is forgotten", i)
		}
	}
}

func TestOldestKeysAreForgottenAndTheirFilesGo(t *testing.T) {
	t.Parallel()
	// So many keys make the chain of keys large enough to be written anew.
	const keys = 2*maxAcceptedKeys + 25_000
	b := open(t)
	for i := range keys {
		b.keys.remember(Job{Key: fmt.Append(nil, i), Repeatable: true, Position: leastStart})
		if i%keysInWrite == 0 {
			must(t, b.keys.save())
		}
	}
	must(t, b.keys.save())
	for _, b := range []*Box{b, reboot(t, b)} {
		const oldest = keys - maxAcceptedKeys
		if b.Knows(fmt.Sprint(oldest-1)) || !b.Knows(fmt.Sprint(oldest)) || len(b.keys.inOrder) != maxAcceptedKeys || bytesOnCard(t, b) > maxKeyBytes {
			t.Errorf("%d keys are known, in %d bytes", len(b.keys.inOrder), bytesOnCard(t, b))
		}
	}
}

func TestDropForgetsOnlyTheKeysOfItsJobs(t *testing.T) {
	t.Parallel()
	b := open(t)
	// Several segments make some of the keys saved ones.
	for i := range 10 {
		addMany(t, b, 100*i, 100)
	}
	other := putOf("other")
	other.Queue = "other"
	must(t, b.Add(other))
	forward(b, jobsOf(t, b)[:10])
	if dropped, err := b.Drop("q"); dropped != 990 {
		t.Fatalf("%d jobs are dropped: %v", dropped, err)
	}
	for _, b := range []*Box{b, reboot(t, b)} {
		if !b.Knows("reading 9") || !b.Knows("other") || len(b.keys.inOrder) != 11 {
			t.Errorf("%d keys are known", len(b.keys.inOrder))
		}
	}
}

// A device that is switched on for each reading must not begin a file each time.
func TestRestartsContinueTheNewestSegment(t *testing.T) {
	t.Parallel()
	b := open(t)
	for i := range 3 {
		addMany(t, b, i, 1)
		b = reboot(t, b)
	}
	if got := textsOf(jobsOf(t, b)); len(got) != 3 || bytesOnCard(t, b) != minSegmentBytes {
		t.Errorf("%q are in %d bytes", got, bytesOnCard(t, b))
	}
}

func TestOpenReadsOnlyTheNewestSegment(t *testing.T) {
	t.Parallel()
	b := open(t)
	addMany(t, b, 0, 40_000)
	bl, _ := b.backlog("q")
	// A reader would fail at a folder.
	for _, s := range bl.files.segments[:len(bl.files.segments)-1] {
		must(t, errors.Join(os.Remove(b.folder.pathOf(s)), os.Mkdir(b.folder.pathOf(s), 0o700)))
	}
	b = reboot(t, b)
	if _, _, err := b.Read("q", 0, 1, 1); b.State().Backlogs[0].Jobs() != 40_000 || !b.Knows("reading 0") || !errors.Is(err, syscall.EISDIR) {
		t.Errorf("the outbox has %+v, and its first job gives %v", b.State(), err)
	}
}

// The cluster may have the batch under its key, and knows it again only by the same bytes.
func TestABatchComesBackByteForByte(t *testing.T) {
	t.Parallel()
	b := open(t)
	put := batchOf(t, "", "a", "", "b")
	must(t, b.Add(put))
	if got := jobsOf(t, reboot(t, b)); len(got) != 1 || string(got[0].Command) != string(put.Command) || !got[0].Repeatable {
		t.Errorf("got %+v", got)
	}
}

func TestAFailedWriteIsFinal(t *testing.T) {
	t.Parallel()
	for _, failing := range []string{"write", "sync"} {
		b := open(t)
		must(t, b.Add(putOf("kept")))
		faults := 1
		b.folder.tap = func(op, path string, _ int64, _ int) error {
			if op != failing || faults == 0 {
				return nil
			}
			faults--
			return &fs.PathError{Op: "write", Path: path, Err: syscall.ENOSPC}
		}
		for _, text := range []string{"refused", "refused too"} {
			if err := b.Add(putOf(text)); !errors.Is(err, ErrFailed) {
				t.Errorf("after a failed %s, a put gets %v", failing, err)
			}
		}
		if got := textsOf(jobsOf(t, b)); !slices.Equal(got, []string{"kept"}) {
			t.Errorf("after a failed %s, the forwarder gets %q", failing, got)
		}
	}
}
