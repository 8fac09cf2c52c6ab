package systemd

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// diaryProgram counts in memory, and saves the count only at SIGTERM, as Mosquitto does between two autosaves.
// With the file /run/slow, that takes longer than its lease.
const diaryProgram = `#!/bin/bash
n=$(cat /var/lib/diary/count)
trap '[ ! -e /run/slow ] || sleep 9; echo $n >/var/lib/diary/count; echo "end $n" >>/var/log/diary; exit' TERM
echo "start $n" >>/var/log/diary
while :; do ((n++)); sleep 0.1; done
`

// newDiarySite returns a site whose first device runs the diary. Only the second one is a standby.
func newDiarySite(t *testing.T) *Site {
	s := NewSite(t, Newest)
	for _, m := range s.Machines {
		m.Write("/usr/local/bin/diary", diaryProgram)
		m.Write("/etc/systemd/system/diary.service", "[Service]\nKillMode=mixed\nExecStart=/bin/bash /usr/local/bin/diary\n")
	}
	s.OnAll("mkdir /var/lib/diary && echo 0 >/var/lib/diary/count && systemctl disable docker.service docker.socket containerd")
	s.Machines[0].Says("edgeraft service add diary --data /var/lib/diary", "runs here")
	s.Machines[1].Says("edgeraft service add diary")
	s.Holder("diary", s.Machines[:2]...)
	return s
}

// expectWholeDiary checks that the diary has started so often, and each time on the count of an orderly end.
func (m *Machine) expectWholeDiary(starts int) {
	m.T.Helper()
	m.Soon(fmt.Sprintf("test $(grep -c start /var/log/diary) -ge %d", starts), "") // a unit runs before its first line does
	log := m.Says("cat /var/log/diary")
	words := strings.Fields(log)
	whole := len(words) == 4*starts-2
	for i := 2; whole && i < len(words); i += 4 {
		whole = words[i] == "end" && words[i+2] == "start" && words[i+1] == words[i+3]
	}
	if !whole {
		m.T.Fatalf("the diary should have %d starts without a loss:\n%s\n%s", starts, log, m.Says("journalctl -u edgeraft-service@diary -n 60"))
	}
}

func TestShutdownAndLoneHolder(t *testing.T) {
	t.Parallel()
	s := newDiarySite(t)
	holder := s.Machines[0]
	standby := s.Machines[1]
	voter := s.Machines[2]

	s.step("drain warns before the quorum goes", func() {
		holder.Says("edgeraft drain device-2 | { ! grep pin; }")
		holder.Says("edgeraft drain device-3", "sudo edgeraft service pin diary")
	})
	s.step("a paused service without a ready standby goes on", func() {
		s.Net.Unplug(holder.Number, true)
		time.Sleep(15 * time.Second) // the outage outlasts the TTL and an election
		s.Net.Unplug(holder.Number, false)
		holder.Soon("edgeraft undrain device-2 && edgeraft undrain device-3", "")
		s.Holder("diary", holder, standby)
		holder.expectWholeDiary(1)
	})
	s.step("the standby goes, and a quorum stays", func() {
		standby.powerOff()
		holder.expectWholeDiary(1)
	})
	s.step("the quorum ends with a voter that is no standby", func() {
		holder.Says("touch /run/slow")
		voter.powerOff()
		holder.Says("rm /run/slow && tail -n 1 /var/log/diary", "end")
	})
	s.step("the last holder runs alone, also after a reboot", func() {
		holder.refuses("edgeraft service remove diary --keep-running", "service pin --force diary")
		holder.refuses("edgeraft service pin --force diary", "two copies")
		holder.Soon("edgeraft status; true", "service pin --force --all")
		holder.Says("edgeraft service pin --force --yes --all", "runs on device-1")
		holder.expectWholeDiary(2)
		holder.powerOff()
		s.PowerOn(holder)
		holder.Soon("edgeraft service status diary", "running on device-1")
		holder.expectWholeDiary(3)
	})
	s.step("the others return", func() {
		s.PowerOn(standby, voter)
		s.Holder("diary", holder, standby)
		s.AwaitState(holder, "diary", "is not pinned", func(found api.Service) bool { return !found.Pinned })
		holder.expectWholeDiary(4)
		standby.Says("test ! -e /var/log/diary && edgeraft data list diary | { ! grep KEPT; }")
	})
	s.step("a forced pin continues a paused service", func() {
		s.UnplugAll(true)
		s.AwaitState(holder, "diary", "is paused", func(found api.Service) bool { return found.State == api.ServicePaused })
		standby.refuses("edgeraft service pin --force --yes diary", "was not the last to run it")
		holder.Says("edgeraft service pin --force --yes diary", "runs on device-1")
		holder.expectWholeDiary(4)
		s.UnplugAll(false)
		s.Holder("diary", holder, standby)
		s.AwaitState(holder, "diary", "is not pinned", func(found api.Service) bool { return !found.Pinned })
		holder.expectWholeDiary(5)
	})
	s.step("both others go at once, and the holder does not return", func() {
		var all sync.WaitGroup
		all.Go(standby.powerOff)
		all.Go(voter.powerOff)
		all.Wait()
		end := holder.Says("tail -n 1 /var/log/diary", "end")
		holder.powerOff()
		s.PowerOn(standby, voter)
		standby.Soon("edgeraft service status diary; true", "the last holder, device-1")
		standby.Says("edgeraft drain device-1")
		standby.Soon("cat /var/log/diary", strings.Replace(end, "end", "start", 1))
	})
}
