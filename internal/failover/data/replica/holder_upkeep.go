package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/tick"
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
		if slices.ContainsFunc(t.set.Current, func(device string) bool { return t.tracker.HasConfirmedRun(device, t.offer.Run) }) {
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
		err = s.States().Maintain(ctx)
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

const (
	// calmAfter lets the lag in the reports fall to its lowest value first.
	calmAfter = lagHold + 2*reportEvery
	// calmEvery is the pause of the periodic work in a calm tenure.
	calmEvery = 5 * time.Second
)

// isCalm reports whether captures succeed and find no change, and each standby has the newest version.
func (t *tenure) isCalm() bool {
	if len(t.source.Damaged()) > 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.trouble != nil || t.failure != nil || t.repeats || time.Since(t.captured) > 2*capture.Interval {
		return false
	}
	for id := range t.feeds {
		if !id.guest && !t.tracker.HasVersion(id.device, t.offer.Name(t.newest)) {
			return false
		}
	}
	return time.Since(t.renumbered) >= calmAfter
}

// rest pauses for a period. In a calm tenure it pauses for calmEvery, unless the calm ends or wake has an element.
func (t *tenure) rest(ctx context.Context, period time.Duration, wake <-chan struct{}) {
	var stirred <-chan struct{}
	t.locked(func() { stirred = t.stirred })
	if !t.isCalm() {
		idle(ctx, period, wake)
		return
	}
	select {
	case <-tick.After(calmEvery):
	case <-stirred:
	case <-wake:
	case <-ctx.Done():
	}
}

// endLongRests ends each long rest, unless the tenure is calm. It is called after each capture.
func (t *tenure) endLongRests() {
	if t.isCalm() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.stirred)
	t.stirred = make(chan struct{})
}

const (
	// roomEvery is the pause between two looks at the free space of a holder.
	roomEvery = 5 * time.Second
	// fullLooks must find the disk full in a row, so that a program can remove a temporary file first.
	fullLooks = 2
)

// keepRoom moves the program to a standby with room, when the disk of this device is full. It cannot come back
// meanwhile, because such a device is not ready while another one holds the lock.
func (r *Replica) keepRoom(ctx context.Context, t *tenure) {
	for looks := 0; ctx.Err() == nil; idle(ctx, roomEvery, nil) {
		full := r.Space() == store.Full
		if v, _ := r.readView(); v.full != full {
			r.update(func(v *view) { v.full = full })
		}
		if looks++; !full {
			looks = 0
		}
		if looks >= fullLooks && r.Move != nil {
			r.moveToRoom(ctx, t)
		}
	}
}

func (r *Replica) moveToRoom(ctx context.Context, t *tenure) {
	var others []string
	t.locked(func() {
		others = slices.DeleteFunc(slices.Clone(t.set.Current), func(device string) bool { return device == t.set.Device })
	})
	for _, device := range others {
		if r.offerTo(ctx, device) {
			r.Log("the disk is full, so the program moves to a standby with room")
			return
		}
	}
}

// offerTo reports whether a device has room, and is to get the lock. After an error, the next look asks again.
func (r *Replica) offerTo(ctx context.Context, device string) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	d, err := call[Description](ctx, r.Agent, r.Name, topicDescribe, device, describeRequest{Takeover: true, Room: true})
	return err == nil && d.Roomy && d.Fitness == takeover.Fit && r.Move(ctx, device) == nil
}
