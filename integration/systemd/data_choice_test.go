package systemd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/replica"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/service"
)

// history returns the saved states of a service on all devices.
func (m *machine) states(name string) []replica.Saved {
	m.t.Helper()
	var list struct{ History []replica.Saved }
	if err := json.Unmarshal([]byte(m.must("edgeraft", "data", "list", name, "--json")), &list); err != nil {
		m.t.Fatal(err)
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
	s := newSite(t, newest)
	kitchen, attic, cellar := s.machines[0], s.machines[1], s.machines[2]
	s.onAll("systemctl enable --now redis-server") // as apt leaves it
	// The keys are only in memory until Redis stops.
	kitchen.says(`seq 2000 | sed 's/.*/set key& value&/' | redis-cli >/dev/null`)

	s.step("the question", func() {
		attic.refuses(add+" --data auto", "has found no file in /var/lib/redis")
		attic.says(add+" --ip 10.77.0.12 --data /var/lib/redis --max-loss 10s", "runs here")
		cellar.says(add, "ready standby")
		out, err := kitchen.sh(add)
		if t.Log(out); err == nil || strings.Count(out, "last changed") != 2 || !strings.Contains(out, add+" --if-more-data own") {
			t.Fatalf("without a terminal it should fail, and show both sides and the commands: %v", err)
		}
		kitchen.refuses(answering("later", add), "no data was changed")
		kitchen.says("grep -c key2000 /var/lib/redis/dump.rdb")
	})
	s.step("the wrong answer, and back", func() {
		kitchen.says(answering("service", add), "ready standby")
		cellar.says("test \"$(" + keys + ")\" = '0 keys'")
		states := cellar.states(name)
		i := slices.IndexFunc(states, func(saved replica.Saved) bool {
			return saved.Kept && saved.Reason == history.OwnData && saved.DeviceName == kitchen.name()
		})
		if t.Log(cellar.says("edgeraft data list "+name, "KEPT")); i < 0 {
			t.Fatal("the keys are no kept state")
		}
		attic.says("redis-cli set unsaved-word 1")
		cellar.says(fmt.Sprintf("edgeraft data restore %s --yes --id %d && %s", name, states[i].ID, keys), "2000 keys")
		kitchen.says("grep -r unsaved-word " + service.DataStateDir(name)) // Redis has saved it, and the restoring device has got that
		s.holder(name)
	})
	s.step("the only current copy", func() {
		s.cutPower(cellar)
		attic.says("edgeraft service remove "+name, "newest data on device-1")
		kitchen.says("redis-cli set last word && redis-cli save")
		kitchen.soon("edgeraft data list "+name+" | grep -c ': current' | grep -x 0", "")
		const only = "has the only current copy"
		kitchen.refuses("edgeraft service remove "+name, only)
		attic.refuses("edgeraft members remove device-1", only)
		attic.says(add, "ready standby")
	})
	s.step("the end of failover", func() {
		const end = "edgeraft service remove " + name + " --keep-running"
		attic.refuses(end, "runs on device-1")
		kitchen.says("systemctl disable redis-server && redis-cli set unsaved word")
		t.Log(kitchen.says(end, "runs here without edgeraft", "10.77.0.12 is gone", "device-2", "device-3", "is enabled now"))
		kitchen.says("redis-cli dbsize; systemctl is-enabled redis-server", "2002\nenabled")
		s.powerOn(cellar)
		for _, m := range []*machine{attic, cellar} {
			m.soon("edgeraft service", "the cluster has no such service")
			m.says("systemctl start redis-server; ! redis-cli ping")
		}
		s.awaitState(kitchen, name, "has former standbys", func(found api.Service) bool {
			return slices.ContainsFunc(found.Standbys, func(b api.Standby) bool { return strings.HasPrefix(b.Reason, service.Undefined) })
		})
		kitchen.refuses("edgeraft service add "+name+" --data /var/lib/redis", "would start on the older data of")
		attic.says("systemctl disable redis-server && edgeraft service remove " + name + " && ! redis-cli ping")
		kitchen.says("dpkg --purge edgeraft && test -d "+service.DataStateDir(name)+" && redis-cli dbsize", service.DataDir+" stays", "2002")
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
	s := newSite(t, newest)
	kitchen, attic := s.machines[0], s.machines[1]
	for _, m := range s.machines[:2] {
		m.write("/srv/blog/compose.yaml", file)
		m.write("/srv/blog/www/index.html", "stock")
	}
	kitchen.write("/srv/blog/www/index.html", strings.Repeat("years of posts\n", 1000))
	attic.says("edgeraft service add blog --compose /srv/blog/compose.yaml --data /srv/blog/www && edgeraft service stop blog")
	kitchen.says("edgeraft service add blog --if-more-data own", "more data than blog")
	kitchen.says("edgeraft service start blog")
	s.holder("blog", kitchen, attic)
	attic.says("edgeraft service move blog device-2")
	attic.soon("curl -fsS localhost", "years of posts")
	s.awaitState(attic, "blog", "has a standby", service.HasStandby)
	attic.says("edgeraft service pin blog && edgeraft service remove blog --keep-running", "runs here without edgeraft")
	attic.soon("curl -fsS localhost", "years of posts")
	attic.says("docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' blog-web-1", "unless-stopped")
	kitchen.says("edgeraft service remove blog && ! curl -fsS localhost", "docker compose up -d")
}
