package bridge

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

func TestEveryKeyHasATopicOfItsOwn(t *testing.T) {
	pieces := []string{"/", strings.Repeat("/", 60), "+", "#", "%", "%2B", "\n", "\x7f", "\u0085", "\uFDD0", "\uFFFF", "\U0001FFFE", "ä", " ", "a"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		key := ""
		for range 1 + random.IntN(8) {
			key += pieces[random.IntN(len(pieces))]
		}
		topic := escape(key)
		if strings.ContainsAny(topic, "+#\n\x7f\u0085\uFDD0\uFFFF\U0001FFFE") || strings.Count(topic, "/") > maxSlashes {
			t.Fatalf("%q has the invalid topic %q", key, topic)
		}
		if back, err := unescape(topic); back != key {
			t.Fatalf("%q comes back as %q: %v", key, back, err)
		}
	}
	if plain := "house/Küche 1/a-b_c.d"; escape(plain) != plain {
		t.Errorf("%q becomes %q", plain, escape(plain))
	}
}

func TestResponsesGoOnlyBelowReply(t *testing.T) {
	const reply = "edgeraft/default/reply/"
	cfg := &Config{Cluster: "default", Propose: true}
	for topic, allowed := range map[string]bool{
		reply + "a": true, reply + "a/b": true,
		"zigbee2mqtt/lock/set": false, "edgeraft/other/reply/a": false, "edgeraft/default/reply2/a": false, "edgeraft/default/set/house/pump": false,
		reply + "#": false, reply + "+/b": false, reply + "a\nb": false, reply + strings.Repeat("/", 300): false,
	} {
		r := readRequest(cfg, &mqttcomms.Message{Topic: "edgeraft/default/propose", ResponseTopic: topic})
		if r.respond != allowed || (r.refusal == nil) != allowed || (!allowed && !strings.Contains(r.refusal.Message, reply+"NAME")) {
			t.Errorf("%q: responds %t, with the refusal %v", topic, r.respond, r.refusal)
		}
	}
}
