package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os/signal"
	"syscall"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/data/export"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/archive"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/spool"
)

// tarEntryBytes allows for the headers and the padding of one entry.
const tarEntryBytes = 2048

var dataExportCommand = command{
	name: "data export", args: "SERVICE FILE|-", min: 2, max: 2, scope: scopeAgent, timeout: dataTimeout,
	summary: "write a running service's data, or a saved state, to a tar file",
	details: "It works on any device. Once the archive is complete, it replaces an earlier export of the same data.\n" +
		"Any other FILE is renamed first. A name that ends in .gz or .tgz is compressed, and - is standard output.\n" +
		"Running data passes through a temporary file in TMPDIR or /var/tmp, as far as it fits.",
	example: "sudo edgeraft data export ha /media/usb/ha.tar.gz\nsudo edgeraft data export ha --id 742 old.tar\n" +
		"sudo edgeraft data export ha - | ssh nas 'cat > ha.tar'",
	define: func(fs *flag.FlagSet) action {
		state := defineStateFlags(fs)
		return func(ctx context.Context, inv *invocation) error {
			if state.given() {
				if err := state.check(); err != nil {
					return err
				}
			}
			if !signal.Ignored(syscall.SIGHUP) { // a lost terminal must leave no unfinished file, unless nohup is used
				var stop context.CancelFunc
				ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
				defer stop()
			}
			target, err := inv.openExportTarget(ctx, inv.args[1])
			if err != nil {
				return err
			}
			defer target.close()
			if target.isStdout {
				inv.stdout = &checkedWriter{w: inv.stderr}
			}
			with := inv.withCopies
			if state.given() {
				with = inv.withSaved
			}
			return with(ctx, func(ctx context.Context, agent *client.Client, copies []replica.DeviceCopy) error {
				status, err := agent.Status(ctx)
				if err != nil {
					return err
				}
				if err := checkOutsideData(status, copies, target); err != nil {
					return err
				}
				origin := archive.Origin{Cluster: status.Cluster.ID, Service: inv.args[0]}
				if state.given() {
					return inv.exportSaved(ctx, agent, origin, copies, state, target)
				}
				return inv.exportLive(ctx, agent, origin, copies, target)
			})
		}
	},
}

func checkOutsideData(status api.Status, copies []replica.DeviceCopy, target *exportTarget) error {
	for _, c := range copies {
		for _, folder := range c.Folders {
			if c.Device == status.Node.ID && target.liesIn(folder) {
				return fmt.Errorf("the archive would be a part of the data; write it outside of %s", folder)
			}
		}
	}
	return nil
}

// spoolPlaces avoids /tmp, which is often in memory.
func (inv *invocation) spoolPlaces() []spool.Place {
	return []spool.Place{{Dir: cmp.Or(inv.from.Host.Env["TMPDIR"], "/var/tmp")}}
}

func (inv *invocation) exportLive(ctx context.Context, agent *client.Client, origin archive.Origin, copies []replica.DeviceCopy, target *exportTarget) error {
	name := origin.Service
	origin.DataID = replica.ImportTarget(copies).ID
	extent := replica.ImportTarget(copies).Extent
	meter := inv.newMeter()
	var received, written, used int64
	draw := func() {
		meter.show(received+written, used+extent.Size, func() string {
			return fmt.Sprintf("%s read, %s written", format.Size(uint64(received)), format.Size(uint64(written)))
		})
	}
	options := export.Options{Spool: inv.spoolPlaces(), Received: func(done, total int64) {
		received = done
		used = total
		draw()
	}}
	if target.dir != nil {
		options.Spool = append(options.Spool, spool.Place{Dir: target.dir.Name(), Promised: extent.Size + int64(extent.Entries)*tarEntryBytes})
	}
	draw()
	err := inv.writeExport(ctx, target, origin, func(out io.Writer) error {
		defer meter.erase()
		return replica.Export(ctx, agent, origin, &meteredWriter{w: out, counted: func(total int64) {
			written = total
			draw()
		}}, options)
	})
	meter.erase()
	if err != nil {
		return err
	}
	inv.say("The data of %s is in %s.", name, format.Printable(target.name))
	return nil
}

func (inv *invocation) exportSaved(ctx context.Context, agent *client.Client, origin archive.Origin, copies []replica.DeviceCopy, state stateFlags, target *exportTarget) error {
	name := origin.Service
	s, err := state.find(name, copies)
	if err != nil {
		return err
	}
	origin.DataID = fmt.Sprintf("state %d of %d", s.ID, s.Time.Unix())
	meter := inv.newMeter()
	estimate := replica.ImportTarget(copies).Extent.Size // a state only lists the space that it takes
	draw := func(written int64) {
		meter.show(written, estimate, func() string { return format.Size(uint64(written)) + " written" })
	}
	var leftOut []string
	err = inv.writeExport(ctx, target, origin, func(out io.Writer) (err error) {
		defer meter.erase()
		leftOut, err = replica.ExportSaved(ctx, agent, origin, s, &meteredWriter{w: out, counted: draw})
		return err
	})
	meter.erase()
	if err != nil {
		return err
	}
	inv.say("State %d of %s is in %s: %s.", s.ID, dateTime(s.Time), format.Printable(target.name), describeReason(s))
	for _, file := range leftOut {
		inv.say("It lacks %s.", format.Printable(file))
	}
	return nil
}
