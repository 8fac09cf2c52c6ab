package firstrelease

import (
	"crypto/sha256"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The second byte of a command of a restore.
const (
	restoreBegin  = 1
	restorePiece  = 2
	restoreCommit = 3
	restoreAbort  = 4
)

// restores follows the restores in a log. Their commands cannot be converted one by one, because
// the pieces are parts of an old state, and may come in any order.
type restores struct {
	staged *stagedRestore
	last   envelope.RestoreID // of the last completed restore
}

type stagedRestore struct {
	plan       envelope.RestorePlan
	pieceBytes int
	pieces     int
	received   []byte // a bit for each piece
	data       []byte
	touched    raft.Time
}

func readID(r *wire.Reader) (id envelope.RestoreID) {
	copy(id[:], r.Take(len(id)))
	return id
}

func readPlan(r *wire.Reader, id envelope.RestoreID) *stagedRestore {
	s := &stagedRestore{plan: envelope.RestorePlan{ID: id}}
	s.plan.Size = r.Size(envelope.MaxRestoreBytes)
	s.pieceBytes = max(r.Size(envelope.MaxRestoreBytes), 1)
	s.plan.Taken = raft.Time(r.Number())
	s.plan.Foreign = r.Bool()
	s.pieces = (s.plan.Size + s.pieceBytes - 1) / s.pieceBytes
	s.received = make([]byte, (s.pieces+7)/8)
	s.data = make([]byte, s.plan.Size)
	return s
}

// readSnapshot reads the optional first part of a snapshot. It returns the rest, which is empty if
// that part is malformed.
func (rs *restores) readSnapshot(snapshot []byte) []byte {
	r := wire.Reader{Rest: snapshot}
	if r.Byte() != markRestore {
		return snapshot
	}
	r.Byte() // version
	rs.last = readID(&r)
	r.Number() // its index
	if r.Bool() {
		s := readPlan(&r, readID(&r))
		s.touched = raft.Time(r.Number())
		copy(s.received, r.Take(len(s.received)))
		copy(s.data, r.Take(len(s.data)))
		rs.staged = s
	}
	return r.Rest
}

// apply takes the next entry, and returns the restore that it completes, if any.
func (rs *restores) apply(e raft.Entry) *stagedRestore {
	if rs.staged != nil && e.Time > rs.staged.touched+envelope.AbandonAfter {
		rs.staged = nil
	}
	r := wire.Reader{Rest: e.Data}
	if r.Byte() != markRestore {
		return nil
	}
	kind := r.Byte()
	id := readID(&r)
	switch s := rs.staged; {
	case s == nil && kind == restoreBegin:
		rs.staged = readPlan(&r, id)
		rs.staged.touched = e.Time
	case s == nil || s.plan.ID != id:
	case kind == restoreAbort:
		rs.staged = nil
	case kind == restorePiece:
		if n := r.Size(s.pieces); !r.Failed && n < s.pieces {
			copy(s.data[n*s.pieceBytes:], r.Rest)
			s.received[n/8] |= 1 << (n % 8)
			s.touched = e.Time
		}
	case kind == restoreCommit && id != rs.last && s.complete():
		rs.staged = nil
		if sum := sha256.Sum256(s.data); string(sum[:]) == string(r.Rest) {
			rs.last = id
			return s
		}
	}
	return nil
}

func (s *stagedRestore) complete() bool {
	for n := range s.pieces {
		if s.received[n/8]&(1<<(n%8)) == 0 {
			return false
		}
	}
	return true
}

// replace replaces the state of app by the restored one, at entry e. An unreadable state changes
// nothing, as under release 0.1.
func (s *stagedRestore) replace(app *envelope.App, e raft.Entry) {
	state, err := convertState(s.data)
	if err != nil {
		return
	}
	plan := s.plan
	plan.Size = len(state)
	for _, e.Data = range [][]byte{plan.Begin(), plan.Piece(0, state), plan.Commit(sha256.Sum256(state))} {
		app.Apply(e)
	}
}
