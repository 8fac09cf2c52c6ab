package systemd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/service"
)

// history returns the saved states of a service on all devices.
func (m *Machine) states(name string) []replica.Saved {
	m.T.Helper()
	var list struct{ History []replica.Saved }
	if err := json.Unmarshal([]byte(m.must("edgeraft", "data", "list", name, "--json")), &list); err != nil {
		m.T.Fatal(err)
	}
	return list.History
}

// answering returns a command line that types an answer on the terminal of a command.
func answering(answer, line string) string {
	return fmt.Sprintf("echo %s | script --quiet --return --command '%s' /dev/null", answer, line)
}

// Redis is first added on a device without its keys. They survive that, each answer to the question, and
// the end of failover.
func TestWrongFirstDevice(t *testing.T) {
	t.Parallel()
	const (
		name = "redis-server"
		add  = "edgeraft service add " + name
		keys = "echo $(redis-cli -h 10.77.0.12 dbsize) keys"
	)
	s := NewSite(t, Newest)
	kitchen, attic, cellar := s.Machines[0], s.Machines[1], s.Machines[2]
	s.OnAll("systemctl enable --now redis-server") // as apt leaves it
	// The keys are only in memory until Redis stops.
	kitchen.Says(`seq 2000 | sed 's/.*/set key& value&/' | redis-cli >/dev/null`)

	s.step("the question", func() {
		attic.refuses(add+" --data auto", "has found no file in /var/lib/redis")
		attic.Says(add+" --ip 10.77.0.12 --data /var/lib/redis --max-loss 10s", "runs here")
		cellar.Says(add, "ready standby")
		out, err := kitchen.Shell(add)
		if t.Log(out); err == nil || strings.Count(out, "last changed") != 2 || !strings.Contains(out, add+" --if-more-data own") {
			t.Fatalf("without a terminal it should fail, and show both sides and the commands: %v", err)
		}
		kitchen.refuses(answering("later", add), "no data was changed")
		kitchen.Says("grep -c key2000 /var/lib/redis/dump.rdb")
	})
	s.step("the wrong answer, and back", func() {
		kitchen.Says(answering("service", add), "ready standby")
		cellar.Says("test \"$(" + keys + ")\" = '0 keys'")
		states := cellar.states(name)
		i := slices.IndexFunc(states, func(saved replica.Saved) bool {
			return saved.Kept && saved.Reason == packstore.OwnData && saved.DeviceName == kitchen.Name()
		})
		if t.Log(cellar.Says("edgeraft data list "+name, "KEPT")); i < 0 {
			t.Fatal("the keys are no kept state")
		}
		attic.Says("redis-cli set unsaved-word 1")
		cellar.Says(fmt.Sprintf("edgeraft data restore %s --yes --id %d && %s", name, states[i].ID, keys), "2000 keys")
		kitchen.Says("grep -r unsaved-word " + failover.DataStateDir(name)) // Redis has saved it, and the restoring device has got that
		s.Holder(name)
	})
	s.step("the only current copy", func() {
		s.CutPower(cellar)
		attic.Says("edgeraft service remove "+name, "newest data on device-1")
		kitchen.Says("redis-cli set last word && redis-cli save")
		kitchen.Soon("edgeraft data list "+name+" | grep -c ': current' | grep -x 0", "")
		const only = "has the only current copy"
		kitchen.refuses("edgeraft service remove "+name, only)
		attic.refuses("edgeraft members remove device-1", only)
		attic.Says(add, "ready standby")
	})
	s.step("the end of failover", func() {
		const end = "edgeraft service remove " + name + " --keep-running"
		attic.refuses(end, "runs on device-1")
		kitchen.Says("systemctl disable redis-server && redis-cli set unsaved word")
		t.Log(kitchen.Says(end, "runs here without edgeraft", "10.77.0.12 is gone", "device-2", "device-3", "is enabled now"))
		kitchen.Says("redis-cli dbsize; systemctl is-enabled redis-server", "2002\nenabled")
		s.PowerOn(cellar)
		for _, m := range []*Machine{attic, cellar} {
			m.Soon("edgeraft service", "the cluster has no such service")
			m.Says("systemctl start redis-server; ! redis-cli ping")
		}
		s.AwaitState(kitchen, name, "has former standbys", func(found api.Service) bool {
			return slices.ContainsFunc(found.Standbys, func(b api.Standby) bool { return strings.HasPrefix(b.Reason, "the cluster has no such service") })
		})
		kitchen.refuses("edgeraft service add "+name+" --data /var/lib/redis", "would start on the older data of")
		attic.Says("systemctl disable redis-server && edgeraft service remove " + name + " && ! redis-cli ping")
		kitchen.Says("dpkg --purge edgeraft && test -d "+failover.DataStateDir(name)+" && redis-cli dbsize", failover.DataDir+" stays", "2002")
	})
}

// A standby's own data replaces that of a stopped Compose project, which then leaves edgeraft.
func TestOwnDataOfProject(t *testing.T) {
	t.Parallel()
	const file = `services:
  web:
    image: lab/busybox
    command: [httpd, -f, -h, /www]
    stop_signal: SIGKILL
    restart: unless-stopped
    network_mode: host
    volumes: [./www:/www]
`
	s := NewSite(t, Newest)
	kitchen, attic := s.Machines[0], s.Machines[1]
	for _, m := range s.Machines[:2] {
		m.Write("/srv/blog/compose.yaml", file)
		m.Write("/srv/blog/www/index.html", "stock")
	}
	kitchen.Write("/srv/blog/www/index.html", strings.Repeat("years of posts\n", 1000))
	attic.Says("edgeraft service add blog --compose /srv/blog/compose.yaml --data /srv/blog/www && edgeraft service stop blog")
	kitchen.Says("edgeraft service add blog --if-more-data own", "more data than blog")
	kitchen.Says("edgeraft service start blog")
	s.Holder("blog", kitchen, attic)
	attic.Says("edgeraft service move blog device-2")
	attic.Soon("curl -fsS localhost", "years of posts")
	s.AwaitState(attic, "blog", "has a standby", service.HasStandby)
	attic.Says("edgeraft service pin blog && edgeraft service remove blog --keep-running", "runs here without edgeraft")
	attic.Soon("curl -fsS localhost", "years of posts")
	attic.Says("docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' blog-web-1", "unless-stopped")
	kitchen.Says("edgeraft service remove blog && ! curl -fsS localhost", "docker compose up -d")
}
