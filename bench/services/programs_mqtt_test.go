package services

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/systemd"
)

// brokerAddress is the virtual IP of the recipe for Mosquitto, and the broker of docs/programs/bridge.md.
const brokerAddress = "10.77.0.11"

// BenchmarkHomeAssistantMQTT looks at the cluster with Home Assistant's MQTT integration, and uses the
// switch of docs/programs/bridge.md. Home Assistant and its broker are services on the first device.
func BenchmarkHomeAssistantMQTT(b *testing.B) {
	var watch stopwatch
	defer watch.print()
	s := newProgramSite(b)
	first, others := s.Machines[0], s.Machines[1:]
	s.TypeRecipe("Mosquitto")
	for _, m := range s.Machines {
		m.Write("/etc/edgeraft/edgeraft.toml", fmt.Sprintf("home_assistant = 'mqtt://%s'\n%s", brokerAddress, s.Between("programs/bridge.md", "```toml\n", "```")))
		m.Says("systemctl restart edgeraft")
	}
	home := s.startHome(homeAsUnit, s.Between("programs/bridge.md", "```yaml\n", "```"))
	home.addBroker(brokerAddress)
	s.TypeRecipe(systemd.RecipeHomeUnit)
	home.host = homeAddress
	home.awaitStates(map[string]string{"switch.pump": "unknown"})

	home.switchPump(first, "on")
	well := map[string]string{
		"sensor.edgeraft_default_answer": "Everything is fine.", "binary_sensor.edgeraft_default_problem": "off",
		"binary_sensor.device_1_alive": "on", "binary_sensor.device_2_alive": "on", "binary_sensor.device_3_alive": "on",
		"sensor.mosquitto_state": "running", "sensor.homeassistant_runs_on": first.Name(), "switch.pump": "on",
	}
	home.awaitStates(well)
	others[0].Says("edgeraft put house/pump OFF")
	home.awaitStates(map[string]string{"switch.pump": "off"})
	home.switchPump(first, "on")

	unavailable := map[string]string{}
	for entity := range well {
		unavailable[entity] = "unavailable"
	}
	first.Says("edgeraft service pin mosquitto && edgeraft service pin homeassistant") // so they need no quorum
	watch.measure("from the loss of the quorum to unavailable", func() {
		s.cutPower(others[0])
		s.cutPower(others[1])
		home.awaitStates(unavailable)
	})
	s.PowerOn(others...)
	first.Soon("edgeraft service unpin mosquitto", "")
	first.Says("edgeraft service unpin homeassistant")
	home.awaitStates(well)
	first.Says("! grep -E '(WARNING|ERROR).*(mqtt|template|edgeraft)' " + homeAsUnit.folder + "/home-assistant.log*")

	s.Holder("mosquitto")
	s.Holder("homeassistant")
	watch.measure("from a power cut under both to a working switch", func() {
		s.cutPower(first)
		home.awaitStates(map[string]string{"switch.pump": "on"})
		home.switchPump(others[0], "off")
	})
	home.awaitStates(map[string]string{"binary_sensor.device_1_alive": "off", "sensor.homeassistant_runs_on": s.Holder("homeassistant", others...).Name()})
}

// addBroker sets up the MQTT integration.
func (c *homeClient) addBroker(host string) {
	var flow homeFlow
	c.call("/api/config/config_entries/flow", `{"handler": "mqtt"}`, &flow)
	c.call("/api/config/config_entries/flow/"+flow.ID, fmt.Sprintf(`{"broker": %q, "port": 1883, "other_settings": {"set_client_cert": false, "set_ca_cert": "off"}}`, host), &flow)
	if flow.Type != "create_entry" {
		c.T.Fatalf("add the broker: %+v", flow)
	}
}

// switchPump turns the switch "on" or "off", and reads the key on a device.
func (c *homeClient) switchPump(m *systemd.Machine, state string) {
	c.T.Helper()
	c.do("switch.turn_"+state, "switch.pump")
	c.awaitStates(map[string]string{"switch.pump": state})
	m.Says("edgeraft get house/pump", strings.ToUpper(state))
}
