package mqttcomms

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// retainedAt returns the retained messages of a broker below a topic.
func retainedAt(b *embedded, below string) map[string]string {
	all := map[string]string{}
	for topic, p := range b.Topics.Retained.GetAll() {
		if strings.HasPrefix(topic, below) {
			all[topic] = string(p.Payload)
		}
	}
	return all
}

func awaitRetained(t *testing.T, b *embedded, want map[string]string) {
	t.Helper()
	eventually(t, fmt.Sprintf("the broker has %v", want), func() error {
		if got := retainedAt(b, "test/"); !maps.Equal(got, want) {
			return fmt.Errorf("%v", got)
		}
		return nil
	})
}

// The broker gets the newest set, even if it starts late, loses its retained messages in a
// restart, or has messages from another device.
func TestRetainedSet(t *testing.T) {
	testenv.Slow(t)
	address := testenv.Address(t)
	sets := make(chan map[string]string, 1)
	r := RetainedSet{
		Access: Access{Brokers: []string{"mqtt://" + address}}, ClientID: "set", Available: "test/up", Filter: "test/own/+", Logger: slog.New(slog.DiscardHandler),
	}
	ended := make(chan struct{})
	go func() { defer close(ended); r.Run(t.Context(), sets) }()
	t.Cleanup(func() { <-ended })
	first := map[string]string{"test/up": "online", "test/own/a": "1", "test/own/b": "2"}
	sets <- first
	b := newBroker(t, address, nil)
	awaitRetained(t, b, first)
	second := map[string]string{"test/up": "online", "test/own/a": "3"}
	sets <- second
	awaitRetained(t, b, second)

	b.stop()
	b = newBroker(t, address, nil)
	awaitRetained(t, b, second)

	sets <- nil
	eventually(t, "the connection ends", func() error {
		if c, ok := b.Clients.Get("set"); ok && !c.Closed() {
			return fmt.Errorf("it is open")
		}
		return nil
	})
	if err := b.Publish("test/own/left", []byte("by another device"), true, 0); err != nil {
		t.Fatal(err)
	}
	sets <- first
	awaitRetained(t, b, first)
}

// A deposed leader that wakes up takes the connection away from its successor. The embedded broker then sends
// "session taken over", as Mosquitto 2.1 does.
func TestRetainedSetReturnsAfterTakeover(t *testing.T) {
	b := newBroker(t, "127.0.0.1:0", nil)
	access := Access{Brokers: []string{b.url}}
	var log lines
	failures := make(chan error, 1)
	r := RetainedSet{
		Access: access, ClientID: "set", Available: "test/up", Filter: "test/own/+", Logger: slog.New(slog.NewTextHandler(&log, nil)),
		Report: func(err error, _ bool) {
			if err != nil && len(failures) == 0 {
				failures <- err
			}
		},
	}
	sets := make(chan map[string]string, 1)
	ended := make(chan struct{})
	go func() { defer close(ended); r.Run(t.Context(), sets) }()
	t.Cleanup(func() { <-ended })
	first := map[string]string{"test/up": "online", "test/own/a": "1"}
	sets <- first
	awaitRetained(t, b, first)

	other := SharedClient{Access: access, ClientID: r.ClientID, Will: "other"}
	c, err := other.Connect(t.Context(), true, func(*Message) {})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(false)
	second := map[string]string{"test/up": "online", "test/own/a": "2"}
	if err := <-c.Ended(); !isTakenOver(err) {
		t.Fatalf("the other connection ends with %v", err)
	}
	sets <- second
	awaitRetained(t, b, second)
	// Retry reports what it handles, so this shows its short pause without a clock.
	select {
	case err := <-failures:
		if !isTakenOver(err) || strings.Contains(err.Error(), "copies") || log.String() != "" {
			t.Errorf("the takeover is reported as %q, and the log has %q", err, log.String())
		}
	default:
		t.Error("the takeover had another pause than any lost connection")
	}
}
