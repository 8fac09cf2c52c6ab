package main

import (
	"context"
	"flag"

	"github.com/edgeraft/edgeraft/internal/failover/install"
)

var serviceRemoveCommand = command{
	name: "service remove", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, timeout: serviceTimeout,
	summary: "undo service add on this device, or end failover for a service",
	details: "This also stops the service on this device, because it may run on another one. The last device deletes its definition.\n" +
		"It asks first if this device has the only current copy of the data, and other devices keep the service.\n\n" +
		"With --keep-running, on the device that runs the service: it restarts there without edgeraft and without its virtual IP,\n" +
		"and no other device starts it any more.",
	example: "sudo edgeraft service remove redis-server\nsudo edgeraft service remove redis-server --keep-running",
	define: func(fs *flag.FlagSet) action {
		keep := fs.Bool("keep-running", false, "end failover on all devices, and run the service on this one")
		yes := fs.Bool("yes", false, "do not ask")
		return func(ctx context.Context, inv *invocation) error {
			if *keep {
				return inv.onDevice(ctx, func(ctx context.Context, device *install.Device) error { return device.KeepRunning(ctx, inv.args[0]) })
			}
			if err := needRoot(inv); err != nil {
				return err
			}
			agent, _ := inv.agent() // it must work without a usable configuration, when the package is removed
			device := install.NewDevice(agent, inv.cluster(agent).Say)
			device.Confirm = func(ctx context.Context, name string) error {
				if *yes {
					return nil
				}
				return inv.confirm(ctx, name, "--yes")
			}
			return device.Remove(ctx, inv.args[0])
		}
	},
}
