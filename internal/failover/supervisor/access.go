package supervisor

import (
	"fmt"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
)

// observeGrant adds the rights of --access to a profile, so that standbys compare them with the holder's. It
// returns why the service could not use its socket on this device.
func observeGrant(accepted failover.Accepted, p *profile.Profile) error {
	if accepted.Spec.Access == "" {
		return nil
	}
	grant, err := accepted.Grant()
	if err != nil {
		return err
	}
	if len(p.Parts) > 0 {
		rights := profile.Setting{Kind: profile.Grant, Name: grant.Name, Sum: profile.Sum(fmt.Sprintf("%q", grant.Flags()))}
		p.Parts[0].Settings = append(slices.Clip(p.Parts[0].Settings), rights)
	}
	if len(accepted.Spec.Units) > 0 && grant.Group != accepted.Access.Group {
		return fmt.Errorf("the grant %s has a new group; type there: sudo edgeraft service add %s", grant.Name, accepted.Spec.Name)
	}
	if _, err := os.Stat(accepted.Access.Socket(grant.Name)); err != nil {
		return fmt.Errorf("the grant %s has no socket; type there: sudo edgeraft access list", grant.Name)
	}
	return nil
}
