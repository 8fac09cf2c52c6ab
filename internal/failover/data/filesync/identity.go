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
func (f *folder) identify(ctx context.Context) (self api.Member, err error) {
	all, err := f.store.cluster.Members(ctx)
	if err != nil {
		return self, fmt.Errorf("ask for the ID of this device: %w", err)
	}
	if i := slices.IndexFunc(all.Members, func(m api.Member) bool { return m.Self }); i >= 0 {
		self = all.Members[i]
	}
	f.device = cmp.Or(self.Name, f.device)
	return self, nil
}
