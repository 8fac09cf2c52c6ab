package systemd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// ledgerScript counts. It notes a number in its data folder once the cluster has acknowledged it.
const ledgerScript = `#!/bin/sh
n=0
while :; do
	n=$((n + 1))
	if edgeraft put "ledger/$n" "$n" >/dev/null; then echo "$n" >>/srv/ledger/acknowledged; fi
	sleep 0.2
done
`

var ledger = Stock{Name: "ledger", Process: "ledger", Client: "ping -c 1 10.77.0.75"}

// newLedgerSite has three devices with the package of the last release, and with what Debian offers for automatic upgrades.
// Their owner has edited edgeraft.toml, and lets needrestart restart services without a question, as Ubuntu does.
func newLedgerSite(t *testing.T) *Site {
	NeedSystemd(t)
	s := &Site{T: t, Net: lab.New(t, clientDevice)}
	s.Root = lab.DebianRoot(t, Oldest, "minbase", slices.Concat(Packages, []string{"unattended-upgrades", "needrestart", "iputils-ping"})...)
	deb := lab.ReleasePackage(t, lab.LastRelease)
	for i := range 3 {
		s.Machines = append(s.Machines, s.NewMachine(i+1))
	}
	s.PowerOn(s.Machines...)
	for _, m := range s.Machines {
		m.InstallPackage(deb)
		m.Write("/etc/needrestart/conf.d/automatic.conf", "$nrconf{restart} = 'a';\n")
		m.Write("/usr/local/bin/tell-me", "#!/bin/sh\nenv | grep ^EDGERAFT_ >>/var/lib/edgeraft/alarms\n")
		m.Write("/usr/local/bin/ledger", ledgerScript)
		m.Write("/etc/systemd/system/ledger.service", "[Service]\nExecStart=/usr/local/bin/ledger\n")
	}
	s.OnAll(`set -e; systemctl disable --now apt-daily.timer apt-daily-upgrade.timer; chmod +x /usr/local/bin/*; mkdir /srv/ledger
		sed -i 's|^#on_alarm = ""|on_alarm = "/usr/local/bin/tell-me"|' /etc/edgeraft/edgeraft.toml; systemctl restart edgeraft`)
	Form(t, s.Machines)
	s.Machines[0].Says("edgeraft service add ledger --data /srv/ledger --ip 10.77.0.75/24", "runs here")
	s.On(s.Machines[1:], "edgeraft service add --all")
	// An agent takes as long as on a slow card, so restarts that do not take turns would overlap.
	for _, m := range s.Machines {
		m.Write("/etc/systemd/system/edgeraft.service.d/slow.conf", "[Service]\nExecStartPre=/bin/sleep 2\n")
	}
	s.OnAll("systemctl daemon-reload")
	return s
}

// All devices upgrade at the same moment: first by hand from the last release, and then by unattended-upgrades.
func TestUpgradeOfAllAtOnce(t *testing.T) {
	t.Parallel()
	s := newLedgerSite(t)
	holder := s.Holder(ledger.Name)
	r := s.serveRepository(BuildPackage(t, "0.8.1"))
	for _, m := range s.Machines {
		r.addOn(m)
	}
	s.upgradeAtOnce(holder, "0.8.1", "apt upgrade --yes")

	r.publish(BuildPackage(t, "0.8.2"))
	s.OnAll("set -e\n" + s.block("operate/upgrading.md", "Upgrade automatically") + "\napt update")
	s.upgradeAtOnce(holder, "0.8.2", "unattended-upgrade --verbose")

	const note = "An earlier release still supervises ledger"
	for _, m := range s.Machines {
		m.Soon("edgeraft status", note)
		m.Says("edgeraft status", "sudo systemctl restart edgeraft-service@ledger.service", "on "+holder.Name())
	}
	if history := holder.Says("edgeraft history --json"); strings.Contains(history, api.OutageNoHolder) {
		t.Errorf("the history says that something was down:\n%s", history)
	}
	s.checkLedger(holder)
	holder.Says("systemctl restart edgeraft-service@ledger")
	s.Holder(ledger.Name)
	holder.Soon("! edgeraft status | grep '"+note+"'", "")
	s.OnAll("! cat /var/lib/edgeraft/alarms")
}

// upgradeAtOnce checks that a command line installs a version on all devices, and disturbs nothing.
func (s *Site) upgradeAtOnce(holder *Machine, version, line string) {
	s.T.Helper()
	const settings = "cat /etc/edgeraft/edgeraft.toml"
	before := s.On(s.Machines, settings)
	s.KeepsProcesses(holder, []Stock{ledger}, func() {
		s.OnAll(line)
		for _, m := range s.Machines {
			if status, err := m.Status(); err != nil || status.Version != version {
				s.T.Fatalf("%s runs version %q: %v", m.Name(), status.Version, err)
			}
		}
	})
	s.checkTurns()
	if !slices.Equal(s.On(s.Machines, settings), before) {
		s.T.Error("the upgrade has changed edgeraft.toml")
	}
	// Status fails for each finding that is, or will become, an alarm.
	s.OnAll("edgeraft status --wait 1m")
	holder.Says("! edgeraft get edgeraft/upgrade")
}

// checkTurns checks that the last restarts of the agents did not overlap. All machines have one monotonic clock.
func (s *Site) checkTurns() {
	s.T.Helper()
	type absence struct{ from, to int64 }
	var all []absence
	for _, m := range s.Machines {
		var a absence
		times := m.property("ActiveExitTimestampMonotonic") + " " + m.property("ActiveEnterTimestampMonotonic")
		if _, err := fmt.Sscan(times, &a.from, &a.to); err != nil {
			s.T.Fatal(err)
		}
		all = append(all, a)
	}
	slices.SortFunc(all, func(a, b absence) int { return cmp.Compare(a.from, b.from) })
	for i := 1; i < len(all); i++ {
		if all[i].from < all[i-1].to {
			s.T.Errorf("two agents were away at once: %v", all)
		}
	}
}

// checkLedger checks that the cluster has each acknowledged number, and that an upgraded standby takes over the data of an old holder.
func (s *Site) checkLedger(holder *Machine) {
	s.T.Helper()
	acknowledged := holder.Says("cat /srv/ledger/acknowledged")
	numbers := strings.Fields(acknowledged)
	if len(numbers) == 0 {
		s.T.Fatal("the ledger has written nothing")
	}
	standby := Without(s.Machines, holder)[0]
	agent := standby.Client()
	defer agent.Close()
	for _, n := range numbers {
		if got, err := agent.Get(s.T.Context(), "ledger/"+n, client.GetOptions{}); err != nil || string(got.Value) != n {
			s.T.Errorf("the acknowledged number %s is lost: %v", n, err)
		}
	}
	s.T.Logf("the cluster has all %d acknowledged numbers", len(numbers))
	holder.Says("edgeraft service move ledger " + standby.Name())
	standby.Soon("systemctl is-active ledger && cat /srv/ledger/acknowledged", acknowledged)
}
