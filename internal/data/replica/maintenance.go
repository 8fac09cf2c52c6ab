package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// maintenancePause is the least pause between two passes. They take one part in maintenanceShare of the time at most.
	maintenancePause = time.Second
	maintenanceShare = 100
	// While there is a standby, the holder stores its hashes after recordEvery, or after maintainEvery if the
	// number of files has changed.
	recordEvery = 10 * time.Minute
)

var errDamagedHere = errors.New("the card of this device has damaged a file, and a standby has a good copy")

// holderMaintenance looks after the store while the program runs: its hashes, its restore points, and damage. It
// belongs to one goroutine.
type holderMaintenance struct {
	*Replica
	tenure     *tenure
	recorded   capture.Version
	recordedAt time.Time
	entries    int    // of recorded
	seen       uint64 // the number of a version
	maintained time.Time
	damaged    string
	failure    string // that was logged last
}

func (m *holderMaintenance) run(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		err := m.pass(ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, context.Canceled) && err.Error() != m.failure {
			m.failure = err.Error()
			m.Log("cannot maintain restore points: %v; replication continues", err)
		}
		if rest := min(maintenanceShare*time.Since(began), time.Minute); rest > maintenancePause {
			clock.Sleep(ctx, rest)
		} else {
			m.tenure.rest(ctx, maintenancePause, nil)
		}
	}
}

func (m *holderMaintenance) pass(ctx context.Context) error {
	t := m.tenure
	var v capture.Version
	var shared, repeats bool
	t.locked(func() {
		v = t.newest
		repeats = t.repeats
		shared = len(t.set.Current) > 1
	})
	if v.Number == 0 || repeats {
		return nil // no version shows the folders as they are
	}
	hasWork := v.Number != m.seen || time.Since(m.maintained) >= maintainEvery || len(t.source.Damaged()) > 0
	if !hasWork {
		return nil
	}
	m.seen = v.Number
	return m.withStoreMetadata(ctx, func(ctx context.Context, s *store.Store) error {
		return errors.Join(s.MakeWay(ctx), m.noteDamage(s), m.maintain(ctx, s, v, shared)) // none needs another
	})
}

// noteDamage has the program leave as soon as a standby has confirmed a version with the good content.
func (m *holderMaintenance) noteDamage(s *store.Store) error {
	t := m.tenure
	damaged := t.source.Damaged()
	if len(damaged) == 0 {
		return nil
	}
	t.locked(func() {
		if slices.ContainsFunc(t.set.Current, func(device string) bool { return t.tracker.Confirms(device, t.offer.Run) }) {
			t.leaving = errDamagedHere
		}
	})
	if damaged[0] == m.damaged {
		return nil
	}
	m.damaged = damaged[0]
	return s.NoteDamage(m.damaged)
}

// maintain tries each step, also after an error: old restore points that cannot be removed must not leave the
// stored hashes out of date.
func (m *holderMaintenance) maintain(ctx context.Context, s *store.Store, v capture.Version, shared bool) error {
	var err error
	due := time.Since(m.maintained) >= maintainEvery
	if due {
		m.maintained = time.Now()
		err = s.States().Expire(ctx)
	}
	if v.Number == m.recorded.Number {
		return err
	}
	first := m.recorded.Used == 0
	index := m.tenure.source.Index()
	lostFiles := s.HasMoreFiles(index)
	if due || first || lostFiles {
		err = errors.Join(err, s.NoteFilledIn(index))
	}
	stale := due && shared && (index.Len() != m.entries || time.Since(m.recordedAt) >= recordEvery)
	// After a power cut, a file that the program has removed must not look like one that the card has lost.
	if !first && !stale && !lostFiles {
		return err
	}
	m.recorded = v
	m.recordedAt = time.Now()
	m.entries = index.Len()
	return errors.Join(err, s.Record(index, m.tenure.offer.ID))
}

// keepScrubbing finds damage in the files that nothing else reads.
func (t *tenure) keepScrubbing() {
	for t.ctx.Err() == nil && !t.hasVersion() {
		clock.Sleep(t.ctx, capture.Interval)
	}
	t.source.Verify(t.ctx)
	for clock.Sleep(t.ctx, rereadEvery) {
		t.source.Scrub(t.ctx)
	}
}

func (t *tenure) hasVersion() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.newest.Number > 0
}

// suspicion is a file that the holder's card may have spoiled. The version with this number is the first to show it.
type suspicion struct {
	path    string
	version uint64
}

// suspectsFor returns the files of which a standby may still have the earlier content.
func (t *tenure) suspectsFor(device string) (paths []string) {
	found := t.source.Suspects()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.suspicions {
		if s.version > t.confirmed[device] {
			paths = append(paths, s.path)
		}
	}
	return append(paths, found[min(t.suspected, len(found)):]...)
}

// describeFile names a file of this device for the people at another one.
func (t *tenure) describeFile(ctx context.Context, p string) string {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	members, _ := t.Agent.Members(ctx) // the file alone will do
	for _, m := range members.Members {
		if m.Self {
			return t.folders.Abs(p) + " on " + m.Name
		}
	}
	return t.folders.Abs(p)
}

// noteSuspects is called with mu held, after each version.
func (t *tenure) noteSuspects(version uint64) {
	found := t.source.Suspects()
	for _, p := range found[t.suspected:] {
		t.suspicions = append(t.suspicions, suspicion{p, version})
	}
	t.suspected = len(found)
}
