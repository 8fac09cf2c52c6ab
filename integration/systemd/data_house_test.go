package systemd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var houseCuts = flag.Int("house-cuts", 1, "the number of power cuts of the whole house; the full form is 20")

const (
	// The devices boot up to bootSpread apart, and get their addresses up to dhcpSpread apart.
	bootSpread = 20 * time.Second
	dhcpSpread = 4 * time.Second
)

// notesProgram is a service that commits five rows a second to SQLite, and logs each commit.
const notesProgram = `import sqlite3, time
db = sqlite3.connect("/srv/notes/db", isolation_level=None)
db.executescript("pragma journal_mode=wal; pragma synchronous=full; create table if not exists writes(id)")
log = open("/var/log/acknowledged-notes", "a", buffering=1)
while True:
    id = time.time_ns()
    db.execute("insert into writes values(?)", (id,))
    print(id, file=log)
    time.sleep(0.2)
`

// clientScript does the same for the servers that run on its device.
const clientScript = `while sleep 0.2; do
	id=$(date +%s%N)
	[ "$(redis-cli sadd writes $id 2>&1)" != 1 ] || echo $id >>/var/log/acknowledged-redis-server
	` + psql + `"insert into writes values($id)" >/dev/null 2>&1 && echo $id >>/var/log/acknowledged-postgresql
done`

// houseServices has the folder of each service, and the command that lists its writes.
var houseServices = []struct{ name, folder, list string }{
	{"postgresql", "/var/lib/postgresql", psql + "'select id from writes'"},
	{"redis-server", "/var/lib/redis", "redis-cli -e smembers writes"},
	{"notes", "/srv/notes", "sqlite3 -readonly /srv/notes/db 'select id from writes'"},
}

// newHouse returns a site whose first device runs three databases, each with a virtual IP and under writes.
func newHouse(t *testing.T) *Site {
	s := NewSite(t, Newest)
	for _, m := range s.Machines {
		m.Write("/usr/local/bin/notes.py", notesProgram)
		m.Write("/usr/local/bin/client.sh", clientScript)
		m.Write("/etc/systemd/system/notes.service", "[Service]\nExecStart=/usr/bin/python3 /usr/local/bin/notes.py\n")
		m.Write("/etc/systemd/system/client.service", "[Service]\nExecStart=/bin/sh /usr/local/bin/client.sh\n[Install]\nWantedBy=multi-user.target\n")
	}
	s.OnAll(`mkdir /srv/notes && printf 'appendonly yes\nappendfsync always\n' >>/etc/redis/redis.conf &&
		sed -i 's/scram-sha-256/trust/' /etc/postgresql/*/main/pg_hba.conf && systemctl disable docker.service docker.socket containerd &&
		systemctl enable --now client`)
	first := s.Machines[0]
	first.Says("systemctl start redis-server postgresql notes")
	first.Soon(psql+"'create table writes(id bigint)'", "")
	for i, service := range houseServices {
		first.Says(fmt.Sprintf("edgeraft service add %s --data %s --ip 10.77.0.%d/24", service.name, service.folder, 40+i), "runs here")
	}
	s.On(s.Machines[1:], "edgeraft service add --all")
	return s
}

// awaitWrites waits until each service has ready standbys, and has acknowledged a new write.
func (s *Site) awaitWrites() {
	for _, service := range houseServices {
		holder := s.Holder(service.name)
		holder.Soon(fmt.Sprintf("test $(tail -n 1 /var/log/acknowledged-%s) -gt %d", service.name, time.Now().UnixNano()), "")
	}
}

// acknowledgedOn reads the log of a service's writes from a machine, which may be off.
func (s *Site) acknowledgedOn(m *Machine, name string) []string {
	text, err := os.ReadFile(filepath.Join(m.Dir, "upper/var/log/acknowledged-"+name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.T.Fatal(err)
	}
	return strings.Fields(string(text))
}

// expectNoLoss checks that each service runs among some machines, and has each write that it has ever acknowledged.
func (s *Site) expectNoLoss(among ...*Machine) {
	s.T.Helper()
	for _, service := range houseServices {
		holder := s.Holder(service.name, among...)
		var acknowledged []string
		for _, m := range s.Machines {
			acknowledged = append(acknowledged, s.acknowledgedOn(m, service.name)...)
		}
		holder.Soon(service.list, "")
		stored := strings.Fields(holder.Says(service.list))
		slices.Sort(stored)
		lost := slices.DeleteFunc(slices.Clone(acknowledged), func(id string) bool {
			_, found := slices.BinarySearch(stored, id)
			return found
		})
		s.T.Logf("%s runs on %s, and has lost %d of %d writes", service.name, holder.Name(), len(lost), len(acknowledged))
		if len(lost) > 0 || len(acknowledged) == 0 {
			s.T.Fatalf("%s has lost %v:\n%s", service.name, lost, holder.Says("edgeraft status; edgeraft data list "+service.name))
		}
	}
}

// bootBeforeRouter boots the machines without an IPv4 address. The slowest one boots last, and gets its address last.
// The others boot within spread. The router returns as soon as the cluster has formed over link-local addresses.
func (s *Site) bootBeforeRouter(slowest *Machine, spread time.Duration) {
	for _, m := range s.Machines {
		lab.Eventually(s.T, m.Name()+" is off", SiteTime, func() error { return s.removeGroups(m.Number) })
		s.Net.Renumber(m.Number)
	}
	s.stagger("boots", spread, slowest, bootSpread, func(m *Machine) {
		s.Net.Unplug(m.Number, false)
		m.start()
	})
	s.awaitEachHearsAll()
	s.stagger("gets its address", dhcpSpread, slowest, dhcpSpread, func(m *Machine) { s.Net.Renumber(m.Number, s.Net.Addr(m.Number)+"/24") })
	for _, m := range s.Machines {
		m.awaitUp()
	}
}

// stagger does something to the slowest machine after the time last, and to each other one within spread.
func (s *Site) stagger(what string, spread time.Duration, slowest *Machine, last time.Duration, do func(*Machine)) {
	delays := map[*Machine]time.Duration{slowest: last}
	for _, m := range Without(s.Machines, slowest) {
		delays[m] = rand.N(spread)
	}
	inOrder := slices.SortedFunc(maps.Keys(delays), func(a, b *Machine) int { return cmp.Compare(delays[a], delays[b]) })
	began := time.Now()
	for _, m := range inOrder {
		time.Sleep(delays[m] - time.Since(began)) // the delays are the fault under test
		do(m)
		s.T.Logf("%s: %s %s", time.Now().Format("15:04:05.000"), m.Name(), what)
	}
}

// awaitEachHearsAll waits until the agent of each machine counts all members as alive. Its supervisors may not run yet.
func (s *Site) awaitEachHearsAll() {
	for _, m := range s.Machines {
		lab.Eventually(s.T, m.Name()+" hears all", SiteTime, func() error {
			if err := m.findSystemd(); err != nil {
				return err
			}
			status, err := m.Status()
			if err != nil {
				return err
			}
			if status.Cluster.Leader == "" || slices.ContainsFunc(status.Members, func(other api.Member) bool { return other.State != api.MemberAlive }) {
				return fmt.Errorf("its leader is %q, and its members are %+v", status.Cluster.Leader, status.Members)
			}
			return nil
		})
	}
}

// The last holder has writes that no standby has. They survive a power cut of the house, however late it boots before
// the router, and also a shutdown of the house from which it does not return.
func TestHouseLosesNoWrite(t *testing.T) {
	t.Parallel()
	s := newHouse(t)
	for cut := range *houseCuts {
		s.step(fmt.Sprint("cut ", cut+1), func() {
			s.awaitWrites()
			for _, m := range s.Machines {
				s.CutPower(m)
			}
			spread := bootSpread
			if cut%4 == 0 {
				spread = time.Second // the standbys have a quorum, and the lock expires, before the last holder boots
			}
			s.bootBeforeRouter(s.Machines[[]int{0, 1, 0, 2}[cut%4]], spread)
			s.expectNoLoss()
		})
	}
	s.step("shutdown", func() {
		s.awaitWrites()
		var all sync.WaitGroup
		for _, m := range s.Machines {
			all.Go(m.powerOff)
		}
		all.Wait()
		s.PowerOn(s.Machines[1:]...)
		s.Machines[1].Soon("edgeraft drain device-1", "") // or the standbys would wait for its boot
		s.expectNoLoss(s.Machines[1:]...)
	})
}
