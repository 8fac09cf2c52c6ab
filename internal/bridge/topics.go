package bridge

import (
	"fmt"
	"net/url"
	"strings"
	"unicode"
)

// maxSlashes is the number of slashes of a key that separate levels of its topic. Mosquitto disconnects a
// client that publishes to more than 200 levels.
const maxSlashes = 100

// The levels below edgeraft/CLUSTER/.
const (
	levelKeys     = "kv"
	levelSet      = "set"
	levelDelete   = "delete"
	levelPropose  = "propose"
	levelCommands = "commands"
	levelBridge   = "bridge"
	levelReply    = "reply"
)

// The topics of the probes that measure the way to the broker and back.
const (
	echoPosition = levelBridge + "/echo-1"
	echoKeys     = levelBridge + "/echo-2"
	echoCheck    = levelBridge + "/echo-3"
)

// topics are the topics of a cluster.
type topics struct{ cluster string }

func (t topics) of(level string) string { return "edgeraft/" + t.cluster + "/" + level }
func (t topics) key(key string) string  { return t.of(levelKeys) + "/" + escape(key) }
func (t topics) allKeys() string        { return t.of(levelKeys) + "/#" }
func (t topics) state() string          { return t.of(levelBridge) }
func (t topics) replies() string        { return t.of(levelReply) + "/" }
func (t topics) position() string       { return t.state() + "/position" }

// split returns the first level of a topic of the cluster, and the rest. Both are "" for any other topic.
func (t topics) split(topic string) (level, rest string) {
	below, ours := strings.CutPrefix(topic, t.of(""))
	if !ours {
		return "", ""
	}
	level, rest, _ = strings.Cut(below, "/")
	return level, rest
}

// escape writes each character that a topic cannot have (MQTT 5 §1.5.4, §4.7.1) as %XX for each of its
// bytes, and also % itself.
func escape(key string) string {
	var out strings.Builder
	slashes := 0
	for _, r := range key {
		if r == '/' {
			slashes++
		}
		if fitsTopic(r) && r != '%' && (r != '/' || slashes <= maxSlashes) {
			out.WriteRune(r)
			continue
		}
		for _, b := range []byte(string(r)) {
			fmt.Fprintf(&out, "%%%02X", b)
		}
	}
	return out.String()
}

func fitsTopic(r rune) bool {
	noncharacter := (r >= 0xFDD0 && r <= 0xFDEF) || r&0xFFFE == 0xFFFE
	return r != '+' && r != '#' && !unicode.IsControl(r) && !noncharacter
}

// unescape reverses escape.
func unescape(text string) (string, error) {
	key, err := url.PathUnescape(text)
	if err != nil {
		return "", fmt.Errorf("%w in the topic; write %% as %%25", err)
	}
	return key, nil
}

// mayRespondAt reports whether a response may go to a topic that a client has chosen. Outside of reply/, the client
// would publish with the bridge's rights at the broker. For an invalid topic, the broker would disconnect the bridge.
func (t topics) mayRespondAt(topic string) bool {
	isValid := strings.Count(topic, "/") < maxSlashes && !strings.ContainsFunc(topic, func(r rune) bool { return !fitsTopic(r) })
	return isValid && strings.HasPrefix(topic, t.replies())
}
