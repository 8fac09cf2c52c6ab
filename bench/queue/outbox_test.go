package queue

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const outboxJobs = 10_000

func BenchmarkOutbox(b *testing.B) {
	c := agents.New(b, nil, devices)
	c.Found()
	s := &subject{t: b, system: edgeraft{c}}
	for _, a := range c.Agents {
		s.counters = append(s.counters, countFlushes(b, a.Process))
	}
	sensor := c.Agents[0]
	value := make([]byte, valueBytes)
	flushes := func(times int, do func()) float64 {
		before := s.counters[0].read(b)
		for range times {
			do()
		}
		return float64(s.counters[0].read(b)-before) / float64(times)
	}
	plain := func() { must(b, s.put(b.Context(), 0, value)) }
	viaOutbox := func() {
		_, err := sensor.PutJobViaOutbox(b.Context(), queueName, value, client.JobOptions{})
		must(b, err)
	}
	dropAll := func() {
		_, err := sensor.DropJobs(b.Context(), queueName, client.JobSelection{State: "waiting"})
		must(b, err)
	}

	plain()
	fmt.Printf("| flushes a put with a quorum: plain, and with `--outbox` | %.2f, %.2f |\n", flushes(singleJobs, plain), flushes(singleJobs, viaOutbox))
	dropAll()

	for _, a := range c.Agents[1:] {
		a.Process.Pause()
	}
	fmt.Printf("| flushes a put without a quorum, one at a time | %.4f |\n", flushes(outboxJobs, viaOutbox))
	var took time.Duration
	forwarding := flushes(1, func() {
		began := time.Now()
		for _, a := range c.Agents[1:] {
			a.Process.Resume()
		}
		awaitEmptyOutbox(b, sensor)
		took = time.Since(began)
	})
	if arrived, err := s.length(b.Context()); arrived != outboxJobs {
		b.Fatalf("%d jobs have arrived: %v", arrived, err)
	}
	fmt.Printf("| flushes a job for forwarding and removal, with those of the log | %.4f |\n", forwarding/outboxJobs)
	fmt.Printf("| jobs a second: an outbox of 10,000 drains, with the election | %.0f |\n", outboxJobs/took.Seconds())
	dropAll()

	began := time.Now()
	s.fill(outboxJobs)
	fmt.Printf("| jobs a second: 16 clients put 10,000 directly | %.0f |\n", outboxJobs/time.Since(began).Seconds())
}

func awaitEmptyOutbox(t testing.TB, a *agents.Agent) {
	lab.Eventually(t, "the outbox is empty", 5*time.Minute, func() error {
		st, err := a.AskStatus()
		if left := st.Outbox.Queues; len(left) > 0 {
			return fmt.Errorf("it has %+v", left)
		}
		return err
	})
}

func BenchmarkJobForTomorrow(b *testing.B) {
	s := startEdgeraft(b)
	e := s.system.(edgeraft)
	defer s.startWorkers(manyWorkers)()
	s.warmUp()
	_, err := e.Agents[0].PutJob(b.Context(), queueName, nil, client.JobOptions{After: 24 * time.Hour, Within: time.Hour})
	must(b, err)
	time.Sleep(time.Minute) // a new cluster saves its members' addresses once
	count := s.startCount()
	time.Sleep(time.Minute)
	fmt.Printf("| flushes in an idle minute, with 6 workers and a job for tomorrow | %d |\n", count())
}
