// Package doctor examines a device. It searches for devices by multicast, has the agent send packets
// to each member, measures synced writes, and logs in at the brokers. Each finding has a fact and, if
// something is wrong, a remedy.
//
// The functions named judge take facts and read nothing themselves, so tests cover every sentence. A
// check that was not possible is reported as a note.
package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// Level is the severity of a finding.
type Level string

// The levels. A device is ill only if it has an Error.
const (
	OK      Level = "ok"
	Note    Level = "note"    // information, or a check that was not possible
	Warning Level = "warning" // a future failure, or a present cost
	Error   Level = "error"   // the agent cannot work, or data is in danger
)

// Finding is the result of one check.
type Finding struct {
	Group string `json:"group"`
	Check string `json:"check"`
	Level Level  `json:"level"`
	Text  string `json:"text"`
	// Remedy is advice in words. Command can be typed as it is.
	Remedy  string `json:"remedy,omitempty"`
	Command string `json:"command,omitempty"`
}

// The groups of the findings.
const (
	groupAgent   = "agent"
	groupFiles   = "files"
	groupStorage = "storage"
	groupNetwork = "network"
	groupBroker  = "broker"
	groupMachine = "machine"
)

// Subject has the parts of the configuration that are examined, and the answers of the
// agent.
type Subject struct {
	DataDir, KeyFile string
	AllowVolatile    bool // volatile_storage is "allow"
	Cluster          string
	UDP              string   // udp.listen; "" if UDP is no transport
	Multicast        bool     // discovery uses it
	Interfaces       []string // udp.interfaces
	Peers            []string // the setting peers
	Brokers          mqttcomms.Access
	ExpiryWarning    time.Duration
	MQTT             bool             // MQTT is a transport
	HomeAssistant    mqttcomms.Access // without brokers if home_assistant is not set
	Bridge           mqttcomms.Access // without brokers unless the bridge has one of its own
	OnAlarm          string
	Silence          Silence

	// Agent is the finding about the agent as a whole.
	Agent Finding
	// Status is the status of the running agent, or nil if none answered.
	Status *api.Status
	// Probe has the running agent test the connection to the members. It is nil if no agent answered.
	Probe func(context.Context) (api.Probes, error)

	asOwner bool // this process has the rights of the agent
}

func found(group, check string, level Level, format string, args ...any) Finding {
	text := fmt.Sprintf(format, args...)
	// Errors that were joined have a line each.
	return Finding{Group: group, Check: check, Level: level, Text: strings.ReplaceAll(text, "\n", "; ")}
}

// do adds a remedy in words.
func (f Finding) do(format string, args ...any) Finding {
	f.Remedy = fmt.Sprintf(format, args...)
	return f
}

// typing adds a command. Each string among args becomes one word of it, with quotes if necessary.
func (f Finding) typing(template string, args ...any) Finding {
	f.Command = format.Command(template, args...)
	return f
}

// Worst returns the worst level of the findings.
func Worst(fs []Finding) Level {
	levels := []Level{OK, Note, Warning, Error}
	worst := 0
	for _, f := range fs {
		worst = max(worst, slices.Index(levels, f.Level))
	}
	return levels[worst]
}
