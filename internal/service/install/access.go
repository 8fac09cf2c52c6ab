package install

import (
	"github.com/edgeraft/edgeraft/internal/grants"
	"github.com/edgeraft/edgeraft/internal/service"
)

// lookAtAccess finds the grant of --access on this device.
func (d *draft) lookAtAccess(store grants.Store) error {
	if d.Spec.Access == "" {
		d.Access = service.LocalAccess{}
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
	if d.Spec.Compose != "" {
		d.note("--access changes no container. The Compose file must mount %s, and set EDGERAFT_SOCKET.", d.Access.Folder(grant.Name))
	}
	return nil
}
