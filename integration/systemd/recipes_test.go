package systemd

import (
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// typeRecipes runs the commands of docs/recipes.md as the user pi. It changes only the network of the addresses.
func (s *site) typeRecipes() {
	text, err := os.ReadFile("../../docs/recipes.md")
	if err != nil {
		s.t.Fatal(err)
	}
	places := map[string][]*machine{"# on each device": s.machines, "# on the first device": s.machines[:1], "# on each standby": s.machines[1:]}
	for i, block := range strings.Split(strings.ReplaceAll(string(text), "192.168.1.", "10.77.0."), "```\n") {
		if i%2 == 0 {
			continue
		}
		var where []*machine
		for line := range strings.Lines(block) {
			line = strings.TrimSpace(line)
			if strings.HasPrefix(line, "#") {
				where = places[line]
				continue
			}
			if len(where) == 0 {
				s.t.Fatalf("the page does not say where to type: %s", line)
			}
			s.on(where, "runuser --login pi --command "+format.Quoted(line))
		}
	}
}

func TestRecipes(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	first, standbys := s.machines[0], s.machines[1:]
	s.installNodeRED()
	for _, m := range s.machines {
		m.write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
		m.write("/srv/shop/compose.yaml", shopFile)
		m.write("/srv/shop/.env", "PORT=8080\n")
	}
	first.write("/home/pi/.node-red/flows.json", diceFlow)
	first.says("chown -R pi:pi /home/pi && cd /srv/shop && docker compose up -d")
	s.onAll("systemctl enable --now mosquitto redis-server") // as apt leaves them
	s.step("type the recipes", s.typeRecipes)

	all := []stock{
		{name: "mosquitto", client: "mosquitto_sub -h 10.77.0.11 -t door -C 1 | grep open"},
		{name: "redis-server", client: "redis-cli -h 10.77.0.12 -a secret get door | grep open"},
		{name: "unbound", client: "busybox nslookup -type=a mqtt.home.arpa 10.77.0.13 | grep 10.77.0.11"},
		{name: "nodered", client: "curl -fsS http://10.77.0.14:1880/dice | grep 6"},
		{name: "shop", client: "curl -fsS http://10.77.0.15:8080/"},
	}
	s.awaitClient(stock{name: "mosquitto", client: "mosquitto_pub -h 10.77.0.11 -q 1 --retain -t door -m open"})
	s.awaitClient(stock{name: "redis-server", client: "redis-cli -h 10.77.0.12 -a secret set door open | grep OK"})
	s.holder("shop").says("docker exec shop-worker-1 sh -c 'echo door >/orders/1'")
	s.served(all)
	for _, m := range standbys {
		for _, name := range []string{"mosquitto", "redis-server", "shop"} {
			// In its files or in its journal. A power cut may lose what has not arrived yet.
			m.soon("grep -rqsa door "+service.DataDir+"/"+name+" $(edgeraft service status "+name+" | grep -o 'data=[^ ]*' | cut -d= -f2)", "")
		}
	}
	s.step("power cut", func() {
		s.cutPower(first)
		s.served(all, standbys...)
		s.holder("shop", standbys...).says("docker exec shop-worker-1 cat /orders/1", "door")
	})
}
