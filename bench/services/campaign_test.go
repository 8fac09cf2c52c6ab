package services

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
)

var (
	faultCount  = flag.Int("faults", 10, "the number of faults of a benchmark")
	faultSeed   = flag.Uint64("seed", 1, "the seed of their order")
	faultMode   = flag.String("mode", "", "further options of the services that they strike, such as --freeze")
	faultData   = flag.Bool("with-data", false, "those services have --data")
	faultKind   = flag.String("kind", "", "the only kind of fault for the rivals")
	besideOlder = flag.Bool("beside-older", false, "the third device has the release "+lab.LastRelease)
)

// fault strikes the holder of a service. It returns the repair, which is made when the service has left
// that run behind.
type fault func(s *systemd.Site, m *systemd.Machine, name string) (repair func())

func byCommands(strike, repair string) fault {
	return func(_ *systemd.Site, m *systemd.Machine, name string) func() {
		m.Says("name=" + name + "; " + strike)
		return func() { m.Says(repair) }
	}
}

// cutOff adds a pulled cable, so that nothing on the device can release or renew the lock.
func cutOff(first fault) fault {
	return func(s *systemd.Site, m *systemd.Machine, name string) func() {
		repair := first(s, m, name)
		s.Net.Unplug(m.Number, true)
		return func() {
			s.Net.Unplug(m.Number, false)
			repair()
		}
	}
}

func powerCut(s *systemd.Site, m *systemd.Machine, _ string) func() {
	s.CutPower(m)
	return func() { s.PowerOn(m) }
}

// continueStandby is for a fault that came just after its device had lost the service. The watchdog of a
// standby takes a quarter of an hour.
const continueStandby = `pkill -CONT --full "edgeraft service-(guard|supervise) " || true`

var faults = map[string]fault{
	"power cut":                     powerCut,
	"pulled cable":                  cutOff(byCommands("true", "true")),
	"stopped agent":                 byCommands(systemd.SignalMain+"STOP edgeraft", systemd.SignalMain+"CONT edgeraft"),
	"stopped supervisor":            byCommands(systemd.SignalMain+"STOP edgeraft-service@$name", continueStandby),
	"killed supervisor":             byCommands(systemd.SignalMain+"KILL edgeraft-service@$name", "true"),
	"stopped supervisor and guard":  byCommands(`pkill -STOP --full "edgeraft service-(guard|supervise) $name$"`, continueStandby),
	"killed supervisor and guard":   byCommands(`pkill -KILL --full "edgeraft service-(guard|supervise) $name$"`, "true"),
	"stopped dockerd, pulled cable": cutOff(byCommands(systemd.SignalMain+"STOP docker", systemd.SignalMain+"CONT docker")),
	"killed dockerd, pulled cable":  cutOff(byCommands(systemd.SignalMain+"KILL docker", "systemctl reset-failed; systemctl start docker")),
	"stopped dockerd during a restart, pulled cable": cutOff(byCommands(
		"edgeraft service restart --timeout $(shuf -n 1 -i 100-2000)ms $name; "+systemd.SignalMain+"STOP docker", systemd.SignalMain+"CONT docker")),
}

// survivable has the signals of the faults that end no service with --freeze.
var survivable = map[string]string{"stopped supervisor": "STOP", "killed supervisor": "KILL"}

func newCampaignSite(b *testing.B) *systemd.Site {
	if !*besideOlder {
		return systemd.NewSite(b, systemd.Newest)
	}
	s := systemd.NewCustomSite(b, systemd.Newest, lab.LastRelease, func(*systemd.Machine) {})
	for _, m := range s.Machines[:2] {
		m.InstallPackage(systemd.BuildPackage(b, "0.8.2"))
	}
	systemd.AwaitMembers(b, len(s.Machines), s.Machines)
	return s
}

// BenchmarkFaults strikes Redis and a Compose project with random faults. It fails at the first overlap.
func BenchmarkFaults(b *testing.B) {
	s := newCampaignSite(b)
	all := []systemd.Stock{systemd.StockUnits[1], systemd.StockProject}
	if *faultData {
		all[0].Options += " --data /var/lib/redis"
		all[0].Note = "runs here"
		all[1].Options += " --data auto"
		all[1].Note = "has chosen"
	}
	defer recordAlarms(s)()
	s.AddStock(all, "--ttl 6s "+cmp.Or(*faultMode, "--freeze=false"))
	defer s.ForbidOverlaps(systemd.ProcessNames(all)...)()
	random := rand.New(rand.NewPCG(*faultSeed, 0))
	names := slices.Sorted(maps.Keys(faults))
	for i := 1; i <= *faultCount && !b.Failed(); i++ {
		kind, p := names[random.IntN(len(names))], all[random.IntN(len(all))]
		before := forgetFailures(s, p)
		m := s.Machines[slices.IndexFunc(s.Machines, func(m *systemd.Machine) bool { return m.Name() == before.DeviceName })]
		witness := systemd.Without(s.Machines, m)[0]
		began := time.Now()
		var repair func()
		if signal, survives := survivable[kind]; survives && *faultMode != "" {
			repair = func() {}
			replaceSupervisor(m, p.Name, systemd.SignalMain+signal+" edgeraft-service@"+p.Name)
		} else {
			repair = faults[kind](s, m, p.Name)
			s.AwaitState(witness, p.Name, "runs again after a "+kind, func(found api.Service) bool {
				return found.Token > before.Token && found.State == api.ServiceRunning
			})
		}
		s.AwaitClient(p)
		fmt.Printf("fault %d\t%s\t%s\tserved after %.1f s\n", i, kind, p.Name, time.Since(began).Seconds())
		if *faultMode == "--fast" && *faultSeed%2 == 0 {
			time.Sleep(time.Until(began.Add(11 * time.Second))) // after an earlier return, the next failovers take the TTL
		}
		repair()
	}
}

// recordAlarms gives each agent a program for on_alarm. list prints what they have raised.
func recordAlarms(s *systemd.Site) (list func()) {
	const log = "/var/lib/edgeraft/raised"
	for _, m := range s.Machines {
		m.Write("/usr/local/bin/tell-me", "#!/bin/sh\necho \"$(date +%T) $1 $EDGERAFT_CODE $2\" >>"+log+"\n")
		m.Says(`chmod +x /usr/local/bin/tell-me && sed -i '1i on_alarm = "/usr/local/bin/tell-me"' /etc/edgeraft/edgeraft.toml && systemctl restart edgeraft`)
	}
	systemd.AwaitMembers(s.T, len(s.Machines), s.Machines)
	return func() {
		for _, m := range s.Machines {
			raised, _ := m.Shell("test ! -e " + log + " || cat " + log) // the machine may be off after a failure
			fmt.Printf("alarms of %s:\n%s\n", m.Name(), raised)
		}
	}
}

// forgetFailures does what a person does for a standby on which the service could not start. It returns
// when the service runs, and has ready standbys.
func forgetFailures(s *systemd.Site, p systemd.Stock) api.Service {
	s.AwaitState(s.Machines[0], p.Name, "runs, with ready standbys", func(found api.Service) bool {
		for _, m := range s.Machines {
			i := slices.IndexFunc(found.Standbys, func(b api.Standby) bool { return b.DeviceName == m.Name() })
			if i < 0 || !strings.HasPrefix(found.Standbys[i].Reason, "it failed") {
				continue
			}
			if strings.Contains(found.Standbys[i].Reason, "port is already allocated") {
				m.Says("systemctl restart docker")
			}
			m.Says("edgeraft service add " + p.Name)
		}
		return found.State == api.ServiceRunning && len(found.Standbys) == 2 && found.Standbys[0].Ready && found.Standbys[1].Ready
	})
	// A device that was just cut off may still show the holder of before.
	return s.AwaitState(s.Holder(p.Name), p.Name, "runs", func(found api.Service) bool { return found.State == api.ServiceRunning })
}
