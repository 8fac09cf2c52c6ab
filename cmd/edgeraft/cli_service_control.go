package main

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// serviceTimeout is the default of --timeout for commands that wait for services to stop and start.
const serviceTimeout = 15 * time.Minute

func (inv *invocation) cluster(agent *client.Client) control.Cluster {
	return control.Cluster{Agent: agent, Say: func(text string, args ...any) {
		inv.say("%s", format.Printable(fmt.Sprintf(text, args...)))
	}}
}

// serviceAction acts on the service that the first argument names.
type serviceAction func(control.Cluster, context.Context, api.Service) error

func (inv *invocation) withService(ctx context.Context, act serviceAction) error {
	return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		cluster := inv.cluster(agent)
		s, err := cluster.Find(ctx, inv.args[0])
		if err != nil {
			return err
		}
		return act(cluster, ctx, s)
	})
}

// serviceVerb returns a command that has only the name of a service.
func serviceVerb(verb, summary, details string, act serviceAction) command {
	return command{
		name: "service " + verb, args: "SERVICE", min: 1, max: 1, scope: scopeAgent, timeout: serviceTimeout,
		summary: summary, details: details, example: "sudo edgeraft service " + verb + " redis-server",
		define: withoutFlags(func(ctx context.Context, inv *invocation) error { return inv.withService(ctx, act) }),
	}
}

var (
	serviceStopCommand    = serviceVerb("stop", "stop a service on all devices", "It stays stopped, also after a reboot.", control.Cluster.Stop)
	serviceRestartCommand = serviceVerb("restart", "restart a service on the device that runs it",
		"A Compose project then uses the images that were pulled meanwhile.", control.Cluster.Restart)
	serviceTestCommand = serviceVerb("test", "rehearse the failover: move a service to each standby and back",
		"Each move interrupts the service, and is timed.", control.Cluster.Test)
)

var serviceStartCommand = command{
	name: "service start", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, timeout: serviceTimeout,
	summary: "start a service that is stopped or failing",
	example: "sudo edgeraft service start redis-server",
	define: func(fs *flag.FlagSet) action {
		older := fs.Bool("older-images", false, "you have restored data from before the last upgrade: let a device start its older images or packages on it")
		return func(ctx context.Context, inv *invocation) error {
			if *older {
				return inv.withService(ctx, control.Cluster.StartOlder)
			}
			return inv.withService(ctx, control.Cluster.Start)
		}
	},
}

var errServiceOrAll = usageError{"give either the name of a service or --all"}

var servicePinCommand = command{
	name: "service pin", args: "[SERVICE]", max: 1, scope: scopeAgent, timeout: serviceTimeout,
	summary: "keep a service on its device, where it then runs without a quorum",
	details: "Use it before work on the network. A pinned service does not fail over.",
	example: "sudo edgeraft service pin redis-server\nsudo edgeraft service pin --force --all",
	define: func(fs *flag.FlagSet) action {
		all := fs.Bool("all", false, "pin all services that are not stopped, and name those that are refused")
		force := fs.Bool("force", false, "the other devices are off already: run the service on this one, its last holder, until they return")
		yes := fs.Bool("yes", false, "with --force: do not ask whether they are off")
		return func(ctx context.Context, inv *invocation) error {
			if *all == (len(inv.args) > 0) {
				return errServiceOrAll
			}
			if *all {
				return inv.pinAll(ctx, *force, *yes)
			}
			return inv.withService(ctx, func(cluster control.Cluster, ctx context.Context, s api.Service) error {
				if !*force || cluster.HasQuorum(ctx, s.Name) {
					return cluster.Pin(ctx, s)
				}
				return inv.forcePin(ctx, cluster, []api.Service{s}, *yes)
			})
		}
	},
}

func (inv *invocation) pinAll(ctx context.Context, force, yes bool) error {
	return inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		cluster := inv.cluster(agent)
		all, err := cluster.Pinnable(ctx)
		if err != nil {
			return err
		}
		if !force || cluster.HasQuorum(ctx, all[0].Name) {
			return cluster.PinAll(ctx, all)
		}
		return inv.forcePin(ctx, cluster, all, yes)
	})
}

func (inv *invocation) forcePin(ctx context.Context, cluster control.Cluster, all []api.Service, yes bool) error {
	return cluster.ForcePin(ctx, all, func() error {
		if yes {
			return nil
		}
		return inv.confirm(ctx, "they are off", "--yes")
	})
}

var serviceUnpinCommand = command{
	name: "service unpin", args: "[SERVICE]", max: 1, scope: scopeAgent, timeout: serviceTimeout,
	summary: "let a pinned service fail over again",
	example: "sudo edgeraft service unpin redis-server",
	define: func(fs *flag.FlagSet) action {
		all := fs.Bool("all", false, "unpin all pinned services")
		force := fs.Bool("force", false, "the device with the pin is dead: start the service on a standby")
		yes := fs.Bool("yes", false, "with --force: do not ask whether that device is off")
		return func(ctx context.Context, inv *invocation) error {
			switch {
			case *all == (len(inv.args) > 0):
				return errServiceOrAll
			case *all && *force:
				return usageError{"--force needs the name of a service, because you vouch that its device is off"}
			case *all:
				return inv.do(ctx, func(ctx context.Context, agent *client.Client) error { return inv.cluster(agent).UnpinAll(ctx) })
			}
			return inv.withService(ctx, func(cluster control.Cluster, ctx context.Context, s api.Service) error {
				if !*force || !s.Pinned || s.State == api.ServiceRunning {
					return cluster.Unpin(ctx, s)
				}
				cluster.Say("%s must be off. If it runs, or later boots without reaching the cluster, there are two copies of %s.", s.DeviceName, s.Name)
				if !*yes {
					if err := inv.confirm(ctx, "it is off", "--yes"); err != nil {
						return err
					}
				}
				if err := cluster.Evict(ctx, s.Name); err != nil {
					return err
				}
				cluster.Say("%s is not pinned. A standby takes over.", s.Name)
				return nil
			})
		}
	},
}

var serviceMoveCommand = command{
	name: "service move", args: "SERVICE [MEMBER]", min: 1, max: 2, scope: scopeAgent, timeout: serviceTimeout,
	summary: "move a service to a standby, and wait until it runs there",
	details: "Without MEMBER, any ready standby takes it.",
	example: "sudo edgeraft service move redis-server cellar",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.withService(ctx, func(cluster control.Cluster, ctx context.Context, s api.Service) error {
			_, to, err := findMember(ctx, cluster.Agent, inv.args[1:]...)
			if err != nil {
				return err
			}
			_, err = cluster.Move(ctx, s, to)
			return err
		})
	}),
}

var serviceLogsCommand = command{
	name: "service logs", args: "SERVICE [MEMBER]", min: 1, max: 2, scope: scopeAgent,
	summary: "print the last log lines of a service, from the device that runs it",
	details: "With MEMBER, they come from that device.",
	example: "sudo edgeraft service logs redis-server --lines 200",
	define: func(fs *flag.FlagSet) action {
		lines := fs.Int("lines", 30, "the `NUMBER` of lines of each unit and container")
		return func(ctx context.Context, inv *invocation) error {
			return inv.withService(ctx, func(cluster control.Cluster, ctx context.Context, s api.Service) error {
				_, from, err := findMember(ctx, cluster.Agent, inv.args[1:]...)
				if err != nil {
					return err
				}
				text, err := cluster.Logs(ctx, s, from.ID, *lines)
				fmt.Fprint(inv.stdout, format.Lines(string(text)))
				return err
			})
		}
	},
}

var announceShutdownCommand = command{
	name: "announce-shutdown", scope: scopeAgent, timeout: time.Minute,
	summary: "tell the cluster that this device shuts down",
	details: "The agent's unit runs it. If the quorum ends with this device, all services stop, and the command waits for that. It lapses after 10 minutes.",
	example: "sudo edgeraft announce-shutdown",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.do(ctx, func(ctx context.Context, agent *client.Client) error { return agent.AnnounceShutdown(ctx) })
	}),
}

var drainCommand = command{
	name: "drain", args: "MEMBER", min: 1, max: 1, scope: scopeAgent, timeout: serviceTimeout,
	summary: "move all services off a device, for maintenance",
	details: "The device takes no lock until undrain, also after a reboot. It keeps its vote.",
	example: "sudo edgeraft drain attic",
	define: func(fs *flag.FlagSet) action {
		force := fs.Bool("force", false, "also stop the services that have no ready standby")
		return func(ctx context.Context, inv *invocation) error {
			return inv.withMember(ctx, inv.args[0], func(ctx context.Context, agent *client.Client, m api.Member) error {
				if err := inv.cluster(agent).Drain(ctx, m, *force); err != nil {
					return err
				}
				return inv.memberChanged(m, "is drained until: sudo edgeraft undrain "+format.Word(inv.args[0]))
			})
		}
	},
}

var undrainCommand = command{
	name: "undrain", args: "MEMBER", min: 1, max: 1, scope: scopeAgent,
	summary: "make a drained device a standby again",
	example: "sudo edgeraft undrain attic",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.withMember(ctx, inv.args[0], func(ctx context.Context, agent *client.Client, m api.Member) error {
			if err := agent.Drain(ctx, m.ID, false); err != nil {
				return err
			}
			return inv.memberChanged(m, "can run services again")
		})
	}),
}
