package queue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	consumer   = "workers"
	natsConfig = `server_name: %s
listen: "127.0.0.1:%d"
jetstream {
	store_dir: %q
	%s
}
cluster {
	name: bench
	listen: "127.0.0.1:%d"
	routes: ["nats://127.0.0.1:%d", "nats://127.0.0.1:%d"]
}
`
)

// jetStream has a connection to each server.
type jetStream []nats.JetStreamContext

// natsCluster is a set of servers with one queue.
type natsCluster struct {
	jetStream
	name    string
	servers []*lab.Process
}

func startNATS(t testing.TB, suite, setting string) *subject {
	c := newNATSCluster(t, suite, setting, t.TempDir)
	s := &subject{t: t, name: c.name, system: c.jetStream}
	for _, server := range c.servers {
		s.counters = append(s.counters, countFlushes(t, server))
	}
	return s
}

// newNATSCluster runs the server of a Debian release. setting is a line for its jetstream block, and newStore returns
// the folder for the data of one server.
func newNATSCluster(t testing.TB, suite, setting string, newStore func() string) (c natsCluster) {
	program := filepath.Join(lab.DebianRoot(t, suite, "extract", "nats-server"), "usr/sbin/nats-server")
	ports := agents.Ports(t, 2*devices)
	routes := ports[devices:]
	for i := range devices {
		config := filepath.Join(t.TempDir(), "nats.conf")
		text := fmt.Appendf(nil, natsConfig, natsName(i), ports[i], newStore(), setting, routes[i], routes[(i+1)%devices], routes[(i+2)%devices])
		must(t, os.WriteFile(config, text, 0o600))
		server := lab.Start(t, lab.Command{Name: "nats-server", Args: []string{program, "--config", config}})
		var conn *nats.Conn
		lab.Eventually(t, "nats-server answers", time.Minute, func() (err error) {
			conn, err = nats.Connect(fmt.Sprintf("nats://127.0.0.1:%d", ports[i]))
			return err
		})
		t.Cleanup(conn.Close)
		stream, err := conn.JetStream()
		must(t, err)
		c.jetStream = append(c.jetStream, stream)
		c.name = fmt.Sprintf("NATS %s %s", conn.ConnectedServerVersion(), setting)
		c.servers = append(c.servers, server)
	}
	lab.Eventually(t, "the stream exists", time.Minute, c.create)
	return c
}

func natsName(device int) string { return fmt.Sprint("device-", device+1) }

func (js jetStream) create() error {
	_, err := js[0].AddStream(&nats.StreamConfig{Name: queueName, Replicas: devices, Storage: nats.FileStorage, Retention: nats.WorkQueuePolicy})
	if err != nil {
		return err
	}
	_, err = js[0].AddConsumer(queueName, &nats.ConsumerConfig{Durable: consumer, AckPolicy: nats.AckExplicitPolicy})
	return err
}

func (js jetStream) put(ctx context.Context, device int, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err := js[device].Publish(queueName, value, nats.Context(ctx))
	return err
}

func (js jetStream) work(ctx context.Context, device int, do func()) error {
	sub, err := js[device].PullSubscribe("", consumer, nats.Bind(queueName, consumer))
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		wait, cancel := context.WithTimeout(ctx, time.Minute) // as long as held.Work waits
		jobs, err := sub.Fetch(1, nats.Context(wait))
		timedOut := wait.Err() != nil || errors.Is(err, nats.ErrTimeout) || errors.Is(err, context.DeadlineExceeded)
		cancel()
		if err != nil && !timedOut {
			return err
		}
		for _, job := range jobs {
			do()
			if err := job.AckSync(); err != nil {
				return err
			}
		}
	}
	return sub.Unsubscribe()
}

func (js jetStream) length(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	info, err := js[0].StreamInfo(queueName, nats.Context(ctx))
	if err != nil {
		return 0, err
	}
	return int(info.State.Msgs), nil
}
