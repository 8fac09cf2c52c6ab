package systemd

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/data/replica"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// The titles of the recipes that bench/programs.sh types. TestRecipes types all others.
const (
	recipeHomeProject = "Home Assistant"
	recipeHomeUnit    = "Home Assistant as a unit"
	recipeZigbee      = "Zigbee2MQTT"
)

// page returns a page of the manual. It changes only the network of the addresses.
func (s *site) page(name string) string {
	text, err := os.ReadFile("../../docs/" + name)
	if err != nil {
		s.t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "192.168.1.", "10.77.0.")
}

// between returns the text of a page between two marks.
func (s *site) between(page, from, to string) string {
	_, text, found := strings.Cut(s.page(page), from)
	if !found {
		s.t.Fatalf("%s has no %q", page, from)
	}
	text, _, _ = strings.Cut(text, to)
	return text
}

func (s *site) typeRecipes() {
	for line := range strings.Lines(s.page("recipes.md")) {
		title, isTitle := strings.CutPrefix(strings.TrimSpace(line), "## ")
		if isTitle && !slices.Contains([]string{recipeHomeProject, recipeHomeUnit, recipeZigbee}, title) {
			s.typeRecipe(title)
		}
	}
}

// typeRecipe runs the commands of a section of docs/recipes.md as the user pi.
func (s *site) typeRecipe(title string) {
	places := map[string][]*machine{"# on each device": s.machines, "# on the first device": s.machines[:1], "# on each standby": s.machines[1:]}
	for i, block := range strings.Split(s.between("recipes.md", "\n## "+title+"\n", "\n## "), "```\n") {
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
			said := s.on(where, "runuser --login pi --command "+format.Quoted(line))
			s.t.Logf("$ %s\n%s", line, said[0])
		}
	}
}

// awaitCopies waits until the standbys have all changes up to now. A power cut may lose later ones.
func (s *site) awaitCopies(name string) {
	holder := s.holder(name)
	found := s.awaitState(holder, name, "has two standbys", func(found api.Service) bool { return len(found.Standbys) == 2 })
	agent := holder.client()
	defer agent.Close()
	now := time.Now()
	for _, b := range found.Standbys {
		lab.Eventually(s.t, b.DeviceName+" has the data of "+name, siteTime, func() error {
			holder.says("date >" + found.Spec.Data[0] + "/mark")
			has, err := replica.Describe(s.t.Context(), agent, name, b.Device)
			if err == nil && !has.Time.After(now) {
				err = fmt.Errorf("its copy is from %v", has.Time)
			}
			return paced(err)
		})
	}
}

// The clients of the recipes. Each takes a command as its last word.
const (
	psqlShop    = "/usr/lib/postgresql/*/bin/psql postgresql://shop:secret@10.77.0.21/shop -c "
	mariadbShop = "mariadb -h 10.77.0.22 -u shop -psecret shop -e "
	smbShare    = "smbclient //10.77.0.24/share -U pi%secret -c "
)

func TestRecipes(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	first, standbys := s.machines[0], s.machines[1:]
	s.installNodeRED()
	for _, m := range s.machines {
		m.write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
		m.write("/srv/shop/compose.yaml", shopFile)
		m.write("/srv/shop/.env", "PORT=8080\n")
		m.write("/srv/shop/compose.override.yaml", "services:\n  worker:\n    volumes: [./uploads:/uploads]\n")
	}
	first.write("/home/pi/.node-red/flows.json", diceFlow)
	first.says("chown -R pi:pi /home/pi && cd /srv/shop && docker compose up -d")
	s.onAll("systemctl enable --now mosquitto redis-server postgresql mariadb nginx smbd") // as apt leaves them
	s.step("type the recipes", s.typeRecipes)
	s.step("the examples of the README", func() {
		s.holder("shop")
		t.Log(first.says("edgeraft service test shop", "ran on each standby"))
		const curl = "curl --unix-socket /run/edgeraft/edgeraft.sock "
		first.says("systemd-run sh -c 'edgeraft watch >/root/cli & " + curl + "-N http://edgeraft/v1/watch >/root/curl'")
		lab.Eventually(t, "both watchers get the proposals", siteTime, func() error {
			standbys[0].says("edgeraft propose 'close the valve' && " + curl + "--data 'open the valve' http://edgeraft/v1/propose")
			_, err := first.sh("grep 'open the valve' /root/cli && grep 'close the valve' /root/curl")
			return paced(err)
		})
	})

	all := []stock{
		{name: "mosquitto", client: "mosquitto_sub -h 10.77.0.11 -t door -C 1 | grep open"},
		{name: "redis-server", client: "redis-cli -h 10.77.0.12 -a secret get door | grep open"},
		{name: "unbound", client: "busybox nslookup -type=a mqtt.home.arpa 10.77.0.13 | grep 10.77.0.11"},
		{name: "nodered", client: "curl -fsS http://10.77.0.14:1880/dice | grep 6"},
		{name: "shop", client: "curl -fsS http://10.77.0.15:8080/"},
		{name: "postgresql", client: psqlShop + "'select * from doors' | grep open"},
		{name: "mariadb", client: mariadbShop + "'select * from doors' | grep open"},
		{name: "nginx", client: "curl -fsS http://10.77.0.23/hours.txt | grep Open"},
	}
	const fill = `"create table if not exists doors (state text); insert into doors values ('open')"`
	s.awaitClient(stock{name: "postgresql", client: psqlShop + fill})
	s.awaitClient(stock{name: "mariadb", client: mariadbShop + fill})
	standbys[0].soon(smbShare+"'put /etc/hostname letter'", "")
	s.awaitClient(stock{name: "mosquitto", client: "mosquitto_pub -h 10.77.0.11 -q 1 --retain -t door -m open"})
	s.awaitClient(stock{name: "redis-server", client: "redis-cli -h 10.77.0.12 -a secret set door open | grep OK"})
	s.holder("shop").says("docker exec shop-worker-1 sh -c 'echo photo >/uploads/1; echo door >/orders/1'")
	s.served(all)
	s.holder("mosquitto").soon("grep door /var/lib/mosquitto/mosquitto.db", "") // by autosave_interval
	for _, name := range []string{"mosquitto", "redis-server", "shop", "postgresql", "mariadb", "nginx", "smbd"} {
		s.awaitCopies(name)
	}
	s.step("power cut", func() {
		s.cutPower(first)
		s.served(all, standbys...)
		s.holder("shop", standbys...).says("docker exec shop-worker-1 cat /orders/1 /uploads/1", "door\nphoto")
		s.holder("smbd", standbys...)
		standbys[1].soon(smbShare+"'get letter -'", standbys[0].name())
	})
}
