package queue

import (
	"context"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

type edgeraft struct{ *agents.Cluster }

// startEdgeraft also keeps a presence key on each device.
func startEdgeraft(t testing.TB) *subject {
	c := agents.New(t, nil, devices)
	c.Found()
	s := &subject{t: t, name: "edgeraft", system: edgeraft{c}}
	for _, a := range c.Agents {
		present := a.Command
		present.Name = "present on " + a.Name
		present.Args = []string{a.Command.Args[0], "present", a.Name, "yes"}
		lab.Start(t, present)
		lab.Eventually(t, present.Name, time.Minute, func() error {
			_, err := a.Get(t.Context(), a.Name, client.GetOptions{})
			return err
		})
		s.counters = append(s.counters, countFlushes(t, a.Process))
	}
	return s
}

func (e edgeraft) put(ctx context.Context, device int, value []byte) error {
	_, err := e.Agents[device].PutJob(ctx, queueName, value, client.JobOptions{})
	return err
}

func (e edgeraft) work(ctx context.Context, device int, do func()) error {
	agent := client.New(e.Agents[device].Socket())
	defer agent.Close()
	return held.Work(ctx, agent, queueName, held.Options{}, func(_ context.Context, job held.Job) error {
		do()
		job.Complete()
		return nil
	})
}

func (e edgeraft) length(ctx context.Context) (jobs int, err error) {
	all, err := e.Agents[0].Queues(ctx)
	for _, q := range all.Queues {
		jobs += q.Waiting + q.Running + q.Paused + q.Failed
	}
	return jobs, err
}

func (e edgeraft) lastIndex(t testing.TB) uint64 {
	st, err := e.Agents[0].AskStatus()
	must(t, err)
	return st.Node.Last
}
