package queue

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	// commandStream keeps its messages, as the log keeps commands.
	commandStream = "commands"
	// NATS flushes for each message, so it gets fewer readings than edgeraft in about the same time.
	natsSingles = 50
	natsBatched = 2 * workerBatch
	natsBacklog = 20 * workerBatch
)

// slowNATS is a cluster of NATS on the same cards as the agents have.
type slowNATS struct {
	natsCluster
	t        testing.TB
	cards    slowCards
	commands *readings
	jobs     *readings
}

func startNATSOnSlowCards(t testing.TB) *slowNATS {
	n := &slowNATS{t: t, commands: &readings{t: t}, jobs: &readings{t: t}}
	n.natsCluster = newNATSCluster(t, "trixie", "sync_interval: always", func() string { return n.cards.add(t) })
	lab.Eventually(t, "the stream of commands exists", time.Minute, func() error {
		if _, err := n.jetStream[0].AddStream(&nats.StreamConfig{Name: commandStream, Replicas: devices, Storage: nats.FileStorage}); err != nil {
			return err
		}
		_, err := n.jetStream[0].AddConsumer(commandStream, &nats.ConsumerConfig{Durable: consumer, AckPolicy: nats.AckAllPolicy})
		return err
	})
	n.cards.slowDown()
	return n
}

func (n *slowNATS) singleSpeeds() (s speeds) {
	publish := func(stream string, r *readings, into *rate) {
		js := n.follower(stream)
		into.add(natsSingles, func() {
			repeat(natsSingles, func() {
				_, err := js.Publish(stream, r.next(), nats.AckWait(patience))
				must(n.t, err)
			})
		})
	}
	publish(commandStream, n.commands, &s.commands)
	publish(queueName, n.jobs, &s.puts)
	s.worker = n.workOff(1)
	return s
}

func (n *slowNATS) batchSpeeds() (s speeds) {
	s.commands = n.publishAsync(commandStream, n.commands, natsBatched)
	s.puts = n.publishAsync(queueName, n.jobs, natsBatched)
	s.worker = n.workOff(workerBatch)
	return s
}

// readerSpeed is the best case for NATS. A work queue needs an acknowledgement and a removal for each message, but a
// plain stream only moves the position of its reader.
func (n *slowNATS) readerSpeed() (r rate) {
	n.cards.quickly(func() { n.publishAsync(commandStream, n.commands, natsBacklog) })
	js := n.follower(commandStream)
	sent, _ := n.commands.counts()
	r.add(sent, func() { n.fetchAll(js, commandStream, n.commands, workerBatch, false) })
	return r
}

// publishAsync sends all readings without a pause, and then waits for their acknowledgements.
func (n *slowNATS) publishAsync(stream string, r *readings, count int) (took rate) {
	js := n.follower(stream)
	took.add(count, func() {
		var acks []nats.PubAckFuture
		for range count {
			ack, err := js.PublishAsync(stream, r.next(), nats.StallWait(patience))
			must(n.t, err)
			acks = append(acks, ack)
		}
		for _, ack := range acks {
			select {
			case <-ack.Ok():
			case err := <-ack.Err():
				n.t.Fatal(err)
			case <-time.After(patience):
				n.t.Fatal("NATS does not acknowledge a message")
			}
		}
	})
	return took
}

// workOff empties the queue. As with edgeraft, the time ends when the queue has no job left.
func (n *slowNATS) workOff(batch int) (r rate) {
	js := n.follower(queueName)
	sent, arrived := n.jobs.counts()
	r.add(sent-arrived, func() {
		n.fetchAll(js, queueName, n.jobs, batch, true)
		await(n.t, func() error {
			left, err := n.length(n.t.Context())
			if left > 0 {
				return fmt.Errorf("NATS has %d jobs left", left)
			}
			return err
		})
	})
	return r
}

// fetchAll waits only for the last acknowledgement of each fetch.
func (n *slowNATS) fetchAll(js nats.JetStreamContext, stream string, r *readings, batch int, ackEach bool) {
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	sub, err := js.PullSubscribe("", consumer, nats.Bind(stream, consumer))
	must(n.t, err)
	for sent, arrived := r.counts(); arrived < sent; _, arrived = r.counts() {
		messages, err := sub.Fetch(min(batch, sent-arrived), nats.Context(ctx))
		must(n.t, err)
		for i, message := range messages {
			r.arrive(message.Data)
			if i == len(messages)-1 {
				must(n.t, message.AckSync(nats.Context(ctx)))
			} else if ackEach {
				must(n.t, message.Ack())
			}
		}
	}
	must(n.t, sub.Unsubscribe())
}

// follower waits until all copies of a stream are current, so that no measurement pays for the one before. It returns
// the connection to a server that does not lead the stream.
func (n *slowNATS) follower(stream string) nats.JetStreamContext {
	var leader string
	lab.Eventually(n.t, "the copies of the stream are current", patience, func() error {
		info, err := n.jetStream[0].StreamInfo(stream)
		if err != nil {
			return err
		}
		leader = info.Cluster.Leader
		for _, replica := range info.Cluster.Replicas {
			if !replica.Current || replica.Lag > 0 {
				return fmt.Errorf("%s lags", replica.Name)
			}
		}
		return nil
	})
	if leader == natsName(0) {
		return n.jetStream[1]
	}
	return n.jetStream[0]
}
