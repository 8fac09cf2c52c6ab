package programs

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Home Assistant shows devices and services: one device publishes them, another takes over without a
// gap, and without a majority they are not available. A broker that starts late harms nothing.
func TestHomeAssistant(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "mosquitto_sub", "mosquitto-clients")
	net := lab.New(t, 4)
	b := harness.NewBroker(t, net, 4, false)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_HOME_ASSISTANT=mqtt://anyone:secret@"+net.Addr(4)))
	}
	harness.DetectRaces(c.Agents...)
	harness.FormOf(t, c.Agents...)
	b.Start()
	leader := c.AwaitLeader(c.Agents)
	other := c.Others(leader)[0]
	boiler := net.Start(other.Number, lab.Command{Name: "a service", Args: append(harness.Program[:len(harness.Program):len(harness.Program)], "lock", "boiler", "--", "sleep", "1000"), Env: other.Env})
	const service = "service-626f696c6572" // boiler in hexadecimal digits
	id := map[*harness.Agent]string{}
	for _, a := range c.Agents {
		st, err := a.Status()
		if err != nil {
			t.Fatal(err)
		}
		id[a] = st.Node.ID
	}
	all := awaitHome(b, map[string]any{
		"cluster-problem": "OFF", service + "-device": other.Name(),
		id[leader] + "-alive": "ON", id[leader] + "-leads": "ON", id[other] + "-alive": "ON", id[other] + "-leads": "OFF",
	})
	checkDiscovery(t, all, 1+3+1)
	boiler.Kill()
	awaitHome(b, map[string]any{service + "-state": "stopped", service + "-device": "no device"})

	var available harness.Collector
	net.Start(4, lab.Command{Name: "a subscriber", Args: []string{"mosquitto_sub", "-h", "127.0.0.1", "-t", "edgeraft/default/home/available"}, Stdout: &available})
	leader.Proc.Kill()
	next := c.AwaitLeader(c.Others(leader))
	awaitHome(b, map[string]any{id[leader] + "-alive": "OFF", id[leader] + "-leads": "OFF", id[next] + "-leads": "ON"})
	for _, a := range c.Others(leader) {
		if a != next {
			a.Proc.Kill()
		}
	}
	lab.Eventually(t, "nothing is available without a majority, and the takeover had no gap", 90*time.Second*harness.Slowness, func() error {
		if said := strings.Join(available.Lines(), ""); !strings.HasSuffix(said, "offline\n") || strings.Count(said, "offline") != 1 {
			return fmt.Errorf("%q", said)
		}
		if state := retained(b)[homeState]; state != "" {
			return fmt.Errorf("the broker keeps a stale state: %s", state)
		}
		return nil
	})
}

var discoveryTopic = regexp.MustCompile(`^homeassistant/device/[a-zA-Z0-9_-]+/[a-zA-Z0-9_-]+/config$`)

// checkDiscovery holds the discovery messages against what Home Assistant demands of them: in
// homeassistant/components/mqtt, DEVICE_DISCOVERY_SCHEMA and the schemas of the two platforms.
func checkDiscovery(t *testing.T, all map[string]string, devices int) {
	t.Helper()
	var state map[string]any
	if err := json.Unmarshal([]byte(all[homeState]), &state); err != nil {
		t.Fatal(err)
	}
	ids := map[string]bool{}
	for topic, text := range all {
		if !strings.HasPrefix(topic, "homeassistant/") {
			continue
		}
		devices--
		if err := checkDevice(topic, text, ids); err != nil {
			t.Errorf("%s: %v: %s", topic, err, text)
		}
	}
	if devices != 0 {
		t.Errorf("%d devices are missing in %v", devices, all)
	}
}

func checkDevice(topic, text string, ids map[string]bool) error {
	var d struct {
		Device struct {
			Identifiers []string
			Name        string
		}
		Origin            struct{ Name string }
		AvailabilityTopic string `json:"availability_topic"`
		StateTopic        string `json:"state_topic"`
		Components        map[string]map[string]string
	}
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		return err
	}
	if !discoveryTopic.MatchString(topic) || len(d.Device.Identifiers) == 0 || d.Device.Name == "" || d.Origin.Name == "" ||
		d.AvailabilityTopic == "" || d.StateTopic == "" || len(d.Components) == 0 {
		return errors.New("a required key is missing")
	}
	known := map[string]bool{"expire_after": true, "platform": true, "unique_id": true, "name": true, "value_template": true, "device_class": true, "unit_of_measurement": true}
	for key, e := range d.Components {
		if p := e["platform"]; p != "sensor" && p != "binary_sensor" || strings.Contains(key, " ") || e["unique_id"] == "" || ids[e["unique_id"]] {
			return fmt.Errorf("%s has no platform, or no ID of its own", key)
		}
		if class := e["device_class"]; class != "" && (e["platform"] != "binary_sensor" || class != "problem" && class != "connectivity") {
			return fmt.Errorf("%s has the class %s", key, class)
		}
		if e["expire_after"] == "" {
			return fmt.Errorf("%s never expires", key)
		}
		for option := range e {
			if !known[option] {
				return fmt.Errorf("%s has the option %s", key, option)
			}
		}
		ids[e["unique_id"]] = true
	}
	return nil
}
