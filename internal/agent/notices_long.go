package agent

import (
	"context"
	"hash/crc32"
	"maps"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/peercall"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

// The topics of calls between agents.
const (
	topicProgram = "program" // a call that the agent relays to a wrapper
	topicClock   = "clock"   // see package stamp
	topicHistory = "history"
	topicReport  = "report"  // the whole notice of a follower
	topicSummary = "summary" // the whole notice of a leader
)

// noticePause is the least time between two fetches from one device, so that a burst of changes
// costs few of them.
const noticePause = 200 * time.Millisecond

// longNotices carries the notices that do not fit into a heartbeat. The heartbeat then has a shortened
// notice with the checksum of the whole one, and the receiver fetches that when the checksum changes.
type longNotices struct {
	device *device
	wanted chan noticeSource

	mu       sync.Mutex
	own      map[string]string // by topic
	fetched  map[noticeSource]fetchedNotice
	fetching map[noticeSource]bool
}

type noticeSource struct {
	device raft.NodeID
	topic  string
}

type fetchedNotice struct {
	sum     uint32
	summary health.Summary
}

func newLongNotices(d *device) *longNotices {
	return &longNotices{
		device:   d,
		wanted:   make(chan noticeSource, raft.MaxMembers),
		own:      map[string]string{},
		fetched:  map[noticeSource]fetchedNotice{},
		fetching: map[noticeSource]bool{},
	}
}

// noticeSum is never 0, which stands for a whole notice.
func noticeSum(text []byte) uint32 { return max(crc32.ChecksumIEEE(text), 1) }

// publish keeps a notice for other devices, and returns the text for heartbeats.
func (n *longNotices) publish(topic string, s health.Summary) string {
	whole := s.Encode(peercall.MaxBody)
	n.mu.Lock()
	n.own[topic] = whole
	n.mu.Unlock()
	if len(whole) <= raft.MaxNoticeLen {
		return whole
	}
	return s.Shortened(noticeSum([]byte(whole))).Encode(raft.MaxNoticeLen)
}

func (n *longNotices) handler(topic string) peercall.Handler {
	return func(context.Context, raft.NodeID, []byte) ([]byte, error) {
		n.mu.Lock()
		defer n.mu.Unlock()
		return []byte(n.own[topic]), nil
	}
}

// read decodes the text of a heartbeat. While the rest of a shortened notice is under way, the last
// whole one stands in for it.
func (n *longNotices) read(from noticeSource, text string) health.Summary {
	s := health.Decode(text)
	n.mu.Lock()
	defer n.mu.Unlock()
	if text == "" {
		delete(n.fetched, from)
		return s
	}
	if s.Whole == 0 {
		n.fetched[from] = fetchedNotice{summary: s}
		return s.Clone()
	}
	last := n.fetched[from]
	if last.sum != s.Whole && !n.fetching[from] && len(n.fetching) < cap(n.wanted) {
		n.fetching[from] = true
		n.wanted <- from
	}
	whole := last.summary.Clone()
	if last.sum != s.Whole {
		whole.Absent = s.Absent
	}
	return whole
}

// keepOnly forgets the notices of former members.
func (n *longNotices) keepOnly(members *raft.Configuration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.fetched, func(from noticeSource, _ fetchedNotice) bool {
		_, member := members.Member(from.device)
		return !member
	})
}

func (n *longNotices) run(ctx context.Context) error {
	var fetches sync.WaitGroup
	defer fetches.Wait()
	for {
		select {
		case from := <-n.wanted:
			fetches.Go(func() { n.fetch(ctx, from) })
		case <-ctx.Done():
			return nil
		}
	}
}

func (n *longNotices) fetch(ctx context.Context, from noticeSource) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	if text, err := n.device.calls.Call(ctx, from.device, from.topic, nil); err == nil {
		whole := fetchedNotice{noticeSum(text), health.Decode(string(text))}
		n.mu.Lock()
		n.fetched[from] = whole
		n.mu.Unlock()
	}
	clock.Sleep(ctx, noticePause)
	n.mu.Lock()
	delete(n.fetching, from)
	n.mu.Unlock()
	n.device.judge.Wake() // after a failure, its next read asks again
}
