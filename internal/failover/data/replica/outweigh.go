package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Two fresh installations of a package differ by up to stockBytes, or one part in stockShare.
const (
	stockBytes = 1 << 10
	stockShare = 1000
)

// Outweighs reports whether a device's own data must not yield to that of the service without a person.
// beganEmpty is that of the api.DataSet.
func Outweighs(own, service store.Extent, beganEmpty bool) bool {
	if beganEmpty {
		return own.Size > service.Size
	}
	return own.Size > service.Size+max(stockBytes, service.Size/stockShare)
}

// DescribeExtent returns size and age for people.
func DescribeExtent(x store.Extent, now time.Time) string {
	if x.Changed.IsZero() {
		return format.Size(uint64(x.Size))
	}
	return fmt.Sprintf("%s, last changed %s ago", format.Size(uint64(x.Size)), format.Duration(max(now.Sub(x.Changed), 0).Round(time.Second)))
}

// isChosen reports whether a person has made the data with this ID the current one.
func isChosen(id string) bool { return tree.Lineage(id) != id }

// hasOwnData reports whether a stream would replace files that never belonged to the present data.
func (v view) hasOwnData() bool {
	if v.set == nil || v.set.ID == "" || !v.filled || v.notes.YieldsTo == v.set.ID {
		return false
	}
	return v.copy.ID == "" || (tree.Lineage(v.copy.ID) != tree.Lineage(v.set.ID) && !isChosen(v.set.ID))
}

// awaitsChoice reports whether a stream would replace more data by less.
func (v view) awaitsChoice() bool { return v.hasOwnData() && v.notes.Contests == v.set.ID }

// resolveOwnData decides once whether this device's own data yields to that of the holder.
func (s *standby) resolveOwnData(ctx context.Context, v view) error {
	holder, runs := s.askHolder(ctx, v.set.Holder)
	if !runs {
		return nil // the standby asks again
	}
	return s.withStorePreemptible(ctx, func(ctx context.Context, st *store.Store) error {
		if err := st.Maintain(ctx); err != nil { // measures the folders
			return err
		}
		if Outweighs(st.Extent(), holder.Extent, v.set.BeganEmpty) {
			return st.MarkContested(v.set.ID)
		}
		return st.Yield(v.set.ID)
	})
}
