package mqttcomms

import (
	"fmt"

	"github.com/eclipse/paho.golang/paho"
)

// codeFirstError is the first reason code of MQTT 5 (§2.4) that is an error. So are all higher
// ones.
const codeFirstError byte = 0x80

// The reason codes that this package handles.
const (
	codeOldProtocol   = 0x84
	codeBadClientID   = 0x85
	codeBadPassword   = 0x86
	codeNotAuthorized = 0x87
	codeBanned        = 0x8A
	codeTakenOver     = 0x8E
	codeBadFilter     = 0x8F
	codeBadTopic      = 0x90
	codeTooLarge      = 0x95
	codeNoRetain      = 0x9A
)

// errOldBroker stands for the answer of an MQTT 3.1.1 broker, which the library cannot parse.
var errOldBroker = connectRefusal(&paho.Connack{ReasonCode: codeOldProtocol})

// reasons explains the codes to people. "It" is the broker.
var reasons = map[byte]string{
	0x81:              "it reports a malformed packet",
	0x82:              "it reports a protocol error",
	codeOldProtocol:   "it does not speak MQTT 5; use a broker that does, such as Mosquitto 2",
	codeBadClientID:   "it does not accept this device's client ID",
	codeBadPassword:   "wrong user or password",
	codeNotAuthorized: "not authorized by its access control",
	0x88:              "it is not available",
	0x89:              "it is busy",
	codeBanned:        "this device is banned there",
	0x8B:              "it shuts down",
	0x8D:              "it received nothing from this device for too long",
	codeTakenOver:     "another client has connected with the same client ID",
	codeBadFilter:     "it does not accept the topic filter",
	codeBadTopic:      "it does not accept the topic",
	codeTooLarge:      "a packet was too large for it",
	0x96:              "this device sends too much",
	0x97:              "a quota is exceeded",
	0x98:              "an administrator closed the connection",
	codeNoRetain:      "it does not retain messages (Mosquitto: retain_available)",
	0x9B:              "it does not support QoS 1 (Mosquitto: max_qos)",
	0x9C:              "it asks devices to use another broker (mqtt.brokers)",
	0x9D:              "it has moved (mqtt.brokers)",
	0x9F:              "this device connects too often",
}

// refusal is a packet with which the broker refuses an operation or ends the connection.
type refusal struct {
	what string
	code byte
	text string // the broker's own explanation, or ""

	settings string // that may be wrong, or ""
}

func (r refusal) Error() string {
	const maxText = 200 // bytes
	meaning, ok := reasons[r.code]
	if !ok {
		meaning = fmt.Sprintf("reason code 0x%02X", r.code)
	}
	if r.settings != "" {
		meaning += " (" + r.settings + ")"
	}
	if r.text != "" {
		meaning += fmt.Sprintf(" (%q)", r.text[:min(len(r.text), maxText)])
	}
	return r.what + ": " + meaning
}

func disconnectRefusal(d *paho.Disconnect) refusal {
	r := refusal{what: "the broker disconnected", code: d.ReasonCode}
	if d.Properties != nil {
		r.text = d.Properties.ReasonString
	}
	return r
}

func connectRefusal(ack *paho.Connack) refusal {
	r := refusal{what: "the broker refuses the connection", code: ack.ReasonCode}
	if ack.Properties != nil {
		r.text = ack.Properties.ReasonString
	}
	return r
}
