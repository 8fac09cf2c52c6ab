package bridge

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

func listed(value string) *mqttcomms.Message {
	return &mqttcomms.Message{Topic: "key", Payload: []byte(value), Retain: true}
}

// A listed message may be older than anything that the bridge or another client has published.
func TestMirrorAtAnyTimeOfAListing(t *testing.T) {
	live := &mqttcomms.Message{Topic: "key", Payload: []byte("other")}
	expiring := listed("old")
	expiring.Expiry = time.Hour
	compare := func(m *mirror, values ...string) {
		m.beginRound()
		for _, value := range values {
			m.set("key", []byte(value))
		}
	}
	for name, c := range map[string]struct {
		history func(*mirror)
		differs bool // from the value "old"
	}{
		"in time":                         {func(m *mirror) { m.found(listed("old")); compare(m) }, false},
		"late and equal":                  {func(m *mirror) { compare(m, "old"); m.found(listed("old")) }, false},
		"after a change":                  {func(m *mirror) { compare(m, "new"); m.found(listed("old")) }, true},
		"after a change and deletion":     {func(m *mirror) { compare(m, "new", ""); m.found(listed("old")) }, true},
		"after another client's clearing": {func(m *mirror) { m.found(&mqttcomms.Message{Topic: "key"}); m.found(listed("old")) }, true},
		"equal, but with an expiry":       {func(m *mirror) { compare(m, "old"); m.found(expiring) }, true},
		"after another client":            {func(m *mirror) { compare(m, "old"); m.found(live); m.found(listed("old")) }, true},
	} {
		m := newMirror()
		c.history(m)
		disturbed := m.disturbed.Take()
		if differs := m.set("key", []byte("old")); differs != c.differs || disturbed != c.differs {
			t.Errorf("%s: differs is %t, and disturbed %t", name, differs, disturbed)
		}
	}
}

func TestMirrorAwaitsEachTopicOnce(t *testing.T) {
	m := newMirror()
	m.set("key", []byte("old"))
	m.set("other", []byte("old"))
	m.awaitAll()
	m.found(listed("old"))
	m.found(listed("old"))
	if m.unlisted() != 1 || m.complete.Take() {
		t.Fatalf("after two copies of one topic, %d are missing", m.unlisted())
	}
	m.set("other", nil)
	if m.unlisted() != 0 || !m.complete.Take() {
		t.Errorf("after the deletion of the other one, %d are missing", m.unlisted())
	}
}

// A slow broker still sends the listings that it made before the topic was cleared.
func TestAStrayCausesOneListing(t *testing.T) {
	m := newMirror()
	for _, want := range []bool{true, false} {
		m.found(listed("stale"))
		m.beginRound()
		if topics, news := m.strays(); len(topics) != 1 || news != want {
			t.Fatalf("%v, news: %t", topics, news)
		}
		m.set("key", nil)
	}
}
