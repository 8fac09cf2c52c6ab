package systemd

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/service"
)

var crashTime = flag.Duration("crash-time", 0, "the least time for which Node-RED crashes; the full form is 10m")

// Node-RED itself would start without flows. With this drop-in, an empty file is a crash.
const needsFlows = "[Service]\nExecStartPre=/usr/bin/test -s /home/pi/.node-red/flows.json\n"

// An emptied flows.json reaches all standbys, and the service fails on each. The flows can still be restored.
func TestRestoreAfterCrashLoop(t *testing.T) {
	t.Parallel()
	const name = "nodered"
	s := NewSite(t, Newest)
	first := s.Machines[0]
	s.installNodeRED()
	for _, m := range s.Machines {
		m.Write("/etc/systemd/system/nodered.service.d/flows.conf", needsFlows)
	}
	first.Write("/home/pi/.node-red/flows.json", diceFlow)
	first.Says("chown -R pi:pi /home/pi && systemctl daemon-reload")
	first.Says("edgeraft service add nodered --ip 10.77.0.14 --data /home/pi/.node-red", "runs here")
	s.On(s.Machines[1:], "edgeraft service add nodered")
	const dice = "curl -fsS --max-time 5 http://10.77.0.14:1880/dice"
	first.Soon(dice, "6")
	s.AwaitCopies(name)

	good := first.Says("date '+%F %T'")
	first.Soon(fmt.Sprintf(`test "$(date '+%%F %%T')" != '%s'`, good), "") // --at counts whole seconds
	first.Says(": >/home/pi/.node-red/flows.json && systemctl kill --signal=KILL nodered")
	began := time.Now()
	tried := map[string]bool{}
	var holder string
	var moves int
	lab.Eventually(t, "the service has failed on all devices", *crashTime+SiteTime, func() error {
		status, _ := first.Status() // after an error there is no holder
		if found, _ := service.Find(status.Services, name); found.Device != "" && found.Device != holder {
			holder = found.Device
			tried[holder] = true
			moves++
		}
		if len(tried) < len(s.Machines) || time.Since(began) < *crashTime {
			return Paced(fmt.Errorf("%d devices have tried", len(tried)))
		}
		return nil
	})
	for _, m := range s.Machines {
		m.Soon("test -e /home/pi/.node-red/flows.json -a ! -s /home/pi/.node-red/flows.json", "")
	}
	t.Logf("%d moves in %.0f s of crashing", moves-1, time.Since(began).Seconds())
	s.logRoom(name, "/home/pi/.node-red")

	t.Log(first.Says(fmt.Sprintf("edgeraft data restore %s --yes --at '%s'", name, good), "runs on that data"))
	first.Soon(dice, "6")
	s.Holder(name)
}
