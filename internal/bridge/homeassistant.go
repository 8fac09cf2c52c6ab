package bridge

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/release"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// maxState is how many characters the state of an entity in Home Assistant may have.
const maxState = 255

// expireAfter is the number of seconds without a state after which Home Assistant shows an entity as
// unavailable. The state is repeated with each Update, every 5 s.
const expireAfter = "25"

// HomeAssistant publishes the state of the cluster to the broker of Home Assistant, while this
// device leads.
type HomeAssistant struct {
	set     mqttcomms.RetainedSet
	newest  chan map[string]string // capacity 1: the messages by topic; nil while another device leads
	trouble trouble
}

// NewHomeAssistant returns a publisher that waits for Update. access has one broker.
func NewHomeAssistant(access mqttcomms.Access, cluster string, log *slog.Logger) *HomeAssistant {
	h := &HomeAssistant{newest: make(chan map[string]string, 1)}
	topics := homeTopics{cluster}
	h.set = mqttcomms.RetainedSet{
		Access: access, ClientID: topics.node(), Available: topics.available(), Filter: topics.config("+"), Logger: log,
		Live: []string{topics.available(), topics.state()}, Report: h.trouble.report,
	}
	return h
}

// Problem returns why Home Assistant gets no state, or "".
func (h *HomeAssistant) Problem() string { return h.trouble.text() }

// Run publishes until ctx ends.
func (h *HomeAssistant) Run(ctx context.Context) error {
	h.set.Run(ctx, h.newest)
	return nil
}

// Update replaces the published state. It never blocks. recent returns the locks of the last days.
func (h *HomeAssistant) Update(s api.Status, recent func() []string) {
	var set map[string]string
	if leads(s) {
		set = homeAssistantMessages(withStopped(health.Labelled(s), recent()))
	} else {
		h.trouble.report(nil, false)
	}
	replace(h.newest, set)
}

// withStopped adds the programs that have ended. The cluster forgets a plain lock at once, and Home
// Assistant would delete its entities.
func withStopped(s api.Status, names []string) api.Status {
	s.Services = slices.Clip(s.Services)
	for _, name := range names {
		if _, known := service.Find(s.Services, name); !known {
			s.Services = append(s.Services, api.Service{Name: name, State: api.ServiceStopped})
		}
	}
	return s
}

// homeTopics are the topics of a cluster at the broker of Home Assistant.
type homeTopics struct{ cluster string }

func (t homeTopics) node() string      { return "edgeraft-" + t.cluster }
func (t homeTopics) available() string { return "edgeraft/" + t.cluster + "/home/available" }
func (t homeTopics) state() string     { return "edgeraft/" + t.cluster + "/home/state" }
func (t homeTopics) config(id string) string {
	return "homeassistant/device/" + t.node() + "/" + id + "/config"
}

// entity describes a value of a device in a discovery message. Home Assistant calls it a component.
// https://www.home-assistant.io/integrations/mqtt/#device-discovery-payload
type entity map[string]string

// homeAssistantMessages returns the retained messages by topic: one that describes each device, and
// one with all states.
func homeAssistantMessages(s api.Status) map[string]string {
	t := homeTopics{s.Cluster.Name}
	set, state := map[string]string{t.available(): "online"}, map[string]any{}
	add := func(id, name, version string, entities ...entity) {
		device := map[string]any{"identifiers": []string{t.node() + "-" + id}, "name": name, "manufacturer": "edgeraft"}
		if version != "" {
			device["sw_version"] = version
		}
		if id != "cluster" {
			device["via_device"] = t.node() + "-cluster"
		}
		components := map[string]entity{}
		for _, e := range entities {
			key := id + "-" + e["unique_id"]
			e["unique_id"], e["value_template"] = t.node()+"-"+key, "{{ value_json.get('"+key+"') }}"
			e["expire_after"] = expireAfter
			components[key] = e
		}
		set[t.config(id)] = string(toJSON(map[string]any{
			"device": device, "origin": map[string]string{"name": "edgeraft"},
			"availability_topic": t.available(), "state_topic": t.state(), "components": components,
		}))
	}
	add("cluster", "edgeraft "+s.Cluster.Name, release.Version(),
		entity{"platform": "binary_sensor", "unique_id": "problem", "name": "Problem", "device_class": "problem"},
		entity{"platform": "sensor", "unique_id": "answer", "name": "Answer"},
		entity{"platform": "sensor", "unique_id": "detail", "name": "Detail"})
	state["cluster-problem"] = onOff(s.Answer.NeedsPerson())
	state["cluster-answer"], state["cluster-detail"] = clipState(s.Answer.Text), clipState(s.Answer.Detail)
	for _, m := range s.Members {
		add(m.ID, m.Name, m.Version,
			entity{"platform": "binary_sensor", "unique_id": "alive", "name": "Alive", "device_class": "connectivity"},
			entity{"platform": "binary_sensor", "unique_id": "leads", "name": "Leads"},
			entity{"platform": "binary_sensor", "unique_id": "drained", "name": "Drained"},
			entity{"platform": "sensor", "unique_id": "card", "name": "Life of the card", "unit_of_measurement": "years"})
		state[m.ID+"-alive"], state[m.ID+"-leads"] = onOff(m.State == api.MemberAlive), onOff(m.Leader)
		state[m.ID+"-drained"] = onOff(m.Drained)
		if m.CardYears > 0 {
			state[m.ID+"-card"] = m.CardYears
		}
	}
	for _, x := range s.Services {
		id := fmt.Sprintf("service-%x", x.Name) // names have characters that a topic of discovery may not have
		add(id, x.Name, "",
			entity{"platform": "sensor", "unique_id": "device", "name": "Runs on"},
			entity{"platform": "sensor", "unique_id": "state", "name": "State"},
			entity{"platform": "sensor", "unique_id": "detail", "name": "Detail"},
			entity{"platform": "sensor", "unique_id": "standbys", "name": "Standbys"},
			entity{"platform": "binary_sensor", "unique_id": "pinned", "name": "Pinned"},
			entity{"platform": "binary_sensor", "unique_id": "problem", "name": "Problem", "device_class": "problem"})
		state[id+"-device"] = "no device"
		if x.State == api.ServiceRunning {
			state[id+"-device"] = x.DeviceName
		}
		state[id+"-state"] = x.State
		state[id+"-detail"] = clipState(x.Detail)
		state[id+"-standbys"] = clipState(service.DescribeStandbys(x))
		state[id+"-pinned"] = onOff(x.Pinned)
		state[id+"-problem"] = onOff(slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return slices.Contains(f.Hits(), x.Name) && f.NeedsPerson() }))
	}
	set[t.state()] = string(toJSON(state))
	return set
}

func toJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // all messages consist of strings and numbers
	}
	return text
}

// onOff is the state of a binary sensor.
func onOff(on bool) string {
	if on {
		return "ON"
	}
	return "OFF"
}

// clipState shortens a text for the state of an entity. It replaces an empty text, because Home Assistant
// ignores an empty state and continues to show the one before.
func clipState(text string) string {
	r := []rune(text)
	switch {
	case len(r) == 0:
		return "-"
	case len(r) > maxState:
		return string(r[:maxState-1]) + "…"
	}
	return text
}
