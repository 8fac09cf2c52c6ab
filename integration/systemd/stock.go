package systemd

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Stock is a real program as its users install it.
type Stock struct {
	Name    string
	Start   string // before edgeraft
	Options string
	Left    string // the folder whose data stays behind, unless Options copies it
	Note    string // that service add has for it
	Process string
	Client  string
}

var StockUnits = []Stock{
	{
		Name:    "mosquitto",
		Start:   "systemctl enable --now mosquitto",
		Options: "--ip 10.77.0.71/24 --check tcp://localhost:1883",
		Note:    "/var/lib/mosquitto stays behind",
		Left:    "/var/lib/mosquitto",
		Process: "mosquitto",
		Client:  "mosquitto_pub -h 10.77.0.71 -q 1 -t door -m open",
	},
	{
		Name:    "redis-server",
		Start:   "systemctl enable --now redis-server",
		Options: "--ip 10.77.0.72/24",
		Note:    "/var/lib/redis stays behind",
		Left:    "/var/lib/redis",
		Process: "redis-server",
		Client:  "redis-cli -h 10.77.0.72 ping | grep PONG",
	},
	{
		Name:    "nginx",
		Start:   "systemctl enable --now nginx",
		Options: "--ip 10.77.0.73/24 --check http://localhost/",
		Note:    "runs here",
		Left:    "/var/www/html",
		Process: "nginx",
		Client:  "curl -fsS http://10.77.0.73/",
	},
	{
		Name:    "postgresql",
		Start:   "systemctl enable --now postgresql",
		Options: "--ip 10.77.0.74/24",
		Note:    "/var/lib/postgresql stays behind",
		Left:    "/var/lib/postgresql",
		Process: "postgres",
		Client:  "/usr/lib/postgresql/*/bin/psql -h 10.77.0.74 -U postgres -c 'select 1'",
	},
}

var StockProject = Stock{
	Name:    "my-shop",
	Start:   "cd /srv/shop && docker compose up -d",
	Options: "--compose /srv/shop/compose.yaml --ip 10.77.0.75/24",
	Note:    "shop_orders/_data stays behind",
	Left:    "/var/lib/docker/volumes/shop_orders",
	Process: "httpd",
	Client:  "curl -fsS http://10.77.0.75:8080/ | grep hello",
}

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

// AddStock protects services that run on the first device, and makes the others their standbys.
func (s *Site) AddStock(all []Stock, options string) {
	s.T.Helper()
	for _, m := range s.Machines {
		m.Write("/srv/shop/compose.yaml", shopFile)
		m.Write("/srv/shop/.env", "PORT=8080\n")
	}
	for _, p := range all {
		s.Machines[0].Says(p.Start)
		if p.Left != "" {
			p.Options += " --accept " + p.Left
		}
		s.T.Log(s.Machines[0].Says(fmt.Sprintf("edgeraft service add %s %s %s", p.Name, p.Options, options), p.Note, "runs here"))
	}
	s.On(s.Machines[1:], "edgeraft service add --all")
}

func (s *Site) AwaitClient(p Stock) {
	s.T.Helper()
	lab.Eventually(s.T, p.Name+" serves its client", SiteTime, func() error {
		_, err := s.Client(p.Client)
		return Paced(err)
	})
}

// served waits until all services run on these machines, and serve their clients.
func (s *Site) served(all []Stock, among ...*Machine) {
	s.T.Helper()
	for _, p := range all {
		s.Holder(p.Name, among...)
		s.AwaitClient(p)
	}
}

// gather moves all services to one machine, so that one fault hits them all.
func (s *Site) gather(all []Stock, on *Machine) {
	s.T.Helper()
	for _, p := range all {
		s.Holder(p.Name)
		s.T.Log(s.Machines[0].Says("edgeraft service move " + p.Name + " " + on.Name()))
	}
	s.served(all)
}

// tokens changes with each restart by edgeraft and each failover.
func (s *Site) tokens(all []Stock) (text string) {
	s.T.Helper()
	for _, p := range all {
		found := s.AwaitState(s.Machines[0], p.Name, "runs", func(found api.Service) bool { return found.State == api.ServiceRunning })
		text += fmt.Sprintln(p.Name, found.DeviceName, found.Token)
	}
	return text
}

func ProcessNames(all []Stock) (names []string) {
	for _, p := range all {
		names = append(names, p.Process)
	}
	return names
}

// identities changes when a program of a machine starts anew.
func (m *Machine) identities(all []Stock) (text string) {
	m.T.Helper()
	for _, p := range all {
		text += p.Name + " " + m.Says("pgrep --oldest --exact "+p.Process) + "\n"
	}
	return text
}

// KeepsProcesses checks that the services of a machine go on with their processes and tokens after a fault.
func (s *Site) KeepsProcesses(m *Machine, all []Stock, fault func()) {
	s.T.Helper()
	s.served(all)
	before := s.tokens(all) + m.identities(all)
	fault()
	s.served(all)
	if after := s.tokens(all) + m.identities(all); after != before {
		s.T.Errorf("the services did not go on:\n%s\n%s", before, after)
	}
}
