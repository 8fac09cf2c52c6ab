package replica

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

const (
	// wantsPerCall keeps a request and its answer below api.MaxRelayBytes.
	wantsPerCall = 32
	// A device that lacked a block is asked again after firstRetry, and then after twice the time before, up to lastRetry.
	firstRetry = 5 * time.Second
	lastRetry  = time.Hour
	// mendFor limits the time for which a standby or a restore waits for blocks.
	mendFor = time.Minute
)

// mender fetches the blocks that the restore points of this device need, and that its program has overwritten.
// The other devices have saved them in their own points. It belongs to one goroutine.
type mender struct {
	*Replica
	missing bool // blocks, after the last pass
	lacking map[lack]bool
	retry   time.Duration
	retryAt time.Time
}

type lack struct {
	device string
	hash   uint64
}

// mend takes the state of the folders from present, which returns nil if it has none with the key of this
// lineage. Only errors of the store are returned: a point whose blocks no device has is marked.
func (m *mender) mend(ctx context.Context, present func(s *store.Store, lineage string) *tree.Index) error {
	var wants store.Wants
	var index *tree.Index
	err := m.visit(ctx, func(ctx context.Context, s *store.Store) (err error) {
		if s.AnchorID() != "" {
			index = present(s, s.AnchorID())
		}
		if index == nil {
			return nil
		}
		if wants, err = s.Wanted(ctx, index); err != nil || len(wants.Blocks) > 0 {
			return err
		}
		return s.Assess(ctx, index)
	})
	m.missing = len(wants.Blocks) > 0
	if err != nil || !m.missing {
		return err
	}
	if time.Now().After(m.retryAt) {
		m.lacking = map[lack]bool{}
		m.retry = min(max(2*m.retry, firstRetry), lastRetry)
		m.retryAt = time.Now().Add(m.retry)
	}
	asking, cancel := context.WithTimeout(ctx, mendFor)
	defer cancel()
	for _, device := range m.peers(asking) {
		if wants.Blocks, err = m.fetch(asking, device, wants); err != nil && asking.Err() == nil {
			return err
		}
	}
	m.missing = len(wants.Blocks) > 0
	return m.visit(ctx, func(ctx context.Context, s *store.Store) error { return s.Assess(ctx, index) })
}

func (m *mender) peers(ctx context.Context) (devices []string) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	copies, _ := devicesOf(ctx, m.Agent, m.Name) // the next pass asks again
	v, _ := m.look()
	for _, c := range copies {
		if c.Error == "" && v.set != nil && c.Device != v.set.Device {
			devices = append(devices, c.Device)
		}
	}
	return devices
}

// fetch returns the blocks that are still missing.
func (m *mender) fetch(ctx context.Context, device string, wants store.Wants) (missing []store.Want, err error) {
	silent := false
	for chunk := range slices.Chunk(wants.Blocks, wantsPerCall) {
		part := wants
		part.Blocks = nil
		for _, want := range chunk {
			if silent || m.lacking[lack{device, want.Hash}] {
				missing = append(missing, want)
			} else {
				part.Blocks = append(part.Blocks, want)
			}
		}
		if len(part.Blocks) == 0 {
			continue
		}
		blocks, ok := m.ask(ctx, device, part)
		silent = !ok
		for i, want := range part.Blocks {
			if ok && blocks[i] == nil {
				m.lacking[lack{device, want.Hash}] = true
			}
			if !ok || blocks[i] == nil {
				missing = append(missing, want)
			}
		}
		if err := m.visit(ctx, func(ctx context.Context, s *store.Store) error { return s.Supply(ctx, part, blocks) }); err != nil {
			return missing, err
		}
	}
	return missing, nil
}

func (m *mender) ask(ctx context.Context, device string, wants store.Wants) (blocks [][]byte, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	blocks, err := call[[][]byte](ctx, m.Agent, m.Name, topicBlocks, device, wants)
	return blocks, err == nil && len(blocks) == len(wants.Blocks)
}

func (r *Replica) findBlocks(ctx context.Context, _ string, wants store.Wants) (blocks [][]byte, err error) {
	if len(wants.Blocks) > wantsPerCall {
		return nil, tree.ErrMalformed
	}
	err = r.visit(ctx, func(ctx context.Context, s *store.Store) error {
		blocks, err = s.Find(ctx, wants)
		return err
	})
	return blocks, err
}
