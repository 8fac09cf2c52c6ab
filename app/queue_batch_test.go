package app

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

func batchBody(values ...string) string {
	var all [][]byte
	for _, v := range values {
		all = append(all, []byte(v))
	}
	body, _ := json.Marshal(api.BatchOf(all))
	return string(body)
}

func repeated(value string, times int) []string {
	return strings.Split(strings.Repeat(value+" ", times), " ")[:times]
}

// putBatch uses the first value as the idempotency key.
func (s *sensor) putBatch(answer string, values ...string) {
	s.t.Helper()
	s.program.expect("POST /v1/queues/q/put/batch?outbox=true "+batchBody(values...), 200, answer, "Idempotency-Key: "+values[0])
}

func TestRefusedBatchesChangeNothing(t *testing.T) {
	s := newSensor(t, lock.LevelBatches)
	limit := s.forwarder.MaxValueBytes
	for _, path := range []string{"/v1/propose/batch", "/v1/queues/q/put/batch", "/v1/queues/q/put/batch?outbox=true"} {
		before := s.store.Applied()
		call := "POST " + path + " "
		s.program.expect(call+`{"values":[]}`, 400, "no values")
		s.program.expect(call+`{"values":["a"]}`, 400, "an object")
		s.program.expect(call+`{"values":[{"value":"a"},{}]}`, 400, "values[1]")
		s.program.expect(call+batchBody(repeated("a", api.MaxBatch+1)...), 413, "may have 1000")
		s.program.expect(call+batchBody(strings.Repeat("a", limit), "b"), 413, "together")
		s.program.expect(call+batchBody(strings.Repeat("a", limit+1)), 413, "the value has")
		if s.store.Applied() != before {
			t.Errorf("%s has written", path)
		}
		s.program.expect(call+batchBody(repeated(strings.Repeat("\x01", limit/api.MaxBatch), api.MaxBatch)...), 200, "")
	}
}

func TestBatchTakesEffectOnce(t *testing.T) {
	s := newSensor(t, lock.LevelQueues)
	const key = "Idempotency-Key: k"
	for range 2 {
		s.program.expect("POST /v1/queues/q/put/batch "+batchBody("a", "", "\xff"), 200, committed, key)
	}
	s.program.expect("POST /v1/queues/q/put/batch "+batchBody("a", "", "c"), 409, api.CodeKeyReused, key)
	s.delivers("a", "", "\xff")

	s.program.expect("POST /v1/propose/batch "+batchBody("x", "y"), 200, "", "Idempotency-Key: c")
	at := s.store.Applied()
	s.program.expect("POST /v1/propose/batch "+batchBody("x", "y"), 200, fmt.Sprintf(`"index":%d,`, at), "Idempotency-Key: c")
	if kept := s.store.Commands(1, s.store.Applied()+1, 1<<20).Changes; len(kept) != 1 || len(kept[0].Events) != 2 {
		t.Errorf("the commands are %+v", kept)
	}
}

func TestShareOfAQueueCountsEachJobOfABatch(t *testing.T) {
	s := newSensor(t, lock.LevelBatches)
	s.fill()
	s.program.expect("POST /v1/queues/q/put/batch "+batchBody(repeated("a", api.MaxBatch)...), 507, api.CodeQueueFull, "Idempotency-Key: k")
	s.program.expect("POST /v1/queues/q/put a", 200, committed)
}

func TestTakeOfABatch(t *testing.T) {
	s := newSensor(t, lock.LevelBatches)
	var session api.Lock
	decode(t, s.program.call("POST", "/v1/locks/~w/acquire", "").body, &session)
	take := fmt.Sprint("POST /v1/queues/q/take?lock=~w&token=", session.Token)
	s.program.expect(take+"&batch=2", 200, `{"jobs":[]}`)
	s.program.expect(take+"&batch=0", 400, "1 to 1000")
	s.program.expect(take+"&batch=1001", 400, "1 to 1000")
	s.program.expect("POST /v1/queues/q/put/batch "+batchBody("a", "b", "c"), 200, committed)
	s.program.expect(take+"&batch=2", 200, `"value":"b"`)
	s.program.expect(take, 409, "batch=2")

	var taken api.Jobs
	decode(t, s.program.call("POST", take[len("POST "):]+"&batch=3", "").body, &taken)
	first := taken.Jobs[0]
	s.program.expect(fmt.Sprintf("POST /v1/queues/q/done?id=%d&receipt=%d&last=%d", first.ID, first.Receipt, first.Last), 200, "")
	s.delivers("c")
}

var batchStories = map[string]func(*sensor){
	"each job counts, and small batches share an entry": func(s *sensor) {
		s.putBatch(inOutbox, "a", "b")
		s.put(inOutbox, "c")
		s.putBatch(inOutbox, "d", "e")
		s.putBatch(inOutbox, "a", "b")
		s.boot(s.card())
		s.program.expect("GET /v1/queues/q/outbox", 200, `"value":"e"`)
		waiting := s.socket.server.DescribeOutbox()
		before := s.store.Applied()
		s.delivers("a", "b", "c", "d", "e")
		// All five jobs have waited in the outbox, and have reached the cluster as one group, in one entry.
		if got := fmt.Sprint(waiting.Queues[0].Jobs, s.store.Applied()-before, waiting.Damaged); got != "5 1" {
			s.t.Errorf("jobs, entries and damage: %s", got)
		}
	},
	"the largest batches follow each other": func(s *sensor) {
		a, b := repeated("a", api.MaxBatch), repeated("b", api.MaxBatch)
		s.put(inOutbox, "first")
		s.putBatch(inOutbox, a...)
		s.putBatch(inOutbox, b...)
		s.lost = 1
		s.drain()
		s.drain()
		s.boot(s.card())
		s.delivers(append(append([]string{"first"}, a...), b...)...)
	},
	"a direct batch arrives after the outbox": func(s *sensor) {
		late := make(chan []byte, 1)
		s.intercept = func(_ context.Context, command []byte) (envelope.Result, error) {
			late <- command
			return envelope.Result{}, raft.ErrOutcomeUnknown
		}
		s.hear(true)
		s.putBatch(inOutbox, "a", "", "c")
		s.putBatch(inOutbox, "d", "e")
		s.drain()
		_, err := s.Propose(s.t.Context(), <-late)
		s.must(err)
		s.delivers("a", "", "c", "d", "e")
	},
	"a batch waits until all of it fits": func(s *sensor) {
		s.fill()
		s.hear(true)
		many := repeated("a", api.MaxBatch)
		s.putBatch(inOutbox, many...)
		s.drain()
		s.program.expect("POST /v1/queues/q/drop?state=waiting", 200, "")
		s.delivers(many...)
	},
}

func TestBatchesInTheOutbox(t *testing.T) {
	for name, story := range batchStories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(newSensor(t, lock.LevelBatches))
		})
	}
}

func TestBatchForAnOlderClusterHoldsUpNoEarlierJob(t *testing.T) {
	before := newSensor(t, lock.LevelBatches)
	before.put(inOutbox, "a")
	before.putBatch(inOutbox, "b", "c")
	s := newSensor(t, lock.LevelWorkers)
	s.boot(before.card())
	s.drain()
	if left := s.socket.server.DescribeOutbox().Queues[0]; left.Jobs != 2 || left.Obstacle.Code != api.CodeUpgradeNeeded {
		t.Errorf("the outbox has %+v", left)
	}
	if reason, _ := s.socket.server.Refusal(); reason != "" {
		t.Errorf("the status says that a program was refused: %s", reason)
	}
	s.must(s.UseLevel(t.Context(), lock.LevelBatches))
	s.delivers("a", "b", "c")
}
