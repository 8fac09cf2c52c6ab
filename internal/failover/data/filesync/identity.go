package filesync

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

// identify returns the member that this device is, and uses its name from now on. Host names cannot tell
// devices apart, because cards from one image have the same. A device that is no member has no ID.
func (f *folder) identify(ctx context.Context) (api.Member, error) {
	self, err := selfIn(ctx, f.store.cluster)
	f.device = cmp.Or(self.Name, f.device)
	return self, err
}

func selfIn(ctx context.Context, c Cluster) (self api.Member, err error) {
	all, err := c.Members(ctx)
	if err != nil {
		return self, fmt.Errorf("ask for the ID of this device: %w", err)
	}
	if i := slices.IndexFunc(all.Members, func(m api.Member) bool { return m.Self }); i >= 0 {
		self = all.Members[i]
	}
	return self, nil
}
