package envelope

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// MaxRestoreBytes is the size of the largest state that can be restored. It equals
	// backup.MaxDataBytes.
	MaxRestoreBytes = 32 << 20
	// AbandonAfter is the time without a new piece after which a restore is dropped: five minutes,
	// in milliseconds of cluster time.
	AbandonAfter = raft.Time(5 * 60 * 1000)
)

// RestoreID is a random number that identifies a restore.
type RestoreID [8]byte

// RestorePlan describes a restore. Its methods encode the commands of the restore.
type RestorePlan struct {
	ID   RestoreID
	Size int // of the state, in bytes
	// Taken is the cluster time of the backup. A key with a TTL keeps the time that was left at
	// Taken.
	Taken raft.Time
	// Foreign means that another cluster made the backup. Its log indexes are then invalid in this
	// cluster.
	Foreign bool
}

// Begin encodes the command that begins the restore.
func (p RestorePlan) Begin() []byte { return p.append(p.command(kindBegin)) }

// Piece encodes the next piece. offset is the position of its first byte. Piece copies data.
func (p RestorePlan) Piece(offset int, data []byte) []byte {
	return append(binary.AppendUvarint(p.command(kindPiece), uint64(offset)), data...)
}

// Commit encodes the command that replaces the state, if sum is the checksum of the pieces.
func (p RestorePlan) Commit(sum [sha256.Size]byte) []byte {
	return append(p.command(kindCommit), sum[:]...)
}

// Abort encodes the command that drops the staged pieces.
func (p RestorePlan) Abort() []byte { return p.command(kindAbort) }

func (p RestorePlan) command(kind byte) []byte { return append([]byte{kind}, p.ID[:]...) }

// append appends all of the plan except its ID.
func (p RestorePlan) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(p.Size))
	b = binary.AppendUvarint(b, uint64(p.Taken))
	return appendBool(b, p.Foreign)
}

// plan reads the fields that RestorePlan.append wrote.
func (r *reader) plan(id RestoreID) RestorePlan {
	p := RestorePlan{ID: id, Size: r.Size(MaxRestoreBytes), Taken: raft.Time(r.Number()), Foreign: r.Bool()}
	if p.Size == 0 {
		r.Fail()
	}
	return p
}

// staged is a restore in progress.
type staged struct {
	plan    RestorePlan
	data    []byte    // the received pieces
	touched raft.Time // cluster time of the newest piece
}

// restored is the last committed restore. Index 0 means that there was none.
type restored struct {
	id    RestoreID
	index raft.Index
	term  raft.Term
}

// deadline returns the cluster time after which the restore is dropped.
func (s *staged) deadline() raft.Time {
	const most = raft.Time(1) << 62 // prevents an overflow with a malformed time in an entry
	return min(s.touched, most) + AbandonAfter
}

// take appends the next piece. A repeated piece changes nothing.
func (s *staged) take(offset int, piece []byte, now raft.Time) Status {
	end := offset + len(piece)
	switch {
	case end > s.plan.Size:
		return Malformed
	case offset > len(s.data):
		return RestoreIncomplete
	case end > len(s.data):
		s.data = append(s.data[:offset], piece...)
	}
	s.touched = max(s.touched, now)
	return Applied
}

// applyRestore applies a command of a restore.
func (a *App) applyRestore(c command, e raft.Entry) Result {
	s := a.staged
	if s != nil && s.plan.ID != c.id {
		s = nil
	}
	status := Applied
	switch {
	case c.kind == kindBegin:
		return a.begin(c.plan, e)
	case c.kind == kindCommit && a.last.index != 0 && a.last.id == c.id:
		return Result{Index: a.last.index, Term: a.last.term, Repeated: true}
	case s == nil:
		status = RestoreGone
	case c.kind == kindPiece:
		status = s.take(c.offset, c.data, e.Time)
	case c.kind == kindAbort:
		a.staged = nil
	case c.kind == kindCommit:
		return a.commit(c.sum, e)
	}
	if status != Applied {
		return Result{Status: status}
	}
	return Result{Index: e.Index, Term: e.Term}
}

func (a *App) begin(p RestorePlan, e raft.Entry) Result {
	switch s := a.staged; {
	case s == nil:
		a.staged = &staged{plan: p, data: make([]byte, 0, p.Size), touched: e.Time}
	case s.plan.ID == p.ID && s.plan != p:
		return Result{Status: Malformed}
	case s.plan.ID != p.ID:
		return Result{Status: RestoreBusy, RetryAfter: s.deadline() - e.Time + 1}
	}
	return Result{Index: e.Index, Term: e.Term}
}

// commit replaces the state if all pieces have arrived.
func (a *App) commit(sum [sha256.Size]byte, e raft.Entry) Result {
	s := a.staged
	if len(s.data) < s.plan.Size {
		return Result{Status: RestoreIncomplete}
	}
	a.staged = nil
	if sha256.Sum256(s.data) != sum {
		return Result{Status: RestoreDamaged}
	}
	from, err := decodeSnapshot(s.data, a.table.limits)
	if err != nil {
		return Result{Status: RestoreUnreadable}
	}
	addKeys, wait := a.prepareKeys(&from.table, s.plan, e)
	if wait > 0 {
		return Result{Status: RestoreNoRoom, RetryAfter: wait}
	}
	if a.adopt(from.inner, s.plan.Taken, e) != nil {
		return Result{Status: RestoreUnreadable}
	}
	a.mu.Lock()
	addKeys()
	a.mu.Unlock()
	a.keys.Store(int64(len(a.table.byKey)))
	a.last = restored{s.plan.ID, e.Index, e.Term}
	return Result{Index: e.Index, Term: e.Term}
}

// prepareKeys returns the change of the table of keys, or the milliseconds until it is possible. The table stays: a
// change that this cluster made before the restore must not be repeated after it. A backup of another cluster adds
// the keys of the changes that it brings.
func (a *App) prepareKeys(from *table, p RestorePlan, e raft.Entry) (change func(), wait raft.Time) {
	switch {
	case !p.Foreign:
		return func() {}, 0
	case !a.reached(LevelPromises):
		return func() { a.table.adopt(from, e) }, 0
	}
	m := newMerger(&a.table, from, p.Taken, e)
	return m.merge, m.wait()
}

// adopt replaces the state of the inner App.
func (a *App) adopt(state []byte, taken raft.Time, e raft.Entry) error {
	if inner, ok := a.inner.(Adopter); ok {
		return inner.Adopt(state, taken, e)
	}
	return a.inner.Restore(state)
}
