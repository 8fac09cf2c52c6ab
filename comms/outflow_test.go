package comms

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// linkHeaders is the length of the headers of Ethernet, IPv4 and UDP.
const linkHeaders = 14 + 20 + 8

// simPath is a simulated path from an outflow to an inflow, with one slow hop.
type simPath struct {
	rate      float64 // bits a second
	queue     int     // bytes that may wait for the slow hop
	roundTrip time.Duration
	loss      float64       // in each direction
	jitter    time.Duration // reorders packets

	random     *rand.Rand
	now        time.Time
	out        *outflow
	in         inflow
	events     []simEvent // ordered by time
	freeAt     time.Time  // when the slow hop has sent its queue
	arrived    [][]byte
	sentBytes  int
	overflows  int
	worstDelay time.Duration // in the queue
}

type simEvent struct {
	at     time.Time
	packet []byte
}

func (n simPath) seeded(seed uint64) *simPath {
	n.random = rand.New(rand.NewPCG(seed, 1))
	n.now = start
	n.out = newOutflow(-uint32(n.random.IntN(100))) // the counters wrap around soon
	return &n
}

func (n *simPath) add(t *testing.T, in lane, data []byte) <-chan bool {
	t.Helper()
	receipt := make(chan bool, 1)
	split := min(len(data), 11)
	if !n.out.add(in, &transfer{head: data[:split], body: data[split:], size: fragmentData, receipt: receipt}, n.now) {
		t.Fatal("the lane is full")
	}
	return receipt
}

func (n *simPath) carry(packet []byte, leaves time.Time) {
	if n.random.Float64() < n.loss {
		return
	}
	at := leaves.Add(n.roundTrip/2 + time.Duration(n.random.Int64N(int64(n.jitter)+1)))
	i := len(n.events)
	for i > 0 && n.events[i-1].at.After(at) {
		i--
	}
	n.events = slices.Insert(n.events, i, simEvent{at, packet})
}

// step sends what the flow allows, and goes on to the next packet or deadline.
func (n *simPath) step(t *testing.T) {
	t.Helper()
	for burst := n.out.next(nil, n.now); len(burst) > 0; burst = n.out.next(nil, n.now) {
		for _, p := range burst {
			packet := p.appendTo(nil)
			size := len(packet) + seal.Overhead + linkHeaders
			n.sentBytes += size
			delay := max(n.freeAt.Sub(n.now), 0)
			if delay.Seconds()*n.rate/8 > float64(n.queue) {
				n.overflows++
				continue
			}
			n.worstDelay = max(n.worstDelay, delay)
			n.freeAt = n.now.Add(delay + time.Duration(float64(8*size)/n.rate*1e9))
			n.carry(packet, n.freeAt)
		}
	}
	if due := n.out.deadline(n.now); len(n.events) == 0 || (!due.IsZero() && due.Before(n.events[0].at)) {
		if !due.After(n.now) {
			t.Fatalf("the deadline %v is not after %v", due, n.now)
		}
		n.now = due
		n.out.expire(n.now)
		return
	}
	e := n.events[0]
	n.events = n.events[1:]
	n.now = e.at
	if a, ok := parseAck(e.packet); ok && e.packet[0] == kindAck {
		n.out.acknowledge(a, 0, n.now)
		return
	}
	p, data, ok := parsePiece(e.packet)
	if !ok {
		t.Fatalf("a malformed piece: %+v", p)
	}
	due, _ := n.in.add(p, data, anyRoom, n.now)
	n.arrived = append(n.arrived, due...)
	if p.wantsAck {
		n.carry(appendAck(nil, n.in.ack), n.now)
	}
}

func anyRoom(bool) bool { return true }

func (n *simPath) finish(t *testing.T) {
	t.Helper()
	for n.out.busy() {
		n.step(t)
	}
}

// stream sends posts of 128 KiB, 8 at a time. It returns their share of the link, and the sent bytes
// for each byte of theirs.
func (n *simPath) stream(t *testing.T, posts int) (share, cost float64) {
	t.Helper()
	data := make([]byte, 128<<10)
	began := n.now
	before := n.sentBytes
	for added, arrived := 0, 0; arrived < posts; n.arrived = nil {
		for ; added < posts && added < arrived+8; added++ {
			n.add(t, laneLargePosts, data)
		}
		n.step(t)
		arrived += len(n.arrived)
	}
	payload := float64(posts * len(data))
	return 8 * payload / n.rate / n.now.Sub(began).Seconds(), float64(n.sentBytes-before) / payload
}

func TestFlowFillsALinkWithFewRepeats(t *testing.T) {
	testenv.Slow(t)
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		path  simPath
		posts int
		// share is the least share of the link that the posts must get, and cost is the most bytes that may be sent for
		// each byte of the posts.
		share, cost float64
	}{
		"100 Mbit/s":           {path: simPath{rate: 100e6, queue: 1 << 20, roundTrip: ms / 4}, posts: 100, share: 0.92, cost: 1.08},
		"20 ms, 1 % loss":      {path: simPath{rate: 100e6, queue: 1 << 20, roundTrip: 20 * ms, loss: 0.01}, posts: 200, share: 0.75, cost: 1.10},
		"20 ms, a short queue": {path: simPath{rate: 100e6, queue: 64_000, roundTrip: 20 * ms, loss: 0.01}, posts: 200, share: 0.6, cost: 1.15},
		"2 Mbit/s, a minute":   {path: simPath{rate: 2e6, queue: 50_000, roundTrip: ms / 4}, posts: 100, share: 0.92, cost: 1.09},
		"a queue of 2 ms":      {path: simPath{rate: 100e6, queue: 25_000, roundTrip: ms / 4}, posts: 100, share: 0.8, cost: 1.2},
		"a radio, 10 % loss":   {path: simPath{rate: 10e6, queue: 1 << 20, roundTrip: 4 * ms, loss: 0.1}, posts: 20, share: 0.4, cost: 1.25},
		"100 kbit/s, far off":  {path: simPath{rate: 100e3, queue: 50_000, roundTrip: 300 * ms}, posts: 4, share: 0.85, cost: 1.15},
	} {
		for seed := range uint64(3) {
			n := c.path.seeded(seed)
			share, cost := n.stream(t, c.posts)
			t.Logf("%s: %.3f of the link, %.3f times the bytes, queue up to %v", name, share, cost, n.worstDelay)
			if share < c.share || cost > c.cost {
				t.Errorf("%s, seed %d: %.3f of the link, %.3f times the bytes", name, seed, share, cost)
			}
			if float64(8*c.path.queue)/c.path.rate > 0.05 && n.overflows > 0 {
				t.Errorf("%s, seed %d: the queue overflowed %d times", name, seed, n.overflows)
			}
		}
	}
}

func TestFlowFollowsALinkThatChanges(t *testing.T) {
	n := simPath{rate: 20e6, queue: 1 << 20, roundTrip: time.Millisecond}.seeded(1)
	n.stream(t, 10)
	n.rate = 2e6
	n.stream(t, 10)
	n.worstDelay = 0
	if n.stream(t, 200); n.worstDelay > 100*time.Millisecond {
		t.Errorf("on the slower link, pieces wait for %v", n.worstDelay)
	}
	n.rate = 20e6
	n.roundTrip = 80 * time.Millisecond
	n.stream(t, 20)
	if share, _ := n.stream(t, 100); share < 0.8 {
		t.Errorf("%.2f of the longer link", share)
	}
}

func TestLanesDeliverEachMessageOnceAndInOrder(t *testing.T) {
	for seed := range uint64(40) {
		n := simPath{rate: 50e6, queue: 40_000, roundTrip: 2 * time.Millisecond, loss: float64(seed%4) * 0.07}.seeded(seed)
		n.jitter = time.Duration(seed%3) * time.Millisecond
		var want, got [laneCount][][]byte
		var receipts []<-chan bool
		for range 150 {
			data := make([]byte, 1+n.random.IntN(1<<n.random.IntN(17)))
			rand.NewChaCha8([32]byte{byte(len(receipts))}).Read(data)
			in := lane(n.random.IntN(int(laneUnordered)))
			data[0] = byte(in)
			want[in] = append(want[in], data)
			receipts = append(receipts, n.add(t, in, data))
			for i := n.random.IntN(8); i > 0 && n.out.busy(); i-- {
				n.step(t)
			}
		}
		n.finish(t)
		for _, data := range n.arrived {
			got[data[0]] = append(got[data[0]], data)
		}
		for in := range want {
			if !slices.EqualFunc(got[in], want[in], bytes.Equal) {
				t.Fatalf("seed %d, lane %d: %d messages arrived for %d, or other ones", seed, in, len(got[in]), len(want[in]))
			}
		}
		if slices.ContainsFunc(receipts, func(r <-chan bool) bool { return !<-r }) || n.in.bytes != 0 || len(n.out.flight) != 0 {
			t.Errorf("seed %d: a receipt is false, or %d bytes and %d packets are left", seed, n.in.bytes, len(n.out.flight))
		}
	}
}

func TestRaftAndSmallPostsOvertakeLargePosts(t *testing.T) {
	n := simPath{rate: 2e6, queue: 50_000, roundTrip: time.Millisecond}.seeded(1)
	n.add(t, laneLargePosts, make([]byte, 128<<10))
	n.step(t)
	n.add(t, laneSmallPosts, make([]byte, 5000))
	n.add(t, laneRaft, make([]byte, 16<<10))
	n.finish(t)
	if len(n.arrived[0]) != 16<<10 || len(n.arrived[1]) != 5000 {
		t.Errorf("first came %d bytes, then %d", len(n.arrived[0]), len(n.arrived[1]))
	}
}

func TestFlowGivesUpOnASilentDeviceAndGoesOn(t *testing.T) {
	n := simPath{rate: 10e6, queue: 50_000, roundTrip: time.Millisecond}.seeded(1)
	receipt := n.add(t, laneRaft, make([]byte, 100_000))
	for range 20 {
		n.step(t)
	}
	n.loss = 1
	before := n.sentBytes
	n.finish(t)
	if <-receipt || n.in.bytes == 0 || n.sentBytes-before > 60_000 {
		t.Errorf("the receiver has %d bytes, and %d were sent into the silence", n.in.bytes, n.sentBytes-before)
	}
	n.loss = 0
	receipt = n.add(t, laneRaft, []byte("next"))
	n.finish(t)
	if !<-receipt || len(n.arrived) != 1 || n.in.bytes != 0 {
		t.Errorf("%d messages arrived, and %d bytes are left", len(n.arrived), n.in.bytes)
	}
}

func TestReceiverFollowsANewFlow(t *testing.T) {
	n := simPath{rate: 10e6, queue: 50_000, roundTrip: time.Millisecond}.seeded(1)
	for i, first := range []uint32{1 << 20, 5, 1 << 31} {
		n.out = newOutflow(first)
		n.add(t, laneRaft, make([]byte, 3000))
		if n.finish(t); len(n.arrived) != i+1 {
			t.Fatalf("nothing arrived from the flow that starts at %d", first)
		}
	}
}

func TestLanesHaveLimits(t *testing.T) {
	n := simPath{}.seeded(1)
	for range maxLaneMessages {
		n.add(t, laneRaft, []byte{1})
	}
	n.add(t, laneSmallPosts, make([]byte, maxLaneBytes[laneSmallPosts]))
	for _, in := range []lane{laneRaft, laneSmallPosts} {
		if n.out.add(in, &transfer{body: []byte{1}, size: fragmentData}, start) {
			t.Errorf("lane %d takes more", in)
		}
	}
}

func TestInflowAcknowledgesOnlyWhatItStores(t *testing.T) {
	var f inflow
	p := piece{number: 7, message: 3, size: minFragment, total: 2 * minFragment}
	data := make([]byte, minFragment)
	if _, reason := f.add(p, data, func(bool) bool { return false }, start); reason != dropAssemblyFull || f.ack.has(7) {
		t.Errorf("without room: %q", reason)
	}
	f.add(p, data, anyRoom, start)
	other := piece{number: 8, message: 3, index: 2, size: minFragment, total: 3 * minFragment}
	if _, reason := f.add(other, data, anyRoom, start); reason != dropMalformed || !f.ack.has(7) || f.ack.has(8) {
		t.Errorf("with another length: %q", reason)
	}
	if f.expire(start.Add(assemblyTimeout-1)) || !f.expire(start.Add(assemblyTimeout)) || f.bytes != 0 {
		t.Errorf("%d bytes after the timeout", f.bytes)
	}
}
