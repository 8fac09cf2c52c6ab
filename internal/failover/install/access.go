package install

import (
	"fmt"
	"slices"
	"strings"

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
	if err := d.checkUsers(); err != nil {
		return err
	}
	if d.Spec.Compose != "" {
		d.note("--access changes no container. The Compose file must mount %s, and set EDGERAFT_SOCKET.", d.Access.Folder(grant.Name))
	}
	return nil
}

// checkUsers refuses a unit that has the main socket by its group. Whether a sandbox confines root is unknown.
func (d *draft) checkUsers() error {
	for _, unit := range d.units {
		for _, trace := range unit.Survey.Traces {
			if slices.Contains([]string{"", "root", "0"}, trace.User) {
				d.note("%s runs as root, and so can also use the main socket. To limit it, give it User= or DynamicUser=yes.", trace.Unit)
			} else if grants.InMainGroup(trace.User, d.lastingGroups(trace)) {
				return fmt.Errorf("%s has the group edgeraft, so --access would limit nothing; give it a user without that group, such as one from: "+
					"sudo useradd --system --user-group NAME", trace.Unit)
			}
		}
	}
	return nil
}

// lastingGroups leaves out the numeric group from the drop-in of --allow-socket, which --access replaces.
func (d *draft) lastingGroups(trace failover.Trace) []string {
	if d.previous == nil || !d.previous.Spec.Socket {
		return trace.Groups
	}
	return slices.DeleteFunc(slices.Clone(trace.Groups), func(group string) bool { return strings.Trim(group, "0123456789") == "" })
}
