package systemd

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

func (s *Site) typeRecipes() {
	for line := range strings.Lines(s.page("failover/recipes.md")) {
		title, isTitle := strings.CutPrefix(strings.TrimSpace(line), "## ")
		if isTitle && !slices.Contains([]string{RecipeHomeProject, RecipeHomeUnit, RecipeZigbee}, title) {
			s.TypeRecipe(title)
		}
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
	s := NewSite(t, Newest)
	first, standbys := s.Machines[0], s.Machines[1:]
	s.installNodeRED()
	for _, m := range s.Machines {
		m.Write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
		m.Write("/srv/shop/compose.yaml", shopFile)
		m.Write("/srv/shop/.env", "PORT=8080\n")
		m.Write("/srv/shop/compose.override.yaml", "services:\n  worker:\n    volumes: [./uploads:/uploads]\n")
	}
	first.Write("/home/pi/.node-red/settings.js", "module.exports = {\n}\n") // without flowFile, as before Node-RED 2
	first.Write("/home/pi/.node-red/flows_"+first.Name()+".json", diceFlow)
	first.Says("chown -R pi:pi /home/pi && cd /srv/shop && docker compose up -d")
	s.OnAll("systemctl enable --now mosquitto redis-server postgresql mariadb nginx smbd") // as apt leaves them
	first.Soon("redis-cli set before kept", "OK")
	s.step("type the recipes", s.typeRecipes)
	s.Holder("redis-server").Soon("redis-cli -a secret get before", "kept")
	s.step("the examples of the README", func() {
		s.Holder("shop")
		t.Log(first.Says("edgeraft service test shop", "ran on each standby"))
		const curl = "curl --unix-socket /run/edgeraft/edgeraft.sock "
		first.Says("systemd-run sh -c 'edgeraft watch >/root/cli & " + curl + "-N http://edgeraft/v1/watch >/root/curl'")
		lab.Eventually(t, "both watchers get the proposals", SiteTime, func() error {
			standbys[0].Says("edgeraft propose 'close the valve' && " + curl + "--data 'open the valve' http://edgeraft/v1/propose")
			_, err := first.Shell("grep 'open the valve' /root/cli && grep 'close the valve' /root/curl")
			return Paced(err)
		})
	})

	all := []Stock{
		{Name: "mosquitto", Client: "mosquitto_sub -h 10.77.0.11 -t door -C 1 | grep open"},
		{Name: "redis-server", Client: "redis-cli -h 10.77.0.12 -a secret get door | grep open"},
		{Name: "unbound", Client: "busybox nslookup -type=a mqtt.home.arpa 10.77.0.13 | grep 10.77.0.11"},
		{Name: "nodered", Client: "curl -fsS http://10.77.0.14:1880/dice | grep 6"},
		{Name: "shop", Client: "curl -fsS http://10.77.0.15:8080/"},
		{Name: "postgresql", Client: psqlShop + "'select * from doors' | grep open"},
		{Name: "mariadb", Client: mariadbShop + "'select * from doors' | grep open"},
		{Name: "nginx", Client: "curl -fsS http://10.77.0.23/hours.txt | grep Open"},
	}
	const fill = `"create table if not exists doors (state text); insert into doors values ('open')"`
	s.AwaitClient(Stock{Name: "postgresql", Client: psqlShop + fill})
	s.AwaitClient(Stock{Name: "mariadb", Client: mariadbShop + fill})
	standbys[0].Soon(smbShare+"'put /etc/hostname letter'", "")
	s.AwaitClient(Stock{Name: "mosquitto", Client: "mosquitto_pub -h 10.77.0.11 -q 1 --retain -t door -m open"})
	s.AwaitClient(Stock{Name: "redis-server", Client: "redis-cli -h 10.77.0.12 -a secret set door open | grep OK"})
	s.Holder("shop").Says("docker exec shop-worker-1 sh -c 'echo photo >/uploads/1; echo door >/orders/1'")
	s.served(all)
	s.Holder("mosquitto").Soon("grep door /var/lib/mosquitto/mosquitto.db", "") // by autosave_interval
	for _, name := range []string{"mosquitto", "redis-server", "shop", "postgresql", "mariadb", "nginx", "smbd"} {
		s.AwaitCopies(name)
	}
	s.step("power cut", func() {
		s.CutPower(first)
		s.served(all, standbys...)
		s.Holder("shop", standbys...).Says("docker exec shop-worker-1 cat /orders/1 /uploads/1", "door\nphoto")
		s.Holder("smbd", standbys...)
		standbys[1].Soon(smbShare+"'get letter -'", standbys[0].Name())
	})
}
