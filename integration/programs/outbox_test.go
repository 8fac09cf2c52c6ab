package programs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// readingLogger puts ten numbered readings a second.
type readingLogger struct {
	t            *testing.T
	stop         func()
	mu           sync.Mutex
	acknowledged []int
	inOutbox     int
	direct       bool // the last reading was committed at once
}

func startReadings(t *testing.T, a *harness.Agent) *readingLogger {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	l := &readingLogger{t: t, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(l.stop)
	running.Go(func() {
		tick := time.Tick(100 * time.Millisecond)
		for n := 0; ctx.Err() == nil; n++ {
			<-tick
			if queued, err := a.Client.PutJobViaOutbox(ctx, testQueue, []byte(strconv.Itoa(n)), client.JobOptions{}); err == nil {
				l.note(n, queued)
			}
		}
	})
	return l
}

func (l *readingLogger) note(n int, queued api.Queued) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged = append(l.acknowledged, n)
	l.direct = !queued.Outbox
	if queued.Outbox {
		l.inOutbox++
	}
}

func (l *readingLogger) await(what string, reached func() bool) {
	l.t.Helper()
	lab.Eventually(l.t, what, 3*time.Minute*harness.Slowness, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !reached() {
			return fmt.Errorf("%d of %d readings went into the outbox", l.inOutbox, len(l.acknowledged))
		}
		return nil
	})
}

// forwardedValues waits until the outbox is empty, and returns the jobs of the queue.
func forwardedValues(a *harness.Agent) (values []string) {
	a.T.Helper()
	var jobs []api.Job
	lab.Eventually(a.T, "the outbox is empty", 2*time.Minute*harness.Slowness, func() error {
		st, err := a.Status()
		if err != nil || len(st.Outbox.Queues) > 0 {
			return fmt.Errorf("it has %+v (%v)", st.Outbox, err)
		}
		jobs, err = a.Client.Jobs(a.T.Context(), testQueue, "")
		return err
	})
	for _, j := range jobs {
		value, _ := j.Data()
		values = append(values, string(value))
	}
	return values
}

func forwards(a *harness.Agent, want ...string) {
	a.T.Helper()
	if got := forwardedValues(a); !slices.Equal(got, want) {
		a.T.Fatalf("the queue has %q, want %q", got, want)
	}
}

func putInOutbox(a *harness.Agent, values ...string) {
	a.T.Helper()
	for _, v := range values {
		answersWith(a, "queue put --outbox "+testQueue+" "+v, "outbox")
	}
}

func TestOutboxThroughPartitionAndPowerCuts(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, lab.New(t, 3), "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
	sensor := c.Agents[2]
	card := lab.NewCard(t, t.TempDir(), 256)
	sensor.Env = append(sensor.Env, "EDGERAFT_DATA_DIR="+card.Dir+"/data")
	c.Form()
	l := startReadings(t, sensor)
	l.await("readings are committed", func() bool { return l.direct })

	c.Net.Isolate(sensor.Number)
	for _, readings := range []int{400, 800} {
		l.await("the outbox grows", func() bool { return l.inOutbox >= readings })
		sensor.Proc.Pause()
		card.Fail()
		sensor.Proc.Kill()
		card.CutPower()
		sensor.Start()
		answersWith(sensor, "queue put --outbox boots x", "outbox")
	}
	l.await("the outbox has two minutes of readings", func() bool { return l.inOutbox >= 1200 })
	sensor.AwaitFinding("outbox_waiting")
	answersWith(sensor, "status", "OUTBOX", "no_leader")
	c.Net.Heal()
	l.await("readings are committed again", func() bool { return l.direct })
	l.stop()

	arrived := map[int]bool{}
	last := -1
	for _, value := range forwardedValues(sensor) {
		n, err := strconv.Atoi(value)
		if err != nil || n <= last {
			t.Fatalf("reading %s follows %d", value, last)
		}
		arrived[n] = true
		last = n
	}
	t.Logf("%d readings acknowledged, %d of them by the outbox; %d arrived", len(l.acknowledged), l.inOutbox, len(arrived))
	if lost := slices.DeleteFunc(l.acknowledged, func(n int) bool { return arrived[n] }); len(lost) > 0 {
		t.Errorf("these readings are lost: %v", lost)
	}
}

func TestOutboxOutlastsAnUpgradeAndARecovery(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, lab.LastRelease)
	sensor := c.Agents[0]
	sensor.AwaitCLI("queue", "put", "--idempotency-key", "k", testQueue, "a")
	c.Net.Isolate(sensor.Number)
	putInOutbox(sensor, "b", "c")
	answersWith(sensor, "queue put --outbox --after 1h later x", "outbox")
	sensor.Upgrade()
	sensor.AwaitFinding("outbox_waiting")
	answersWith(sensor, "queue list later outbox", "x")
	answersWith(sensor, "queue drop later outbox", "1")
	c.Net.Heal()
	forwards(sensor, "a", "b", "c")

	c.Net.Isolate(sensor.Number)
	putInOutbox(sensor, "d", "e")
	sensor.AwaitCLI("recover", "--yes", "--cluster-id", sensor.MustStatus().Cluster.ID)
	forwards(sensor, "a", "b", "c", "d", "e")
}

func TestOutboxIsListedPageByPage(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t)
	a.StartAlone()
	for batches := range 4 {
		var listed api.Jobs
		output := a.Must("queue", "list", "--json", testQueue, "outbox")
		if err := json.Unmarshal([]byte(output), &listed); err != nil || len(listed.Jobs) != 600*batches {
			t.Fatalf("%d jobs of %d batches are listed: %v", len(listed.Jobs), batches, err)
		}
		if _, err := a.Client.PutJobsViaOutbox(t.Context(), testQueue, slices.Repeat([][]byte{[]byte("[x]")}, 600), client.JobOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if rows := strings.Count(a.Must("queue", "list", testQueue, "outbox"), "[x]"); rows != 2400 {
		t.Errorf("the table has %d jobs", rows)
	}
}

func TestOutboxOnFullCard(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t)
	a.SmallDisk(64 << 20)
	a.StartAlone()
	for _, value := range []string{"a", "b"} { // without the file, and with it
		empty := a.FillDisk()
		_, err := a.Client.PutJobViaOutbox(t.Context(), testQueue, make([]byte, 60_000), client.JobOptions{})
		if client.Code(err) != api.CodeOutboxFull {
			t.Fatalf("a put on a full card: %v", err)
		}
		a.AwaitFinding("outbox_full")
		empty()
		putInOutbox(a, value)
	}
	a.Must("init")
	forwards(a, "a", "b")
}

func TestOutboxLeavesATenthOfTheCard(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t)
	a.SmallDisk(24 << 20)
	a.StartAlone()
	var err error
	for i := 0; err == nil; i++ {
		// One queue would leave half of the room to others.
		_, err = a.Client.PutJobViaOutbox(t.Context(), fmt.Sprint("q", i%100), make([]byte, 60_000), client.JobOptions{})
	}
	var card syscall.Statfs_t
	if client.Code(err) != api.CodeOutboxFull || syscall.Statfs(a.Path("data"), &card) != nil {
		t.Fatal(err)
	}
	if card.Bavail < card.Blocks/10 || card.Bavail > card.Blocks/8 {
		t.Errorf("%d of %d blocks are free", card.Bavail, card.Blocks)
	}
}

func TestOutboxOnFailingCard(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t)
	disk := lab.Disk(t, a.Path("data"))
	a.StartAlone()
	putInOutbox(a, "a")
	disk.Fail(func(e powercut.Event) syscall.Errno {
		if e.Kind == powercut.Sync {
			return syscall.ENOSPC // unlike that of a write, it is final
		}
		return 0
	})
	put := []string{"queue", "put", "--outbox", testQueue, "refused"}
	a.Fails(put, 1, "restart")
	disk.Fail(nil)
	a.Fails(put, 1, "restart")
	a.AwaitFinding("outbox_failed")
	a.Proc.Kill()
	a.StartAlone()
	putInOutbox(a, "b")
	a.Must("init")
	// The card has kept the write whose flush has failed. The second try has written nothing.
	forwards(a, "a", "refused", "b")
}

func TestOutboxWithDamagedFile(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t)
	a.StartAlone()
	putInOutbox(a, "a", "unlucky", "c")
	a.Proc.Kill()
	files, _ := filepath.Glob(a.Path("data/outbox/" + testQueue + ".*"))
	content, err := os.ReadFile(files[0])
	if err == nil {
		err = os.WriteFile(files[0], bytes.ReplaceAll(content, []byte("unlucky"), []byte("unluckY")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	a.StartAlone()
	a.Must("init")
	a.AwaitFinding("outbox_damaged")
	forwards(a, "a", "c")
}

func TestOutboxKeepsTheTimesOfJobs(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off")
	a.Start()
	putInOutbox(a, "late --within 1ms", "later --after 1h", "timely --within 1h")
	a.Must("init")
	forwards(a, "late", "later", "timely")
	work(a, "sleep 600")
	awaitQueue(a, api.Queue{Running: 1, Failed: 1})
	answersWith(a, "queue list water running", "timely")
	answersWith(a, "queue list water scheduled", "later")
}
