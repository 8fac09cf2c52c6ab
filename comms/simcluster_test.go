package comms

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/simlan"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
	"github.com/edgeraft/edgeraft/raft/server"
)

// simCluster is three real servers with the default timing, each with a real Comms, on a simulated network.
type simCluster struct {
	*simlan.LAN
	t       *testing.T
	members []*simMember // the first one founds the cluster, and leads
}

type simMember struct {
	*server.Server
	comms *Comms
	stop  func() // a power cut
	app   *watchedApp
}

// watchedApp lets a test wait for an index, as a watch does.
type watchedApp struct {
	changed *sync.Cond
	applied raft.Index
}

func (a *watchedApp) Snapshot() []byte     { return []byte{0} }
func (a *watchedApp) Restore([]byte) error { return nil }
func (a *watchedApp) Due() raft.Time       { return 0 }

func (a *watchedApp) Apply(e raft.Entry) []byte {
	a.changed.L.Lock()
	defer a.changed.L.Unlock()
	a.applied = e.Index
	a.changed.Broadcast()
	return nil
}

func (a *watchedApp) await(index raft.Index) {
	a.changed.L.Lock()
	defer a.changed.L.Unlock()
	for a.applied < index {
		a.changed.Wait()
	}
}

type slowLog struct {
	memory.Log
	flush time.Duration
}

func (l *slowLog) Save(s raft.Save) error {
	time.Sleep(l.flush)
	return l.Log.Save(s)
}

// simComms connects device i of testIDs.
func simComms(t *testing.T, lan *simlan.LAN, i int) *Comms {
	t.Helper()
	c, err := New(Config{
		Key: privateKey(testIDs[i]), Boot: 1, Cluster: "test", Invitation: testKey.Text(),
		AnswerTimeout: testWait, Links: []Link{lan.Plug(i, testIDs[i])},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	for k, id := range testIDs {
		c.AddAddresses(id, []netip.AddrPort{simlan.Addr(k)})
	}
	return c
}

// newSimCluster returns a cluster that has done some writes.
func newSimCluster(t *testing.T, lan *simlan.LAN, flush time.Duration) *simCluster {
	t.Helper()
	c := &simCluster{LAN: lan, t: t}
	for i := range testIDs {
		c.start(i, flush)
	}
	c.must(c.members[0].Found(t.Context(), raft.ClusterIDFrom([16]byte{1})))
	for c.status(0).Config.Voters() < len(testIDs) {
		time.Sleep(time.Second)
	}
	for i := range 30 {
		c.write(i%len(testIDs), 64)
	}
	return c
}

func (c *simCluster) start(i int, flush time.Duration) {
	m := &simMember{comms: simComms(c.t, c.LAN, i), app: &watchedApp{changed: sync.NewCond(new(sync.Mutex))}}
	parts := server.Parts{Comms: m.comms, Log: &slowLog{flush: flush}, App: m.app}
	core := raft.Config{ID: testIDs[i], Boot: 1, Random: func(n int) int { return n * i / len(testIDs) }}
	var err error
	m.Server, err = server.New(server.Config{Core: core}, parts, raft.Stored{})
	c.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- m.Run(ctx) }()
	m.stop = sync.OnceFunc(func() {
		c.must(m.comms.Close())
		cancel()
		c.must(<-ended)
		time.Sleep(flush) // the last save ends
	})
	c.t.Cleanup(m.stop)
	c.members = append(c.members, m)
}

func (c *simCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *simCluster) status(i int) server.Status {
	st, err := c.members[i].Status(c.t.Context())
	c.must(err)
	return st
}

func (c *simCluster) cutPower(i int) {
	c.members[i].stop()
	c.members = slices.Delete(c.members, i, i+1)
}

// write returns when all running members have applied a command.
func (c *simCluster) write(at, size int) {
	applied, err := c.members[at].Propose(c.t.Context(), make([]byte, size))
	c.must(err)
	for _, m := range c.members {
		m.app.await(applied.Index)
	}
}

// rest lets the cluster be idle for a while, and returns shortly after a heartbeat. It postpones the probes
// of links, so only a call sends packets before the next heartbeat.
func (c *simCluster) rest() {
	c.Begin(nil)
	time.Sleep(2 * flowTimeout)
	for _, m := range c.members {
		m.comms.mu.Lock()
		for _, p := range m.comms.peers {
			p.links[0].nextProbe = time.Now().Add(time.Hour)
		}
		m.comms.mu.Unlock()
	}
	for ago := heartbeat; ago > 5*time.Millisecond; ago, _ = c.members[1].LeaderContact() {
		time.Sleep(5 * time.Millisecond)
		synctest.Wait()
	}
	time.Sleep(c.Delay + time.Millisecond)
	synctest.Wait()
}

// measure makes a call in an idle cluster, and loses the packet with this number. It also counts the packets
// that follow the end of the call.
func (c *simCluster) measure(lost int, call func(*simCluster)) (took time.Duration, packets int) {
	c.rest()
	c.Begin(func(number int) bool { return number == lost })
	began := time.Now()
	call(c)
	took = time.Since(began)
	time.Sleep(150 * time.Millisecond)
	return took, c.Count()
}
