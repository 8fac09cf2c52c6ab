package saved

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Outside describes restore points that the Host has yet to Insert. They borrow from the packs, the folders and the
// trash, so no room is taken from any of those meanwhile.
type Outside struct {
	// Last is the number of the newest such point, even if that one has been inserted.
	Last    uint64
	Lineage string
	// Borrowed returns the files whose blocks the points may borrow, or nil if their list is damaged.
	Borrowed func() (*tree.Index, error)
}

// HasOutside reports whether some restore points are not in the packs yet.
func (st *States) HasOutside() bool { return st.host.Outside() != nil }

// secureBytes limits the files that SecureLoans packs, because the program waits meanwhile.
const secureBytes = 1 << 30

// SecureLoans packs what a point from outside borrows, before the program can overwrite it. The most recently changed
// files go first, as far as the room allows.
func (st *States) SecureLoans(ctx context.Context, state packstore.State, index *tree.Index, own packstore.BlockSource) error {
	snapshot, err := st.resolveOutside(ctx, state, index, own)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	return snapshot.PackBorrowed(ctx, index.NewestFiles(min(secureBytes, st.limits().Copy, st.host.Room())))
}

// Insert stores a state from outside under its own number. It packs the blocks that own has, and fails with ErrFull if
// they take more than room. A point borrows its other blocks, or gets them from other devices later.
func (st *States) Insert(ctx context.Context, state packstore.State, index *tree.Index, own packstore.BlockSource, room int64) error {
	st.addMissingDirs(index)
	snapshot, err := st.resolveOutside(ctx, state, index, own)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	// The next cleaning measures the kept states, and frees the blocks of a failed attempt.
	st.ledger.cleanSoon()
	job := packer{packs: st.packs, index: index, paths: index.SortedPaths(), skip: func(_ string, _ int64, hash uint64) bool {
		return !own.Has(hash) || st.packs.HasIntact(hash)
	}}
	if err := job.run(ctx, snapshot.Read, room, toTheEnd); err != nil {
		return err
	}
	// The date of the state may be wrong, so a point gets a whole new life.
	snapshot.Runtime = st.Runtime()
	if err := st.packs.Save(snapshot.State, index, nil); err != nil {
		return err
	}
	if state.Kept {
		st.ledger.KeptBytes += index.Used()
	}
	return nil
}

func (st *States) resolveOutside(ctx context.Context, state packstore.State, index *tree.Index, own packstore.BlockSource) (*packstore.Snapshot, error) {
	lender := st.lender()
	lender.Outside = own
	return st.packs.Resolve(ctx, state, index, lender)
}
