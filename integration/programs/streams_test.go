package programs

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	tallyKey    = "tally/value"
	tallyObject = "tally"
	tallyKeys   = 1100 // more than one page of a list
)

var errSeenEnough = errors.New("the test has seen enough")

// tally is a counter that one client raises by a put, a proposal and a command of an object.
type tally struct {
	value  atomic.Int64  // the last one that was acknowledged for the key
	index  atomic.Uint64 // of the last acknowledged change
	number atomic.Uint64 // of the last acknowledged command of the object
}

// startTally raises a counter on a device until the test ends.
func startTally(t *testing.T, a *harness.Agent) *tally {
	t.Helper()
	ctx := t.Context()
	for first := 0; first < tallyKeys; first += 100 {
		var txn api.Txn
		for i := range 100 {
			txn.Then = append(txn.Then, api.Operation{Op: "put", Key: fmt.Sprintf("tally/%04d", first+i), Bytes: api.BytesOf([]byte("0"))})
		}
		lab.Eventually(t, "the keys are stored", time.Minute*harness.Slowness, func() error {
			_, err := a.Client.Txn(ctx, txn)
			return err
		})
	}
	lab.Eventually(t, "the object exists", time.Minute*harness.Slowness, func() error {
		_, err := a.Client.OpenObject(ctx, tallyObject, "tally", 1)
		return err
	})
	n := new(tally)
	var writer sync.WaitGroup
	t.Cleanup(writer.Wait)
	writer.Go(func() {
		// A change that fails is not acknowledged, so no reader has to see it.
		for value := int64(1); ctx.Err() == nil; value++ {
			text := strconv.AppendInt(nil, value, 10)
			if index, err := a.Client.Put(ctx, tallyKey, text, client.PutOptions{}); err == nil {
				n.value.Store(value)
				n.index.Store(index)
			}
			if proposed, err := a.Client.Propose(ctx, text); err == nil {
				n.index.Store(proposed.Index)
			}
			if appended, err := a.Client.Append(ctx, tallyObject, 1, text); err == nil {
				n.number.Store(appended.Number)
				n.index.Store(appended.Index)
			}
		}
	})
	return n
}

func (n *tally) awaitMore(t *testing.T) {
	t.Helper()
	goal := n.value.Load() + 10
	lab.Eventually(t, "the counter rises", time.Minute*harness.Slowness, func() error {
		if value := n.value.Load(); value < goal {
			return fmt.Errorf("it is at %d of %d", value, goal)
		}
		return nil
	})
}

// errOutdated marks an answer that misses a change which was acknowledged before the call.
var errOutdated = errors.New("older than the call")

func atLeast(value api.Bytes, want int64) error {
	data, err := value.Data()
	if err != nil {
		return err
	}
	if got, _ := strconv.ParseInt(string(data), 10, 64); got < want {
		return fmt.Errorf("%w: the counter is %q, and %d was acknowledged", errOutdated, data, want)
	}
	return errSeenEnough
}

func (n *tally) watchNew(ctx context.Context, c *client.Client) error {
	acked := n.index.Load()
	return c.Watch(ctx, client.WatchOptions{}, func(e api.Event) error {
		if e.Index <= acked {
			return fmt.Errorf("%w: a %s of index %d is new, and %d was acknowledged", errOutdated, e.Kind, e.Index, acked)
		}
		return errSeenEnough
	})
}

func (n *tally) watchCurrent(ctx context.Context, c *client.Client) error {
	acked := n.value.Load()
	var present api.Bytes
	return c.Watch(ctx, client.WatchOptions{Prefix: tallyKey, Current: true}, func(e api.Event) error {
		if e.Kind == api.KindCurrent {
			return atLeast(present, acked)
		}
		present = e.Bytes
		return nil
	})
}

func (n *tally) list(ctx context.Context, c *client.Client) error {
	acked := n.value.Load()
	all, err := c.ListAll(ctx, "tally/", client.ListOptions{})
	if err != nil {
		return err
	}
	if len(all.Items) != tallyKeys+1 {
		return fmt.Errorf("%w: %d keys, want %d", errOutdated, len(all.Items), tallyKeys+1)
	}
	return atLeast(all.Items[tallyKeys].Bytes, acked)
}

func (n *tally) watchObject(ctx context.Context, c *client.Client) error {
	acked := n.number.Load()
	var applied uint64
	err := c.FollowObject(ctx, tallyObject, client.FollowObjectOptions{}, func(e api.ObjectEvent) error {
		switch {
		case e.Kind == api.KindNoLeader:
		case e.Kind != api.KindCurrent:
			applied = e.Number
		case applied < acked:
			return fmt.Errorf("%w: current after command %d, and %d was acknowledged", errOutdated, applied, acked)
		default:
			return errSeenEnough
		}
		return nil
	})
	if client.Code(err) == api.CodeNotFound {
		return fmt.Errorf("%w: %w", errOutdated, err)
	}
	return err
}

// startReaders begins each kind of read on a device, and repeats it until it gets an answer. The
// returned function waits for all answers.
func (n *tally) startReaders(t *testing.T, a *harness.Agent) (wait func()) {
	var readers sync.WaitGroup
	t.Cleanup(readers.Wait)
	for name, read := range map[string]func(context.Context, *client.Client) error{
		"a watch for new events": n.watchNew, "a watch with the present keys": n.watchCurrent,
		"a long list": n.list, "the stream of an object": n.watchObject,
	} {
		readers.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute*harness.Slowness)
			defer cancel()
			// Much faster than lab.Eventually, to meet the first moment of the socket.
			retry := time.NewTicker(time.Millisecond)
			defer retry.Stop()
			for range retry.C {
				switch err := read(ctx, a.Client); {
				case errors.Is(err, errSeenEnough):
					return
				case errors.Is(err, errOutdated) || ctx.Err() != nil:
					t.Errorf("%s on %s: %v", name, a.Name(), err)
					return
				}
			}
		})
	}
	return readers.Wait
}

// streamCluster returns three devices, a counter that rises on their leader, and a follower.
func streamCluster(t *testing.T) (*harness.Cluster, *tally, *harness.Agent) {
	t.Helper()
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
	c.Form()
	leader := c.AwaitLeader(c.Agents)
	n := startTally(t, leader)
	n.awaitMore(t)
	return c, n, c.Others(leader)[0]
}

// Watches, lists and objects are linearizable from the first moment after the start of an agent.
func TestStreamsAfterAStart(t *testing.T) {
	t.Parallel()
	c, n, follower := streamCluster(t)
	for round := range 6 {
		follower.Proc.Kill()
		n.awaitMore(t)
		if round%2 == 1 { // the agent cannot catch up before the readers arrive
			c.Net.Isolate(follower.Number)
		}
		wait := n.startReaders(t, follower)
		follower.Start()
		c.Net.Heal()
		wait()
	}
}

// A watch with progress tells that its device has lost the leader, and when it is current again.
func TestWatchOnAnIsolatedDevice(t *testing.T) {
	t.Parallel()
	c, n, follower := streamCluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute*harness.Slowness)
	defer cancel()
	var isolated, healed bool
	var acked, seen uint64
	err := follower.Client.Watch(ctx, client.WatchOptions{Progress: true}, func(e api.Event) error {
		switch {
		case e.Kind == api.KindCurrent && !isolated:
			c.Net.Isolate(follower.Number)
			isolated = true
		case e.Kind == api.KindNoLeader && isolated && !healed:
			n.awaitMore(t)
			acked = n.index.Load()
			c.Net.Heal()
			healed = true
		case e.Kind == api.KindCurrent && healed:
			seen = e.Index
			return errSeenEnough
		}
		return nil
	})
	if !errors.Is(err, errSeenEnough) {
		t.Fatalf("the watch ended (isolated: %t, told of it: %t): %v", isolated, healed, err)
	}
	if seen < acked {
		t.Errorf("current at index %d, and %d was acknowledged before the network healed", seen, acked)
	}
}

func TestTheLimitOfStreamsIsAFinding(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	a.Start()
	a.Must("init")
	for range 1024 {
		conn, err := net.Dial("unix", filepath.Join(a.Dir, "s"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := fmt.Fprint(conn, "GET /v1/watch HTTP/1.1\r\nHost: edgeraft\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
	}
	a.AwaitFinding("streams_full", "1024 streams")
}
