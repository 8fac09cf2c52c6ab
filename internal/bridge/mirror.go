package bridge

import (
	"hash/maphash"
	"strings"
	"sync"

	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// maxListedBytes is the memory for topics that arrive from the broker, each with topicOverhead. Further
	// topics count as empty: keys are published again, and other topics wait for the next connection.
	maxListedBytes = 16 << 20
	topicOverhead  = 48
)

// maxStrayed limits mirror.strayed. A further topic is news each time.
const maxStrayed = 4096

// unknownSum stands for a message that equals no value.
const unknownSum = 0

// mirror knows what the broker has retained below kv/. A subscription makes the broker list its retained
// messages, at any later time and in any order. So each method is right wherever the listing stands.
type mirror struct {
	disturbed wakeup.Signal // a topic may differ from its key
	arrived   wakeup.Signal // a message of a listing has arrived
	complete  wakeup.Signal // the last awaited topic has arrived
	seed      maphash.Seed

	mu      sync.Mutex
	topics  map[string]retained
	bytes   int // of the names in topics, with topicOverhead
	round   int // of the comparison with the keys; 0 before the first
	awaited int // the number of topics with that mark
	// strayed has the sums of the names that strays has reported as listed; at most maxStrayed.
	strayed map[uint64]bool
}

type retained struct {
	sum     uint64
	round   int  // the last one in which the topic had a key
	listed  bool // a listing has added the topic, and it has had no key since
	awaited bool // no listing has had it since awaitAll
}

func newMirror() *mirror {
	return &mirror{
		disturbed: wakeup.New(), arrived: wakeup.New(), complete: wakeup.New(), seed: maphash.MakeSeed(),
		topics: map[string]retained{}, strayed: map[uint64]bool{},
	}
}

func (m *mirror) sum(value []byte) uint64 { return max(maphash.Bytes(m.seed, value), 1) }

// found records a message of a listing, which has the retain flag, or one that another client has just published.
func (m *mirror) found(message *mqttcomms.Message) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, known := m.topics[message.Topic]
	sum := uint64(unknownSum)
	if message.Retain {
		m.arrived.Wake()
		m.stopAwaiting(&r)
	}
	if message.Retain && !message.Cut && message.Expiry == 0 { // a key does not expire
		sum = m.sum(message.Payload)
	}
	switch {
	case !known && m.bytes >= maxListedBytes:
		return
	case !known && len(message.Payload) == 0 && m.round > 0: // before, the listing may still bring what it has cleared
		return
	case !known && m.round == 0:
		r = retained{sum: sum, listed: message.Retain}
	case !known: // the bridge may have changed and cleared the topic since
		r = retained{sum: unknownSum, listed: message.Retain}
		m.disturbed.Wake()
	case sum != r.sum || sum == unknownSum: // nothing tells which of the two messages the broker got last
		r.sum = unknownSum
		m.disturbed.Wake()
	}
	m.store(message.Topic, r)
}

// awaitAll marks each topic until a listing has it.
func (m *mirror) awaitAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for topic, r := range m.topics {
		r.awaited = true
		m.topics[topic] = r
	}
	m.awaited = len(m.topics)
	m.complete.Take()
}

// stopAwaiting needs the lock.
func (m *mirror) stopAwaiting(r *retained) {
	if !r.awaited {
		return
	}
	r.awaited = false
	m.awaited--
	if m.awaited == 0 {
		m.complete.Wake()
	}
}

// unlisted returns the number of topics that are still awaited.
func (m *mirror) unlisted() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.awaited
}

// store needs the lock.
func (m *mirror) store(topic string, r retained) {
	if _, known := m.topics[topic]; !known {
		m.bytes += len(topic) + topicOverhead
	}
	m.topics[topic] = r
}

// set records the value that the caller is about to publish, and reports whether the broker has another one.
func (m *mirror) set(topic string, value []byte) (differs bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, known := m.topics[topic]
	if len(value) > 0 {
		sum := m.sum(value)
		m.store(topic, retained{sum: sum, round: m.round, awaited: old.awaited})
		return old.sum != sum
	}
	if known {
		m.stopAwaiting(&old)
		m.bytes -= len(topic) + topicOverhead
		delete(m.topics, topic)
	}
	return known
}

// beginRound makes every topic a stray, until set is called for it.
func (m *mirror) beginRound() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.round++
	m.disturbed.Take() // this round repairs it
}

// strays returns the topics without a key in this round, and whether a listing has added any of them for the first
// time. The listings that a slow broker has queued bring the same ones again.
func (m *mirror) strays() (topics []string, news bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for topic, r := range m.topics {
		if r.round == m.round {
			continue
		}
		topics = append(topics, topic)
		name := m.sum([]byte(topic))
		if !r.listed || m.strayed[name] {
			continue
		}
		news = true
		if len(m.strayed) < maxStrayed {
			m.strayed[name] = true
		}
	}
	return topics, news
}

// hasPrefix reports whether some topic begins with a text.
func (m *mirror) hasPrefix(text string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for topic := range m.topics {
		if strings.HasPrefix(topic, text) {
			return true
		}
	}
	return false
}

func (m *mirror) size() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.topics)
}
