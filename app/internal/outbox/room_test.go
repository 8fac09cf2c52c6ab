package outbox

import (
	"errors"
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/app/queue"
)

// fillQueues lets one user fill so many queues, and returns the last refusal.
func fillQueues(backlogs map[string]Backlog, queues int, cardRoom int64) (refusal error) {
	for i := range queues {
		bl := Backlog{Queue: fmt.Sprint("q", i), User: []string{"greedy"}}
		for {
			size := max(minSegmentBytes, min(bl.Bytes, maxSegmentBytes))
			if refusal = checkRoom(backlogs, bl, size, cardRoom); refusal != nil {
				break
			}
			bl.Bytes += size
			cardRoom -= int64(size)
			backlogs[bl.Queue] = bl
		}
	}
	return refusal
}

func TestGreedyQueuesLeaveRoom(t *testing.T) {
	t.Parallel()
	const largeCard = 32 << 30
	backlogs := map[string]Backlog{}
	refusal := fillQueues(backlogs, 300, largeCard)
	sum := 2 * maxKeyBytes
	for _, bl := range backlogs {
		sum += bl.Bytes
	}
	// The first queue leaves 32 MiB, of which the second takes half.
	if !errors.Is(refusal, ErrFull) || sum > MaxBytes || backlogs["q1"].Bytes < 15<<20 {
		t.Errorf("the outbox takes %d bytes, and its second queue %d: %v", sum, backlogs["q1"].Bytes, refusal)
	}
	must(t, checkRoom(backlogs, Backlog{Queue: "alarm", User: []string{"small"}}, minSegmentBytes, largeCard))
}

func TestASmallCardKeepsItsLastTenth(t *testing.T) {
	t.Parallel()
	for _, room := range []int64{-1 << 40, 0, 10 << 20, 200 << 20} {
		backlogs := map[string]Backlog{}
		refusal := fillQueues(backlogs, 20, room)
		var sum int64
		for _, bl := range backlogs {
			sum += int64(bl.Bytes)
		}
		if !errors.Is(refusal, ErrCardFull) || sum > max(room, 0) || sum < room*9/10 {
			t.Errorf("the outbox takes %d of %d bytes: %v", sum, room, refusal)
		}
	}
}

// The readings come one by one, and have the longest name of a queue and an idempotency key, which all take room.
func TestAMonthOfReadingsFits(t *testing.T) {
	t.Parallel()
	const month = 31 * 24 * 3600
	name := fmt.Sprintf("%064d", 0)
	command, err := queue.Command{Kind: queue.Put, Queue: name, Value: make([]byte, 100), Attempts: 5}.Encode()
	must(t, err)
	records, err := recordsOf([]Job{{Command: command, Series: make([]byte, seriesBytes), Number: month, Key: make([]byte, 36), Repeatable: true, Sum: 1 << 31}})
	must(t, err)
	payload := segment{}.encode(records)
	inSegment := 0
	for at, writes := (tail{}).with(payload); writes[len(writes)-1].end()*blockBytes <= maxSegmentBytes; at, writes = at.with(payload) {
		inSegment++
	}
	backlogs := map[string]Backlog{}
	_ = fillQueues(backlogs, 1, 32<<30)
	if readings := backlogs["q0"].Bytes / maxSegmentBytes * inSegment; readings < month {
		t.Errorf("only %d readings fit", readings)
	}
}
