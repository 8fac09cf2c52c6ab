package bridge

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// request is a message of a client, and what the bridge makes of it.
type request struct {
	message *mqttcomms.Message
	level   string           // levelSet, levelDelete or levelPropose; "" for a message that asks for nothing
	key     string           // for levelSet and levelDelete
	respond bool             // at the response topic
	refusal *api.ErrorDetail // nil if the cluster is to get the request
	due     time.Time        // from when it is within the rate
}

func refuse(code, format string, args ...any) *api.ErrorDetail {
	return &api.ErrorDetail{Code: code, Message: fmt.Sprintf(format, args...)}
}

// readRequest checks a message against the settings.
func readRequest(cfg *Config, m *mqttcomms.Message) *request {
	r := &request{message: m}
	if m.Retain && len(m.Payload) == 0 {
		return r // a probe, or a client clears its retained request
	}
	own := topics{cfg.Cluster}
	level, rest := own.split(m.Topic)
	r.level = level
	r.respond = own.mayRespondAt(m.ResponseTopic)
	switch {
	case m.ResponseTopic != "" && !r.respond:
		r.refusal = refuse(api.CodeBadRequest, "the bridge does not answer at %.200q; give the client a response topic such as %sNAME", m.ResponseTopic, own.replies())
	case m.Cut || len(m.Payload) > cfg.MaxValue:
		r.refusal = refuse(api.CodeTooLarge, "the message has more than %d bytes (limits.command_bytes)", cfg.MaxValue)
	case level != levelPropose:
		r.key, r.refusal = writableKey(cfg.Rules, rest)
	case !cfg.Propose:
		r.refusal = refuse(api.CodeForbidden, "the bridge takes no commands (bridge.propose)")
	}
	return r
}

// writableKey returns the key for the end of a topic.
func writableKey(rules Rules, escaped string) (string, *api.ErrorDetail) {
	key, err := unescape(escaped)
	if err == nil {
		err = kv.CheckKey(key)
	}
	if err != nil {
		return "", refuse(api.CodeBadRequest, "%v", err)
	}
	if !rules.writes(key) {
		return "", refuse(api.CodeForbidden, "the bridge may not change this key (bridge.write)")
	}
	return key, nil
}

// idempotencyKey is "" without correlation data. Each requester chooses that data by itself (MQTT 5 §4.10), and those
// that count their requests all begin with the same numbers. So the key includes the topic and the response topic.
func (r *request) idempotencyKey() string {
	if len(r.message.Correlation) == 0 {
		return ""
	}
	kind := r.level
	if r.message.ResponseTopic != "" {
		kind += " " + r.message.ResponseTopic
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%s\x00%s", kind, r.key, r.message.Correlation))
	return "mqtt-" + base64.RawURLEncoding.EncodeToString(sum[:16])
}

// reliable reports whether the broker keeps the request until it is acknowledged.
func (r *request) reliable() bool { return r.message.Receipt != 0 }

// size is the memory of the message, in bytes.
func (r *request) size() int64 {
	m := r.message
	return int64(len(m.Topic) + len(m.Payload) + len(m.ResponseTopic) + len(m.Correlation))
}
