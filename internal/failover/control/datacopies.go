package control

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// DataCopies tells where the data of a service is, from the view of one device that is about to leave it.
type DataCopies struct {
	Service string
	// Own is true if the leaving device has the current data.
	Own bool
	// Holder is the name of another device that runs the service, or "".
	Holder string
	// Current has the names of the other members with the current data, also of those that have left the service.
	Current []string
	// Heirs and Outdated have the names of the other members that keep the service, with and without the
	// current data. A member that is off may have the service, and so counts.
	Heirs, Outdated []string
}

// DataCopiesOf sorts the members by their copies. leaving is the ID of a device.
func DataCopiesOf(s api.Service, set api.DataSet, members []api.Member, leaving string) DataCopies {
	current := func(device string) bool { return !set.Recovered && slices.Contains(set.Current, device) }
	k := DataCopies{Service: s.Name, Own: current(leaving)}
	for _, m := range members {
		if m.ID == leaving {
			continue
		}
		if m.ID == set.Holder {
			k.Holder = m.Name
		}
		if current(m.ID) {
			k.Current = append(k.Current, m.Name)
		}
		_, standby := service.StandbyOn(s, m.ID)
		switch keeps := standby || m.ID == set.Holder || m.State != api.MemberAlive; {
		case keeps && current(m.ID):
			k.Heirs = append(k.Heirs, m.Name)
		case keeps:
			k.Outdated = append(k.Outdated, m.Name)
		}
	}
	return k
}

// Stranded reports whether the service would remain only on devices without its current data.
func (k DataCopies) Stranded() bool { return k.Own && len(k.Heirs) == 0 && len(k.Outdated) > 0 }

// Warning describes a Stranded service. leaving is the name of the device.
func (k DataCopies) Warning(leaving string) string {
	return fmt.Sprintf("%s has the only current copy of the data of %s. Without it, %[2]s does not start on %[3]s until you accept older data: sudo edgeraft data use %[2]s DEVICE",
		leaving, k.Service, strings.Join(k.Outdated, " or "))
}

// DataCopies asks the cluster for the copies of a service's data. status is a recent one.
func (c Cluster) DataCopies(ctx context.Context, status api.Status, name, leaving string) (DataCopies, error) {
	set, err := c.Agent.Data(ctx, name, "")
	if err != nil {
		return DataCopies{}, fmt.Errorf("ask which devices have the data of %s: %w", name, err)
	}
	s, _ := service.Find(status.Services, name)
	s.Name = name
	return DataCopiesOf(s, set, status.Members, leaving), nil
}

// StrandedBy returns the services that the removal of a member would leave without their current data.
func (c Cluster) StrandedBy(ctx context.Context, member string) (stranded []DataCopies, err error) {
	status, err := c.Agent.Status(ctx)
	if err != nil {
		return nil, err
	}
	for _, s := range status.Services {
		if s.Spec != nil && len(s.Spec.Data) == 0 {
			continue
		}
		k, err := c.DataCopies(ctx, status, s.Name, member)
		if err != nil {
			return stranded, err
		}
		if k.Stranded() {
			stranded = append(stranded, k)
		}
	}
	return stranded, nil
}
