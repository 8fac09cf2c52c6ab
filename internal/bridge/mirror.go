package bridge

import (
	"hash/maphash"
	"strings"
	"sync"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// maxListedBytes is the memory for topics that arrive from the broker, each with topicOverhead. Further
	// topics count as empty: keys are published again, and other topics wait for the next connection.
	maxListedBytes = 16 << 20
	topicOverhead  = 48
)

// unknownSum stands for a message that equals no value.
const unknownSum = 0

// mirror knows what the broker has retained below kv/.
type mirror struct {
	disturbed signal // another client has published there
	seed      maphash.Seed

	mu      sync.Mutex
	topics  map[string]retained
	bytes   int  // of the names in topics, with topicOverhead
	round   int  // of the comparison with the keys
	listing bool // the broker still sends its retained messages
	listed  int
}

type retained struct {
	sum   uint64
	round int // the last one in which the topic had a key
}

func newMirror() *mirror {
	return &mirror{disturbed: newSignal(), seed: maphash.MakeSeed(), topics: map[string]retained{}}
}

func (m *mirror) sum(value []byte) uint64 { return max(maphash.Bytes(m.seed, value), 1) }

// found records a message that did not come from this connection.
func (m *mirror) found(message *mqttcomms.Message) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// Outside of a listing, the message may have reached the broker before or after the last one of the bridge.
	sum := uint64(unknownSum)
	if m.listing && message.Retain {
		m.listed++
		if !message.Cut {
			sum = m.sum(message.Payload)
		}
	}
	old, known := m.topics[message.Topic]
	switch {
	case known && sum == old.sum && sum != unknownSum:
	case known || (len(message.Payload) > 0 && m.bytes < maxListedBytes):
		m.store(message.Topic, retained{sum, old.round})
		m.disturbed.set()
	}
}

func (m *mirror) setListing(listing bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listing = listing
	m.listed = 0
}

// listedCount returns the number of messages in the present listing.
func (m *mirror) listedCount() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.listed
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
		m.store(topic, retained{sum, m.round})
		return old.sum != sum
	}
	if known {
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
	m.disturbed.take() // this round repairs it
}

// strays returns the topics without a key in this round.
func (m *mirror) strays() (topics []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for topic, r := range m.topics {
		if r.round != m.round {
			topics = append(topics, topic)
		}
	}
	return topics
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
