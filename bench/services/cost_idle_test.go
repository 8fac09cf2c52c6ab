package services

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
)

var (
	costScale        = flag.Float64("cost-scale", 0.1, "multiplies the sizes of BenchmarkCost*")
	costLimit        = flag.Duration("cost-limit", 10*time.Minute, "a step of BenchmarkCost* fails after this time")
	costReleaseLimit = flag.Duration("cost-release-limit", time.Minute, "BenchmarkCost* gives up on a step of the earlier release after this time")
	costLasts        = flag.Duration("cost-lasts", 20*time.Second, "how long BenchmarkCost* watches a steady state")
)

const (
	idleServices = 10
	idleFiles    = 200 // of each service
	// idleFactor multiplies the processes of the device, and later the files.
	idleFactor = 10
)

// eachRelease runs a benchmark for the present code, with the release "", and for the last release.
func eachRelease(b *testing.B, run func(b *testing.B, release string)) {
	b.Run("present", func(b *testing.B) { run(b, "") })
	b.Run(lab.LastRelease, func(b *testing.B) { run(b, lab.LastRelease) })
}

// idleForm is a way to run a program.
type idleForm struct {
	name string
	// These command lines get $name and $folder. All devices run prepare; then the holder runs first, and the others join.
	prepare, first, join string
}

const (
	idleWrapper = `systemd-run --quiet --unit edgeraft-lock-$name edgeraft lock --restart --data $folder $name -- sleep infinity`
	// plainWrapper shows the cost of the leases alone.
	plainWrapper = `systemd-run --quiet --unit edgeraft-lock-$name edgeraft lock --restart $name -- sleep infinity`
)

var idleForms = []idleForm{
	{name: "plain", prepare: "true", first: plainWrapper, join: plainWrapper},
	{name: "lock", prepare: "true", first: idleWrapper, join: idleWrapper},
	{
		name:    "unit",
		prepare: `printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/$name.service`,
		first:   `edgeraft service add $name --data $folder`,
		join:    `edgeraft service add $name`,
	},
	{
		name: "compose",
		prepare: `mkdir /srv/$name && printf 'services:\n  idle:\n    image: lab/busybox\n    command: [sleep, 1d]\n    stop_signal: SIGKILL\n` +
			`    network_mode: none\n    volumes: ["%s:/data"]\n' $folder >/srv/$name/compose.yaml`,
		first: `edgeraft service add $name --data $folder --compose /srv/$name/compose.yaml`,
		join:  `edgeraft service add $name`,
	},
}

// BenchmarkCostIdle measures ten idle services with 200 files each. Device 1 runs all of them, and the others are
// standbys. The cluster of the last release runs at the same time, so other load affects both alike.
func BenchmarkCostIdle(b *testing.B) {
	for _, form := range idleForms {
		b.Run(form.name, func(b *testing.B) {
			b.ReportMetric(0, "ns/op")
			sites := []*systemd.Site{systemd.NewCustomSite(b, systemd.Newest, "", bindDisk), systemd.NewCustomSite(b, systemd.Newest, lab.LastRelease, bindDisk)}
			holders := []*systemd.Machine{sites[0].Machines[0], sites[1].Machines[0]}
			onHolders := func(line string) { sites[0].On(holders, line) }
			settle := func() {
				for _, s := range sites {
					awaitIdle(s)
				}
				time.Sleep(*costLasts) // the looks that follow a change are over
			}
			printUsage("no service", sites)

			for _, s := range sites {
				addIdle(s, form)
			}
			settle()
			printUsage(form.name, sites)

			onHolders(fmt.Sprintf(`systemd-run --quiet --unit crowd -p TasksMax=infinity sh -c "for i in \$(seq $(($(ls -d /proc/[0-9]* | wc -l) * %d))); do sleep 1d & done; wait"`, idleFactor-1))
			time.Sleep(*costLasts / 10)
			printUsage("more processes", sites)
			onHolders("systemctl stop crowd")

			onHolders(forEachIdle(fmt.Sprintf("seq %d | split --lines 1 - $folder/more", (idleFactor-1)*idleFiles)))
			settle()
			printUsage("more files", sites)
			for _, s := range sites {
				awaitIdle(s)
			}
		})
	}
}

// bindDisk puts /mnt on the disk of the test machine. An overlay would make the folders cost more than those of a card.
func bindDisk(m *systemd.Machine) {
	m.Command.Args = append(m.Command.Args, "--bind="+m.T.TempDir()+":/mnt")
}

func idleName(n int) string { return fmt.Sprint("idle", n) }

// forEachIdle returns a command line that runs another one for each service.
func forEachIdle(line string) string {
	var names []string
	for n := range idleServices {
		names = append(names, idleName(n))
	}
	return fmt.Sprintf("for name in %s; do folder=/mnt/$name; %s || exit; done", strings.Join(names, " "), line)
}

// addIdle starts the services on device 1, and makes the others their standbys.
func addIdle(s *systemd.Site, form idleForm) {
	s.OnAll(forEachIdle("mkdir $folder && " + form.prepare))
	s.Machines[0].Says(forEachIdle(fmt.Sprintf("seq %d | split --lines 1 - $folder/ && %s", idleFiles, form.first)))
	for n := range idleServices {
		s.Holder(idleName(n), s.Machines[0])
	}
	s.On(s.Machines[1:], forEachIdle(form.join))
}

// awaitIdle waits until each service has ready standbys. It fails if one has moved.
func awaitIdle(s *systemd.Site) {
	for n := range idleServices {
		if s.Holder(idleName(n)) != s.Machines[0] {
			s.T.Errorf("%s has moved", idleName(n))
		}
	}
}

// printUsage watches the holder and a standby of the present code, and those of the last release.
func printUsage(title string, sites []*systemd.Site) {
	var watched []*systemd.Machine
	for device := range 2 {
		for _, s := range sites {
			watched = append(watched, s.Machines[device])
		}
	}
	var before []usage
	for _, m := range watched {
		before = append(before, usageOf(m))
	}
	time.Sleep(*costLasts)
	for i, m := range watched {
		role := []string{"holder", "standby"}[i/len(sites)]
		release := []string{"present", lab.LastRelease}[i%len(sites)]
		fmt.Printf("%-14s %-7s %s: %s\n", title, role, release, usageOf(m).since(before[i]))
	}
}
