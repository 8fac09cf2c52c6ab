package queue

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
)

const (
	wearSingles   = 2000
	outboxBatch   = 100
	outboxBatched = 20_000
)

func measureWear(b *testing.B) {
	s, cards := foundOnCountingCards(b)
	finish := s.startSingleWorker()
	written := cards.written(func() {
		repeat(wearSingles, func() {
			s.putOne()
			s.awaitDone() // as at a slow sensor, no two jobs share a flush
		})
	})
	finish()
	s.checkLeader()
	s.printDevicesHead("bytes on the card for each job")
	s.printWear("put and done one at a time", written, wearSingles)

	s.measureOutboxWear(cards)
}

func (s *sensor) measureOutboxWear(cards countingCards) {
	putOne := func() {
		_, err := s.PutJobViaOutbox(s.t.Context(), queueName, s.jobs.next(), client.JobOptions{})
		must(s.t, err)
	}
	putBatch := func() {
		var values [][]byte
		repeat(outboxBatch, func() { values = append(values, s.jobs.next()) })
		_, err := s.PutJobsViaOutbox(s.t.Context(), queueName, values, client.JobOptions{})
		must(s.t, err)
	}
	row := func(title string, readings int, put func()) {
		printRow(title, fmt.Sprint(cards.written(put)[s.Agent]/int64(readings)))
	}

	others := []*agents.Agent{s.leader, s.otherFollower()}
	for _, a := range others {
		a.Process.Pause()
	}
	putOne() // the first put creates the file of the outbox
	printHead("a reading that goes into the outbox, without a quorum", "bytes on the sender's card")
	row("one at a time", wearSingles, func() { repeat(wearSingles, putOne) })
	row(fmt.Sprint("in batches of ", outboxBatch), outboxBatched, func() { repeat(outboxBatched/outboxBatch, putBatch) })
	row("by `--lines`, from a producer that never waits", outboxBatched, func() { s.feed(s.putLines("--outbox"), s.jobs, times(outboxBatched)) })

	for _, a := range others {
		a.Process.Resume()
	}
	s.startBatchWorker(s.batchWorker())()
}

func (s *sensor) otherFollower() (other *agents.Agent) {
	for _, a := range s.cluster.Agents {
		if a != s.Agent && a != s.leader {
			other = a
		}
	}
	return other
}

func (s *sensor) printDevicesHead(title string) {
	printHead(title, "the program's device", "the leader", "the other follower")
}

func (s *sensor) printDevices(title string, cell func(*agents.Agent) string) {
	printRow(title, cell(s.Agent), cell(s.leader), cell(s.otherFollower()))
}

func (s *sensor) printWear(title string, written map[*agents.Agent]int64, readings int) {
	s.printDevices(title, func(a *agents.Agent) string { return fmt.Sprint(written[a] / int64(readings)) })
}
