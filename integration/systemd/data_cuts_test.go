package systemd

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

var cutCount = flag.Int("cuts", 2, "the number of power cuts under MariaDB; the full form is 20")

// insertUnit commits a row each second on the device that runs MariaDB.
const insertUnit = `[Service]
ExecStart=/bin/sh -c 'while sleep 1; do mariadb shop -e "insert into beats values()" 2>/dev/null; done'
[Install]
WantedBy=multi-user.target
`

const shopTables = `create database shop; use shop;
create table beats(id serial, at timestamp default now());
create table orders(id serial, text blob) select seq as id, random_bytes(1000) as text from seq_1_to_10000`

func (m *Machine) number(line string) int {
	m.T.Helper()
	n, err := strconv.Atoi(m.Says(line))
	if err != nil {
		m.T.Fatal(err)
	}
	return n
}

// logRoom logs the figures of a service's saved states. It returns the size of the data, and the most room
// that edgeraft takes beside it on a device.
func (s *Site) logRoom(name, folder string) (data, most int) {
	data = s.Machines[0].number("du --summarize --bytes " + folder + " | cut -f 1")
	for _, m := range s.Machines {
		var room int
		lab.Eventually(s.T, "du on "+m.Name(), SiteTime, func() error { // files may vanish under it
			out, err := m.Shell("du --summarize --block-size=1 " + failover.DataDir)
			if err == nil {
				_, err = fmt.Sscan(out, &room)
			}
			return err
		})
		s.T.Logf("%s has %d bytes in %s", m.Name(), room, failover.DataDir)
		most = max(most, room)
	}
	list := s.Machines[0].Says("edgeraft data list " + name)
	s.T.Logf("%d bytes of data; %d saved states, of which %d are kept and %d only for export:\n%s",
		data, len(s.Machines[0].states(name)), strings.Count(list, "KEPT"), strings.Count(list, "only for export"), list)
	return data, most
}

// What power cuts leave of a busy database takes less room than one more copy, and needs no person.
func TestDatabaseThroughPowerCuts(t *testing.T) {
	t.Parallel()
	const name = "mariadb"
	s := NewSite(t, Newest)
	first := s.Machines[0]
	first.Says("systemctl start mariadb && mariadb -e '" + shopTables + "'")
	const checksum = "mariadb shop -Ne 'checksum table orders'"
	orders := first.Says(checksum)
	first.Says("edgeraft service add mariadb --data /var/lib/mysql", "runs here")
	for _, m := range s.Machines {
		m.Write("/etc/systemd/system/insert.service", insertUnit)
	}
	s.OnAll("systemctl enable --now insert")
	s.On(s.Machines[1:], "edgeraft service add mariadb")

	s.Holder(name)
	for _, saved := range first.states(name) {
		if saved.Reason == packstore.Initial { // the standbys' files from apt
			first.Says(fmt.Sprint("edgeraft data drop mariadb --yes --id ", saved.ID))
		}
	}

	const beats = "mariadb shop -Ne 'select count(*) from beats'"
	for cut := range *cutCount {
		s.step(fmt.Sprint("cut ", cut+1), func() {
			holder := s.Holder(name)
			had := holder.number(beats)
			s.AwaitCopies(name)
			holder.Soon(fmt.Sprintf("test $(%s) -gt %d", beats, had+1), "") // so that the holder may be ahead
			s.CutPower(holder)
			next := s.Holder(name, Without(s.Machines, holder)...)
			next.Says(checksum, orders)
			next.Says("mariadb shop -Ne 'check table beats'", "status\tOK")
			if has := next.number(beats); has < had {
				t.Errorf("%d rows were copied, and %d are left", had, has)
			}
			s.PowerOn(holder)
		})
	}
	s.Holder(name)
	if data, most := s.logRoom(name, "/var/lib/mysql"); most >= data {
		t.Errorf("a device has %d bytes beside %d bytes of data", most, data)
	}
	lab.Eventually(t, "no finding is left but the notes about the last seconds", settleTime, func() error {
		status, err := first.Status()
		for _, f := range status.Findings {
			if f.Code != api.WarningDataUnsent {
				err = fmt.Errorf("%+v", f)
			}
		}
		return Paced(err)
	})
}
