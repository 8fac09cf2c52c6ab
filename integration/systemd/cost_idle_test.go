package systemd

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

var (
	costScale        = flag.Float64("cost-scale", 0.1, "multiplies the sizes of BenchmarkCost*")
	costLimit        = flag.Duration("cost-limit", 10*time.Minute, "a step of BenchmarkCost* fails after this time")
	costReleaseLimit = flag.Duration("cost-release-limit", time.Minute, "BenchmarkCost* gives up on a step of the earlier release after this time")
	costLasts        = flag.Duration("cost-lasts", 20*time.Second, "how long BenchmarkCost* watches a steady state")
)

const idleUnit = `[Service]
ExecStart=/bin/sleep infinity
StateDirectory=%s
`

// eachRelease runs a benchmark for the present code, with the release "", and for the last release.
func eachRelease(b *testing.B, run func(b *testing.B, release string)) {
	b.Run("present", func(b *testing.B) { run(b, "") })
	b.Run(lab.ThirdRelease, func(b *testing.B) { run(b, lab.ThirdRelease) })
}

// BenchmarkCostIdle measures 15 idle services with --data, or 2 at a tenth of the scale. Device 1 runs all of
// them, and the others are standbys. A third of the services are Compose projects.
func BenchmarkCostIdle(b *testing.B) {
	eachRelease(b, func(b *testing.B, release string) {
		s := newCustomSite(b, newest, release, func(*machine) {})
		var names []string
		for n := range max(2, int(15**costScale)) {
			names = append(names, s.addIdle(n))
		}
		s.on(s.machines[1:], "for name in "+strings.Join(names, " ")+"; do edgeraft service add $name || exit; done")
		for _, name := range names {
			s.holder(name)
		}
		time.Sleep(*costLasts) // the looks that follow a start are over
		holder := s.machines[0]
		standby := s.machines[1]
		before := map[*machine]map[string]time.Duration{holder: holder.usedCPU(), standby: standby.usedCPU()}
		time.Sleep(*costLasts)
		for role, m := range map[string]*machine{"holder": holder, "standby": standby} {
			used := m.usedCPU()
			var parts []string
			for _, part := range slices.Sorted(maps.Keys(used)) {
				rate := (used[part] - before[m][part]).Seconds() * 1e3 / costLasts.Seconds()
				parts = append(parts, fmt.Sprintf("%s %.1f", part, rate))
				if part == "edgeraft" || part == "device" {
					b.ReportMetric(rate, "CPU-ms/s-"+part+"-"+role)
				}
			}
			b.Logf("CPU ms/s on the %s: %s", role, strings.Join(parts, ", "))
			b.ReportMetric(float64(m.sumOver("^[^ ]*edgeraft ", "status", "RssAnon"))/1024, "MiB-"+role)
		}
		b.ReportMetric(0, "ns/op")
		for _, name := range names {
			if s.holder(name) != holder {
				b.Errorf("%s has moved", name)
			}
		}
	})
}

// addIdle installs a service with a few files, and starts it on device 1.
func (s *site) addIdle(n int) (name string) {
	name = fmt.Sprint("idle", n)
	folder := "/var/lib/" + name
	var options string
	for _, m := range s.machines {
		if n%3 == 1 {
			options = "--compose /srv/" + name + "/compose.yaml"
			m.write("/srv/"+name+"/compose.yaml", fmt.Sprintf("services:\n  idle:\n    image: lab/busybox\n    command: [sleep, 1d]\n"+
				"    stop_signal: SIGKILL\n    network_mode: none\n    volumes: [%q]\n", folder+":/data"))
		} else {
			m.write("/etc/systemd/system/"+name+".service", fmt.Sprintf(idleUnit, name))
		}
	}
	s.onAll("mkdir " + folder)
	s.machines[0].says(fmt.Sprintf("seq 20 | split --lines 1 - %s/ && edgeraft service add %s --data %[1]s %[3]s", folder, name, options))
	return name
}

// usedCPU returns the processor time of the whole device; of edgeraft's units, with the commands that they
// have run; and of edgeraft's processes by their subcommand.
func (m *machine) usedCPU() map[string]time.Duration {
	m.t.Helper()
	used := map[string]time.Duration{}
	groups := m.says(`cd /sys/fs/cgroup; awk '/^usage_usec/ { print FILENAME, $2 }' cpu.stat system.slice/edgeraft.service/cpu.stat \
		$(find . -path '*/edgeraft-service@*.service/cpu.stat')`)
	for line := range strings.Lines(groups) {
		var file string
		var microseconds int64
		if _, err := fmt.Sscan(line, &file, &microseconds); err != nil {
			m.t.Fatalf("read the control groups: %v: %s", err, line)
		}
		part := "edgeraft"
		if file == "cpu.stat" {
			part = "device"
		}
		used[part] += time.Duration(microseconds) * time.Microsecond
	}
	for _, pid := range descendants(m.pid) {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have ended
		if args := strings.Split(string(text), "\x00"); len(args) > 1 && strings.HasSuffix(args[0], "edgeraft") {
			cpu, _ := lab.CPU(pid)
			used["edgeraft "+args[1]] += cpu
		}
	}
	return used
}

// descendants returns the IDs that the test machine has for all processes below one.
func descendants(pid int) (all []int) {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // it may have ended
	for _, thread := range threads {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, thread.Name()))
		for word := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(word); err == nil {
				all = append(append(all, child), descendants(child)...)
			}
		}
	}
	return all
}
