package bridge

import (
	"math/rand/v2"
	"strings"
	"testing"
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

func TestResponsesStayOutOfOwnTopics(t *testing.T) {
	for topic, want := range map[string]bool{
		"replies/a": true, "edgeraft/default/reply/a": true, "edgeraft": true,
		"edgeraft/default/set/house/pump": false, "edgeraft/other/kv/a": false, "edgeraft/default/bridge": false, "edgeraft/default/n/a": false,
		"a/#": false, "a/+/b": false, "a\nb": false, "$SYS/a": false, strings.Repeat("/", 300): false,
	} {
		if mayRespondAt(topic) != want {
			t.Errorf("%q: want %t", topic, want)
		}
	}
}
