package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/comms"
	"github.com/edgeraft/edgeraft/internal/absence"
	"github.com/edgeraft/edgeraft/internal/sys/knock"
	"github.com/edgeraft/edgeraft/raft"
)

// maxLeaseFsync is the mean time of a save beyond which the writes of a failover take longer than a short lease.
const maxLeaseFsync = 200 * time.Millisecond

// absenceTask finds out whether the owner of a short lease is off. It sleeps while no other device has one.
type absenceTask struct {
	agent *agent
	// leader is the last one that this device knew. Only run uses it.
	leader raft.NodeID

	mu       sync.Mutex
	detector absence.Detector
	absent   []raft.NodeID
	doubts   map[raft.NodeID]absence.Doubt
}

// doubtTexts are in the words of api.Service.NoLease.
var doubtTexts = [...]string{
	absence.Wary:   "within the last day it seemed to be off, and was back within seconds; check its cable",
	absence.Walled: "a firewall drops calls to its TCP port with the number of its UDP port; allow or reject them",
}

// addDoubts tells the cluster which short leases of other devices this one would not end early.
func (t *absenceTask) addDoubts(reports map[string]api.ProgramReport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.agent.locks.State().Locks() {
		if report, doubt := reports[l.Name], doubtTexts[t.doubts[l.Owner]]; l.Lease != 0 && report.NoLease != doubt {
			report.NoLease = doubt
			reports[l.Name] = report
		}
	}
}

// gone implements lock.Lessor.Gone.
func (t *absenceTask) gone(id raft.NodeID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.absent, id)
}

func (t *absenceTask) run(ctx context.Context) error {
	var knocks sync.WaitGroup
	defer knocks.Wait()
	select {
	case <-t.agent.device.running:
	case <-ctx.Done():
		return nil
	}
	for again := false; ctx.Err() == nil; {
		changed := t.agent.locks.State().Changed()
		var next <-chan time.Time
		if owners := t.owners(); again || len(owners) > 0 {
			f := t.look(ctx, owners, &knocks)
			again = len(f.Knock) > 0 || len(owners) > 0 // the detector has to see the end of a lease too
			next = time.After(f.Next)
		}
		select {
		case <-changed:
		case <-next:
		case <-ctx.Done():
		}
	}
	return nil
}

// owners returns the other devices that have a short lease.
func (t *absenceTask) owners() (ids []raft.NodeID) {
	for _, l := range t.agent.locks.State().Locks() {
		if l.Lease != 0 && l.Owner != "" && l.Owner != t.agent.locks.Self() {
			ids = append(ids, l.Owner)
		}
	}
	return ids
}

func (t *absenceTask) look(ctx context.Context, owners []raft.NodeID, knocks *sync.WaitGroup) absence.Findings {
	d := t.agent.device.device.Load()
	cluster, doors := t.describe(ctx, d, owners)
	t.mu.Lock()
	f := t.detector.Look(time.Now(), cluster)
	t.absent = f.Gone
	news := !maps.Equal(t.doubts, f.Doubts)
	t.doubts = f.Doubts
	t.mu.Unlock()
	if news {
		t.agent.health.changed.Wake()
	}
	for _, id := range f.Hiccups {
		d.log.Warn("a device seemed to be off, and is back; for a day its failover takes the whole TTL", "device", id)
	}
	for _, id := range f.Knock {
		knocks.Go(func() {
			if door := doors[id]; door.IsValid() && knock.Answers(ctx, door, absence.KnockTime) {
				t.mu.Lock()
				defer t.mu.Unlock()
				t.detector.Answered(id, time.Now())
			}
		})
	}
	return f
}

// describe also returns the door of each member: the TCP port with the number of its UDP port. The call for the
// status makes a leader ask its Lessor.
func (t *absenceTask) describe(ctx context.Context, d *device, owners []raft.NodeID) (c absence.Cluster, doors map[raft.NodeID]netip.AddrPort) {
	st, err := d.server.Status(ctx)
	if err != nil || st.Config == nil {
		return c, nil
	}
	t.leader = cmp.Or(st.Leader, t.leader)
	c.Witnesses = st.Config.Quorum()
	if st.Config.IsVoter(d.self) {
		c.Witnesses--
	}
	doors = map[raft.NodeID]netip.AddrPort{}
	for _, p := range d.comms.Peers() {
		if _, member := st.Config.Member(p.ID); member {
			talks := t.leader == d.self || t.leader == p.ID // followers do not talk to each other
			c.Peers = append(c.Peers, absence.Peer{
				ID: p.ID, Heard: heardAt(p), Voter: st.Config.IsVoter(p.ID), Leased: slices.Contains(owners, p.ID), Talks: talks,
			})
			doors[p.ID] = p.Addr
		}
	}
	return c, doors
}

// leaseFacts decide whether this device takes a short lease.
type leaseFacts struct {
	mqtt     bool
	wireless string // the interface that leads to a voter
	fsync    time.Duration
}

// obstacle returns the reason why a short lease would only cause pauses and moves, or "".
func (f leaseFacts) obstacle() string {
	switch {
	case f.mqtt:
		return "it reaches a voter through MQTT"
	case f.wireless != "":
		return "it uses Wi-Fi (" + f.wireless + ")"
	case f.fsync > maxLeaseFsync:
		return fmt.Sprintf("its card needs %v for a write", f.fsync.Round(10*time.Millisecond))
	}
	return ""
}

// LeaseObstacle implements app.LeaseJudge.
func (a *agent) LeaseObstacle(ctx context.Context) string {
	stats := a.db.Stats()
	f := leaseFacts{fsync: stats.Saving / time.Duration(max(stats.Saves, 1))}
	d := a.current()
	if d == nil {
		return f.obstacle()
	}
	st, err := d.server.Status(ctx)
	if err != nil || st.Config == nil {
		return f.obstacle()
	}
	for _, p := range d.comms.Peers() {
		if st.Config.IsVoter(p.ID) {
			f.mqtt = f.mqtt || usesMQTT(p)
			f.wireless = cmp.Or(f.wireless, wirelessInterface(p.Addr))
		}
	}
	return f.obstacle()
}

// usesMQTT ignores a peer without a working link, which may be the device that has just failed.
func usesMQTT(p comms.Peer) bool {
	return slices.ContainsFunc(p.Links, func(l comms.LinkStatus) bool { return l.Link == "mqtt" && (l.Used || len(p.Links) == 1) && !l.Broken })
}

// wirelessInterface returns the name of the interface that leads to an address if it is wireless, or "".
func wirelessInterface(to netip.AddrPort) string {
	route, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to)) // sends nothing
	if err != nil {
		return ""
	}
	defer route.Close()
	source := route.LocalAddr().(*net.UDPAddr).IP
	interfaces, _ := net.Interfaces() // none after an error
	for _, i := range interfaces {
		addresses, _ := i.Addrs()
		has := slices.ContainsFunc(addresses, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(source)
		})
		if _, err := os.Stat("/sys/class/net/" + i.Name + "/phy80211"); has && err == nil {
			return i.Name
		}
	}
	return ""
}
