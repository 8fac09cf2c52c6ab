package bridge

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/hooks/auth"
	"github.com/mochi-mqtt/server/v2/listeners"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// exactRetention sends retained messages only to subscriptions without a wildcard, as RabbitMQ 4.2 does.
type exactRetention struct{ mochi.HookBase }

func (*exactRetention) Provides(event byte) bool { return event == mochi.OnSubscribe }

func (*exactRetention) OnSubscribe(_ *mochi.Client, p packets.Packet) packets.Packet {
	const doNotSend = 2
	for i, s := range p.Filters {
		if strings.ContainsAny(s.Filter, "+#") {
			p.Filters[i].RetainHandling = doNotSend
		}
	}
	return p
}

// beginAt begins a session at an empty broker with these hooks.
func beginAt(t *testing.T, hooks ...mochi.Hook) error {
	quiet := slog.New(slog.DiscardHandler)
	broker := mochi.New(&mochi.Options{Logger: quiet})
	listener := listeners.NewTCP(listeners.Config{ID: "test", Address: "127.0.0.1:0"})
	for _, hook := range append(hooks, new(auth.AllowHook)) {
		if err := broker.AddHook(hook, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(broker.AddListener(listener), broker.Serve()); err != nil {
		t.Fatal(err)
	}
	defer broker.Close()

	s := newSession(New(Config{Cluster: "default", Log: quiet}), &term{cluster: "id"})
	shared := mqttcomms.SharedClient{
		Access: mqttcomms.Access{Brokers: []string{"mqtt://" + listener.Address()}}, ClientID: "bridge", Will: s.topics.state(), MaxPayload: 1000,
	}
	var err error
	if s.broker, err = shared.Connect(t.Context(), false, s.receive); err != nil {
		t.Fatal(err)
	}
	defer s.broker.Close(false)
	return s.begin(t.Context())
}

func TestEmptyListingIsNotTrusted(t *testing.T) {
	testenv.Slow(t)
	if err := beginAt(t); err != nil {
		t.Errorf("at a broker that lists its topics: %v", err)
	}
	if err := beginAt(t, new(exactRetention)); !errors.Is(err, errNoListing) {
		t.Errorf("at a broker that does not: %v", err)
	}
}
