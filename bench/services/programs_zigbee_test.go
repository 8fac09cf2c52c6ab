package services

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
)

const zigbeeUnit = `[Unit]
After=network.target
[Service]
Type=notify
User=pi
Environment=NODE_ENV=production
WorkingDirectory=/opt/zigbee2mqtt
ExecStart=` + programs + `/zigbee2mqtt/bin/node index.js
WatchdogSec=10s
Restart=always
RestartSec=10s
[Install]
WantedBy=multi-user.target
`

// zigbeeInstall lays the package out as a clone of its repository would be.
const zigbeeInstall = `set -e; modules=` + programs + `/zigbee2mqtt/app/node_modules
cp -a $modules/zigbee2mqtt/. /opt/zigbee2mqtt/ && cp -an $modules /opt/zigbee2mqtt/ && chown -R pi: /opt/zigbee2mqtt && sync`

// zigbeeConfig makes Zigbee2MQTT choose the key of its network, and write it into this file.
const zigbeeConfig = `version: 5
mqtt: {server: 'mqtt://` + brokerAddress + `'}
serial: {port: 'tcp://%s:6638', adapter: zoh}
frontend: {enabled: true}
ota: {disable_automatic_update_check: true}
advanced: {network_key: GENERATE, pan_id: GENERATE, ext_pan_id: GENERATE}
`

// askZigbee repeats a request until Zigbee2MQTT has carried it out.
func (s *programSite) askZigbee(request, payload string) {
	s.T.Helper()
	const line = `timeout 1 mosquitto_rr -h %s -t zigbee2mqtt/bridge/request/%s -e zigbee2mqtt/bridge/response/%[2]s -m '%s' | grep '"status":"ok"'`
	s.AwaitClient(systemd.Stock{Name: "Zigbee2MQTT", Client: fmt.Sprintf(line, brokerAddress, request, payload)})
}

// BenchmarkZigbee2MQTT takes Zigbee2MQTT through power cuts and moves. Each power cut also hits its broker.
func BenchmarkZigbee2MQTT(b *testing.B) {
	const name = "zigbee2mqtt"
	const readKey = "grep -A 16 network_key: /opt/zigbee2mqtt/data/configuration.yaml"
	var watch stopwatch
	defer watch.print()
	s := newProgramSite(b)
	first := s.Machines[0]
	s.Net.Start(4, lab.Command{Name: "the coordinator", Args: []string{"python3", "testdata/coordinator.py"}})
	s.TypeRecipe("Mosquitto")
	first.Write("/opt/zigbee2mqtt/data/configuration.yaml", fmt.Sprintf(zigbeeConfig, s.Net.Addr(4)))
	for _, m := range s.Machines {
		m.Write("/etc/systemd/system/zigbee2mqtt.service", zigbeeUnit)
		m.Says(zigbeeInstall)
	}
	first.Says("systemctl enable --now zigbee2mqtt")
	watch.measure("restart without edgeraft: to an answer", func() {
		first.Says("systemctl restart zigbee2mqtt")
		s.askZigbee("health_check", "{}")
	})
	key := first.Says(readKey)

	s.TypeRecipe(systemd.RecipeZigbee)
	defer s.ForbidOverlaps("node")()
	for round := range *faultCount {
		s.Holder("mosquitto").Says("edgeraft service move mosquitto " + first.Name())
		s.Holder("mosquitto")
		for _, m := range s.tour(name) {
			group := fmt.Sprint("before ", m.name, " ", round)
			s.askZigbee("group/add", fmt.Sprintf(`{"friendly_name": %q}`, group))
			if !m.planned {
				s.AwaitCopies(name)
			}
			watch.measure(m.name+": to an answer", func() {
				m.strike()
				s.askZigbee("health_check", "{}")
			})
			s.askZigbee("group/options", fmt.Sprintf(`{"id": %q, "options": {"retain": true}}`, group))
			awaitPort(s.Site, "10.77.0.18:8080")
			m.repair()
			s.Holder(name).Says(readKey, key)
		}
	}
	s.awaitFine()
	b.Log(first.Says("edgeraft status && edgeraft data list " + name))
}
