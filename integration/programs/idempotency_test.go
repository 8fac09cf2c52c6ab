package programs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A change with an idempotency key takes effect once, regardless of crashes, lost answers and early
// retries.
func TestIdempotencyKeys(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	c.Form()
	key := mustKey(t, c.Agents[0])
	first := keyedPut(c, c.Agents[0], key, "paid", "5")
	c.Agents[1].Must("put", "paid", "taken back")

	keyed := startKeyedLoad(t, c.Agents)
	c.Load = keyed.Load
	c.AwaitProgress(c.Agents)
	leader := c.AwaitLeader(c.Agents)
	leader.Proc.Kill()
	for _, a := range c.Others(leader) {
		if again := keyedPut(c, a, key, "paid", "5"); again != first {
			t.Errorf("put at index %d, and after kill -9 of the leader on %s at %d", first, a.Name(), again)
		}
	}
	leader.Start()
	c.AwaitProgress(c.Agents)
	c.Check("after kill -9 of the leader")

	for _, a := range c.Agents {
		a.Proc.Kill()
	}
	for _, a := range c.Agents {
		a.Start()
	}
	for _, a := range c.Agents {
		if again := keyedPut(c, a, key, "paid", "5"); again != first {
			t.Errorf("put at index %d, and after kill -9 of all on %s at %d", first, a.Name(), again)
		}
	}
	c.AwaitProgress(c.Agents)
	c.Load.End()
	c.Check("at the end")
	t.Logf("%d tries were given up before their answer", keyed.lost.Load())

	if got := c.Agents[0].Must("get", "paid"); got != "taken back" {
		t.Errorf("a repetition took effect: paid is %q", got)
	}
	out, err := c.Agents[1].CLI("", "put", "paid", "6", "--idempotency-key", key.Text)
	if err == nil || !strings.Contains(err.Error(), "(key_reused)") {
		t.Errorf("another change with the same key: %q, %v", out, err)
	}
	one, two := c.Agents[1].Must("propose", "by hand", "--idempotency-key", "k"), c.Agents[2].Must("propose", "by hand", "--idempotency-key", "k")
	if one != two {
		t.Errorf("one key by the command line on two devices: index %s and %s", one, two)
	}
}

// keyedPut repeats a put with a key until it is answered, and returns the index.
func keyedPut(c *harness.Cluster, a *harness.Agent, key client.Key, name, value string) (index uint64) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), 60*time.Second*harness.Slowness)
	defer cancel()
	err := a.Client.Retry(ctx, key, func(ctx context.Context, keyed *client.Client) (err error) {
		index, err = keyed.Put(ctx, name, []byte(value), client.PutOptions{})
		return err
	})
	if err != nil {
		c.T.Fatalf("put with a key on %s: %v", a.Name(), err)
	}
	return index
}

// answerTimeout is how long a proposer of the keyed load waits for an answer before it tries the next
// device. The first wait is so short that many answers are lost.
func answerTimeout(try int) time.Duration {
	if try == 0 {
		return 2 * time.Millisecond * harness.Slowness
	}
	return 40 * time.Millisecond * harness.Slowness
}

// keyedLoad is a load whose proposers repeat a slow proposal on the next device with the same key.
type keyedLoad struct {
	*harness.Load
	lost atomic.Int64 // the number of tries without an answer
}

func startKeyedLoad(t testing.TB, agents []*harness.Agent) *keyedLoad {
	l := &keyedLoad{}
	l.Load = harness.StartProposers(t, len(agents), func(ctx context.Context, load *harness.Load, i int) {
		tick := time.NewTicker(harness.ProposeEvery)
		defer tick.Stop()
		for seq := 1; ctx.Err() == nil; seq++ {
			p, on := l.propose(ctx, tick, agents[i:], agents[:i], fmt.Sprintf("keyed load %d %d", i, seq))
			load.Record(on, p)
		}
	})
	return l
}

// propose proposes a command on one device after the other, until a device acknowledges it or the
// load ends. It returns that device.
func (l *keyedLoad) propose(ctx context.Context, tick *time.Ticker, first, then []*harness.Agent, command string) (p harness.Proposal, on int) {
	agents := slices.Concat(first, then)
	p = harness.Proposal{Command: command, Asked: time.Now(), Outcome: harness.Refused}
	key := client.Key{Text: command}
	for try := 0; ; try++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return p, 0
		}
		a := agents[try%len(agents)]
		if key.Since == 0 {
			fresh, err := a.Client.NewKey(ctx)
			if err != nil {
				continue
			}
			key.Since = fresh.Since
		}
		once, cancel := context.WithTimeout(ctx, answerTimeout(try))
		applied, err := a.Client.WithKey(key).Propose(once, []byte(command))
		cancel()
		if err == nil {
			p.Got, p.Outcome, p.Index = time.Now(), harness.Acknowledged, applied.Index
			return p, a.Number
		}
		if p.Err = err; harness.OutcomeOf(err) == harness.Unknown {
			p.Outcome = harness.Unknown
			l.lost.Add(1)
		}
	}
}
