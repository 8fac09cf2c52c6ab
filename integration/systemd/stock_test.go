package systemd

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// stock is a real program as its users install it.
type stock struct {
	name    string
	start   string // before edgeraft
	options string
	note    string // that service add has for it
	process string
	client  string
}

var stockUnits = []stock{
	{"mosquitto", "systemctl enable --now mosquitto", "--ip 10.77.0.71/24 --check tcp://localhost:1883", "/var/lib/mosquitto stays behind", "mosquitto",
		"mosquitto_pub -h 10.77.0.71 -q 1 -t door -m open"},
	{"redis-server", "systemctl enable --now redis-server", "--ip 10.77.0.72/24", "/var/lib/redis stays behind", "redis-server",
		"redis-cli -h 10.77.0.72 ping | grep PONG"},
	{"nginx", "systemctl enable --now nginx", "--ip 10.77.0.73/24 --check http://localhost/", "runs here", "nginx",
		"curl -fsS http://10.77.0.73/"},
	{"postgresql", "systemctl enable --now postgresql", "--ip 10.77.0.74/24", "/var/lib/postgresql stays behind", "postgres",
		"/usr/lib/postgresql/*/bin/psql -h 10.77.0.74 -U postgres -c 'select 1'"},
}

var stockProject = stock{"my-shop", "cd /srv/shop && docker compose up -d", "--compose /srv/shop/compose.yaml --ip 10.77.0.75/24", "shop_orders/_data stays behind", "httpd",
	"curl -fsS http://10.77.0.75:8080/ | grep hello"}

// shopFile has a published port, a container without root, a health check, a variable, and a container
// that needs time to stop.
const shopFile = `services:
  web:
    image: lab/busybox
    command: httpd -f -p 8080 -h /www
    user: "1000"
    restart: unless-stopped
    stop_signal: SIGKILL
    ports: ["${PORT}:8080"]
    depends_on: [worker]
    healthcheck:
      test: test ! -e /sick
      interval: 3s
      retries: 1
  worker:
    image: lab/busybox
    command: [sh, -c, 'word=saved; trap "[ ! -e /orders/slow ] || sleep 12; echo $$word >/orders/state; exit" TERM; echo working; sleep 100000 & wait']
    restart: unless-stopped
    stop_grace_period: 1m
    volumes: [orders:/orders]
volumes:
  orders:
`

// addStock protects services that run on the first device, and makes the others their standbys.
func (s *site) addStock(all []stock, options string) {
	s.t.Helper()
	for _, m := range s.machines {
		m.write("/srv/shop/compose.yaml", shopFile)
		m.write("/srv/shop/.env", "PORT=8080\n")
	}
	for _, p := range all {
		s.machines[0].says(p.start)
		s.t.Log(s.machines[0].says(fmt.Sprintf("edgeraft service add %s %s %s", p.name, p.options, options), p.note, "runs here"))
	}
	s.on(s.machines[1:], "edgeraft service add --all")
}

func (s *site) awaitClient(p stock) {
	s.t.Helper()
	lab.Eventually(s.t, p.name+" serves its client", siteTime, func() error {
		_, err := s.client(p.client)
		return paced(err)
	})
}

// served waits until all services run on these machines, and serve their clients.
func (s *site) served(all []stock, among ...*machine) {
	s.t.Helper()
	for _, p := range all {
		s.holder(p.name, among...)
		s.awaitClient(p)
	}
}

// gather moves all services to one machine, so that one fault hits them all.
func (s *site) gather(all []stock, on *machine) {
	s.t.Helper()
	for _, p := range all {
		s.holder(p.name)
		s.t.Log(s.machines[0].says("edgeraft service move " + p.name + " " + on.name()))
	}
	s.served(all)
}

// tokens changes with each restart by edgeraft and each failover.
func (s *site) tokens(all []stock) (text string) {
	s.t.Helper()
	for _, p := range all {
		found := s.awaitState(s.machines[0], p.name, "runs", func(found api.Service) bool { return found.State == api.ServiceRunning })
		text += fmt.Sprintln(p.name, found.DeviceName, found.Token)
	}
	return text
}

func processNames(all []stock) (names []string) {
	for _, p := range all {
		names = append(names, p.process)
	}
	return names
}

func TestStockServices(t *testing.T) {
	t.Parallel()
	for _, suite := range []string{oldest, newest} {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, suite)
			all := stockUnits
			if s.docker {
				all = append([]stock{stockProject}, all...)
			}
			// The TTL allows for a test machine on which many devices boot at once.
			s.step("add", func() { s.addStock(all, "--ttl 16s") })
			s.survive(all)
			if s.docker {
				s.step("Docker by hand", s.dockerByHand)
			}
		})
	}
}

func (s *site) survive(all []stock) {
	defer s.forbidOverlaps(processNames(all)...)()
	one, two, three := s.machines[0], s.machines[1], s.machines[2]
	s.step("reload, restart and reinstall", func() {
		s.served(all)
		three.soon("edgeraft status", "Everything is fine.")
		before := s.tokens(all)
		one.says("systemctl reload nginx mosquitto postgresql && systemctl restart redis-server postgresql")
		two.says("systemctl enable --now mosquitto redis-server nginx postgresql")
		s.on([]*machine{one, two}, "DEBIAN_FRONTEND=noninteractive dpkg --install /debs/*.deb")
		s.served(all)
		if after := s.tokens(all); after != before {
			s.t.Errorf("the services did not stay in place:\n%s\n%s", before, after)
		}
	})
	s.step("power cut", func() {
		s.cutPower(one)
		s.served(all, two, three)
		s.powerOn(one)
	})
	s.step("move", func() { s.gather(all, one) })
	s.step("pulled cable", func() {
		s.net.Unplug(one.i, true)
		s.served(all, two, three)
		s.net.Unplug(one.i, false)
		s.served(all)
	})
	s.step("reboot of all", func() {
		var off sync.WaitGroup
		for _, m := range s.machines {
			off.Go(m.powerOff)
		}
		off.Wait()
		s.powerOn(s.machines...)
		s.served(all)
		two.soon("edgeraft status", "Everything is fine.")
	})
}

func (s *site) dockerByHand() {
	const name, orders = "my-shop", "/var/lib/docker/volumes/shop_orders/_data"
	shop := []stock{stockProject}
	allowOverlaps := s.forbidOverlaps(stockProject.process)
	defer allowOverlaps()

	// The project's own stop time counts, and the dollar signs of its file keep their meaning.
	was := s.holder(name)
	was.says("cd "+orders+" && rm -f state && touch slow && edgeraft service move my-shop && rm slow && cat state", "saved")
	if out, err := was.sh("docker start shop-web-1"); err == nil {
		s.t.Errorf("a container starts on a standby: %s", out)
	}
	was.says("edgeraft service logs my-shop", "working")

	holder := s.holder(name)
	holder.says("docker exec -u 0 shop-web-1 touch /sick")
	was.soon("edgeraft service status my-shop", "failing on "+holder.name()+": the container web is unhealthy")
	was.says("edgeraft service stop my-shop")
	holder.says("docker rm shop-web-1 && edgeraft service start my-shop")

	// Neither the supervisor nor dockerd is needed to end the containers.
	holder = s.holder(name)
	holder.says("systemctl kill --signal=STOP --kill-whom=main docker edgeraft-service@my-shop")
	s.served(shop, without(s.machines, holder)...)
	holder.says("systemctl kill --signal=CONT --kill-whom=main docker")
	s.served(shop)
	allowOverlaps()

	standby := without(s.machines, s.holder(name))[0]
	_, _ = standby.sh("cd /srv/shop && docker compose up -d") // fails if the supervisor is faster
	standby.soon("edgeraft service status my-shop", "started by hand")
	standby.soon("! pgrep httpd && docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' shop-web-1", "no")
	standby.says("edgeraft service remove my-shop && docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' shop-web-1", "unless-stopped")
	if text := standby.says("cat /srv/shop/compose.yaml"); text != strings.TrimSpace(shopFile) {
		s.t.Errorf("the Compose file was changed:\n%s", text)
	}
	standby.write("/srv/proxy/compose.yaml", "services:\n  web:\n    image: lab/busybox\nnetworks:\n  default:\n    name: lan\n    external: true\n")
	standby.refuses("edgeraft service add proxy --compose /srv/proxy", "the external network lan is missing")
	standby.says("docker rmi --force lab/busybox")
	standby.refuses("edgeraft service add my-shop", "the image lab/busybox is missing")
	standby.refuses("echo '# older' >>/srv/shop/compose.yaml && edgeraft service add my-shop", "differs from the file")
}
