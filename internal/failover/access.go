package failover

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/internal/grants"
)

// LocalAccess is what --access means on one device.
type LocalAccess struct {
	grants.Store
	Group string `json:"group"` // that the drop-ins give to the units
}

// Grant reads the grant of a service with --access.
func (a Accepted) Grant() (access.Grant, error) {
	name := a.Spec.Access
	grant, err := a.Access.Load(name)
	if errors.Is(err, fs.ErrNotExist) {
		return grant, fmt.Errorf("the grant %s is missing; each device needs it with the same rights: sudo edgeraft access add %[1]s --group GROUP OPTIONS", name)
	}
	if err != nil {
		return grant, err
	}
	if grant.Group == "" && len(a.Spec.Units) > 0 {
		return grant, fmt.Errorf("the grant %s has no group that the units could join; type: sudo edgeraft access add %[1]s --group GROUP", name)
	}
	return grant, nil
}
