package main

import (
	"context"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
)

// errNoSuchService has the only exit code that systemd takes for a failure of ExecCondition=, and not for a no.
const errNoSuchService = exitStatus(255)

var serviceHoldsCommand = command{
	name: "service holds", args: "SERVICE", min: 1, max: 1, scope: scopeNone,
	summary: "tell a script whether this device holds the service",
	details: "The exit code is 0 on the holder and 1 on a standby, and nothing is printed. A name that this device has not added is an\n" +
		"error with exit code 255. Any user may ask, also in ExecCondition=, and the agent need not answer.",
	example: "edgeraft service holds postgresql || exit",
	define: withoutFlags(func(_ context.Context, inv *invocation) error {
		name := strings.TrimSuffix(inv.args[0], ".service")
		if !slices.Contains(failover.AcceptedNames(), name) {
			complain(inv.stderr, "edgeraft service holds", "this device has no service "+name+"; see: edgeraft service")
			return errNoSuchService
		}
		if !fence.GateOf(name).Passable() {
			return errSilentNo
		}
		return nil
	}),
}
