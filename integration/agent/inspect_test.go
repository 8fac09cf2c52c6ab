package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
)

// dumped is the output of `log dump`.
type dumped struct {
	commit, snapshot, last uint64
	values                 map[uint64]string // values of commands, by index
}

// dumpLine is one line of that output.
type dumpLine struct {
	Device *struct {
		ID string `json:"id"`
	} `json:"device"`
	State *struct {
		Commit uint64 `json:"commit"`
	} `json:"state"`
	Snapshot *struct {
		Index uint64 `json:"index"`
	} `json:"snapshot"`
	Entry *struct {
		Index uint64  `json:"index"`
		Op    string  `json:"op"`
		Value *string `json:"value"`
	} `json:"entry"`
}

// parseDump reads a dump, and checks that it is complete and without gaps.
func parseDump(out string) (dumped, error) {
	d := dumped{values: make(map[uint64]string)}
	for line := range strings.Lines(out) {
		var l dumpLine
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			return d, fmt.Errorf("%q: %w", line, err)
		}
		switch {
		case l.State != nil:
			d.commit = l.State.Commit
		case l.Snapshot != nil:
			d.snapshot = l.Snapshot.Index
		case l.Entry != nil:
			if first := d.last == 0; !first && l.Entry.Index != d.last+1 || first && l.Entry.Index > d.snapshot+1 {
				return d, fmt.Errorf("entry %d after entry %d and a snapshot at %d", l.Entry.Index, d.last, d.snapshot)
			}
			if d.last = l.Entry.Index; l.Entry.Op == "command" && l.Entry.Value != nil {
				d.values[d.last] = *l.Entry.Value
			}
		case l.Device == nil:
			return d, fmt.Errorf("%q is nothing of these", line)
		}
	}
	if d.last = max(d.last, d.snapshot); d.commit > d.last {
		return d, fmt.Errorf("%d are committed, and %d are there", d.commit, d.last)
	}
	return d, nil
}

// busy reports whether a command failed because the agent writes too fast. This is the only error
// that is allowed on a healthy device.
func busy(err error) bool {
	return err != nil && strings.Contains(err.Error(), "the agent writes faster than its database can be read")
}

// acks has the acknowledged proposals by index.
type acks struct {
	mu     sync.Mutex
	values map[uint64]string
	last   uint64
}

func (a *acks) add(index uint64, value string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.values[index], a.last = value, max(a.last, index)
}

// check checks that a dump has every proposal that was acknowledged before the dump began, with the
// right value.
func (a *acks) check(d dumped, before uint64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if d.last < before {
		return fmt.Errorf("entry %d was acknowledged before, and it ends with %d", before, d.last)
	}
	for index, value := range d.values {
		if want, ok := a.values[index]; ok && want != value {
			return fmt.Errorf("entry %d is %.40q, and %.40q was acknowledged", index, value, want)
		}
	}
	for index := range a.values {
		if _, ok := d.values[index]; !ok && index > d.snapshot && index <= before {
			return fmt.Errorf("entry %d was acknowledged, and is not there", index)
		}
	}
	return nil
}

// TestLogOfARunningAgent reads the database of an agent repeatedly while the agent saves as fast as
// it can, and takes snapshots. Then it reads the database after a kill.
func TestLogOfARunningAgent(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t, "EDGERAFT_LIMITS_LOG_BYTES=1048576")
	a.Must("init")
	a.StartAlone()
	a.Must("put", "large", strings.Repeat("v", 20<<10)) // waits for leadership, and gives checkpoints their own pages

	ctx, stop := context.WithCancel(t.Context())
	var done sync.WaitGroup
	defer done.Wait()
	defer stop()
	acked := &acks{values: make(map[uint64]string)}
	for worker := range 4 {
		done.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				value := fmt.Sprintf("load %d %d %s", worker, i, strings.Repeat("x", i*37%900))
				if applied, err := a.Client.Propose(ctx, []byte(value)); err == nil {
					acked.add(applied.Index, value)
				}
			}
		})
	}
	dumps, refused := 0, 0
	var st api.Status
	deadline := time.Now().Add(2 * time.Minute * harness.Slowness)
	for dumps < 15 || st.Storage.Snapshot == 0 {
		if time.Now().After(deadline) {
			t.Fatalf("%d dumps in two minutes, %d refused; %+v", dumps, refused, st.Storage)
		}
		acked.mu.Lock()
		before := acked.last
		acked.mu.Unlock()
		out, err := a.CLI("", "log", "dump")
		if busy(err) {
			refused++
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		d, err := parseDump(out)
		if err == nil {
			err = acked.check(d, before)
		}
		if err != nil {
			t.Fatalf("dump %d: %v", dumps, err)
		}
		if dumps++; dumps%3 == 0 {
			if out, err := a.CLI("", "log", "verify"); !busy(err) && (err != nil || !strings.HasSuffix(out, "Sound.\n")) {
				t.Fatalf("verify: %v\n%s", err, out)
			}
			if st, err = a.Status(); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Logf("%d dumps, %d refused, beside %d saves", dumps, refused, st.Storage.Saves)
	checkWritten(t, st.Storage)
	// A transaction stores the counts from before it. The second snapshot shows that the first one is stored.
	a.AwaitSnapshotAfter(a.AwaitSnapshotAfter(st.Storage.Snapshot))
	stored := st.Storage.Written.Ever
	st, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	latest := st.Storage.Written.Ever

	a.Proc.Kill()
	stop()
	done.Wait()
	d, err := parseDump(a.Must("log", "dump"))
	if err == nil {
		err = acked.check(d, acked.last)
	}
	if err != nil {
		t.Errorf("after the kill: %v", err)
	}
	b, err := os.ReadFile(a.Path("data/log.db"))
	if err != nil {
		t.Fatal(err)
	}
	value := []byte(d.values[d.last])
	at := bytes.LastIndex(b, value)
	if len(value) == 0 || at < 0 {
		t.Fatalf("the last value %q is not in the file", value)
	}
	a.StartAlone() // the counters continue from their stored values
	after, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	const missedSyncs = 2 // of the last transaction
	if ever := after.Storage.Written.Ever; ever.Bytes < stored.Bytes || ever.Syncs+missedSyncs < latest.Syncs {
		t.Errorf("ever %+v after %+v and %+v", ever, stored, latest)
	}
	a.Proc.Kill()
	change(func(b []byte) []byte { return bytes.ReplaceAll(b, value, bytes.ToUpper(value)) })(t, a.Path("data/log.db"), "")
	a.Fails([]string{"log", "verify"}, harness.ExitNo, "damaged")
	a.Fails([]string{"log", "dump"}, harness.ExitNo, "damaged")
}

// checkWritten checks the write counters of an agent under load.
func checkWritten(t *testing.T, s api.Storage) {
	t.Helper()
	w := s.Written
	if w == nil || w.TodayBytes == nil {
		t.Fatalf("the counts of written bytes are missing: %+v", s)
	}
	if start := w.SinceStart; start.Syncs < s.Saves || start.Bytes < s.Saves*4096 {
		t.Errorf("%d saves, and since the start %+v", s.Saves, start)
	}
	if w.Ever.Bytes <= w.SinceStart.Bytes || w.Ever.Bytes < 16<<20 || w.Ever.Bytes != *w.TodayBytes {
		t.Errorf("since the start %+v, today %d, ever %+v", w.SinceStart, *w.TodayBytes, w.Ever)
	}
	if s.Card == nil || s.Card.FileSystemBytes == 0 || s.Card.FreeBytes > s.Card.FileSystemBytes {
		t.Errorf("the card is %+v", s.Card)
	}
	if s.Forecast != nil {
		t.Errorf("a forecast after some seconds: %+v", *s.Forecast)
	}
}
