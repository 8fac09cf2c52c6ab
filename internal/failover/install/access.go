package install

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/grants"
)

// lookAtAccess finds the grant of --access on this device.
func (d *draft) lookAtAccess(store grants.Store) error {
	if d.Spec.Access == "" {
		d.Access = failover.LocalAccess{}
		return nil
	}
	// The command of --follow names the agent's socket, but not its configuration file.
	if d.Access.Sockets != store.Sockets {
		d.Access.Store = store
	}
	grant, err := d.Grant()
	if err != nil {
		return err
	}
	d.Access.Group = grant.Group
	d.noteWiderAccess()
	if d.Spec.Compose != "" {
		d.note("--access changes no container. The Compose file must mount %s, and set EDGERAFT_SOCKET.", d.Access.Folder(grant.Name))
	}
	return nil
}

// noteWiderAccess names the units that --access does not limit.
func (d *draft) noteWiderAccess() {
	for _, unit := range d.units {
		for _, trace := range unit.Survey.Traces {
			if slices.Contains([]string{"", "root", "0"}, trace.User) {
				d.note("%s runs as root, and so can also use the main socket. To limit it, give it User= or DynamicUser=yes.", trace.Unit)
			} else if grants.InMainGroup(trace.User, trace.Groups) {
				d.note("%s has the group edgeraft, and so can also use the main socket. To limit it, give it a user without that group.", trace.Unit)
			}
		}
	}
}
