package object

import (
	"crypto/sha256"

	"github.com/edgeraft/edgeraft/raft"
)

// AbandonAfter is the cluster time without a piece after which a checkpoint gives way to another one, in
// milliseconds. The cluster receives one checkpoint at a time, which bounds the memory for pieces.
const AbandonAfter = raft.Time(10_000)

// Upload encodes the commands that store one checkpoint. Each of them may be repeated.
type Upload struct {
	offer record
	data  []byte
}

// NewUpload returns the Upload of a program's state after a number. It has at most MaxCheckpointBytes.
func NewUpload(name string, born raft.Index, number uint64, device raft.NodeID, data []byte) Upload {
	offer := record{kind: kindOffer, name: name, device: device, born: born, number: number, bytes: len(data), sum: sha256.Sum256(data)}
	return Upload{offer, data}
}

// Next returns the command that follows a result, with at most pieceBytes of the checkpoint, or nil at the
// end. An upload begins as after Busy. After Busy and Underway, callers first give the other sender time.
func (u Upload) Next(last Result, pieceBytes int) []byte {
	switch last.Outcome {
	case Busy:
		return u.offer.encode()
	case Send, Underway:
		piece := u.offer
		piece.kind = kindPiece
		piece.device = ""
		piece.bytes = int(min(last.Number, uint64(len(u.data))))
		piece.data = u.data[piece.bytes:min(piece.bytes+pieceBytes, len(u.data))]
		return piece.encode()
	}
	return nil
}

// CoveredBy reports whether an object has this checkpoint or a later one, so that an upload changes nothing.
func (u Upload) CoveredBy(o Object) bool {
	stored := o.Checkpoint
	return stored.Number > u.offer.number || (stored.Number == u.offer.number && stored.Sum == u.offer.sum)
}

// staged is a checkpoint of which not all pieces have arrived.
type staged struct {
	name    string
	number  uint64
	size    int
	sum     Sum
	touched raft.Time
	data    []byte
}

func (s *staged) isAt(r record) bool { return s != nil && s.name == r.name && s.number == r.number }

func (a *App) offer(o *Object, r record, now raft.Time) Result {
	s := a.staged
	lives := s != nil && now <= s.touched+AbandonAfter
	stored := r.number == o.Checkpoint.Number
	switch {
	case r.number == 0 || r.number > o.Number():
		return Result{Outcome: Malformed}
	case r.number < o.Checkpoint.Number, stored && r.sum == o.Checkpoint.Sum:
		return Result{}
	case s.isAt(r) && r.sum == s.sum:
		return Result{Outcome: Underway, Number: uint64(len(s.data))}
	case stored, s.isAt(r) && lives:
		o.differ(Difference{r.device, r.number})
		return Result{Outcome: Differs}
	case lives:
		return Result{Outcome: Busy}
	}
	// A full state has room for one more checkpoint, so commands never crowd out what replaces them.
	growth := r.bytes - len(o.Checkpoint.Data) - costOf(o.covered(r.number))
	if growth > 0 && growth > a.room()+MaxCheckpointBytes {
		return Result{Outcome: StateFull}
	}
	a.staged = &staged{name: r.name, number: r.number, size: r.bytes, sum: r.sum, touched: now, data: make([]byte, 0, r.bytes)}
	return Result{Outcome: Send}
}

func (a *App) piece(o *Object, r record, now raft.Time) Result {
	s := a.staged
	if !s.isAt(r) || r.sum != s.sum {
		return Result{Outcome: Busy} // the next offer tells what has become of it
	}
	if r.bytes == len(s.data) && r.bytes+len(r.data) <= s.size {
		s.data = append(s.data, r.data...)
		s.touched = now
	}
	if len(s.data) < s.size {
		return Result{Outcome: Send, Number: uint64(len(s.data))}
	}
	a.staged = nil
	if sha256.Sum256(s.data) != s.sum {
		return Result{Outcome: Malformed}
	}
	o.compact(s.number, s.data, s.sum)
	return Result{}
}

// Receiving reports whether pieces of a checkpoint are expected.
func (a *App) Receiving() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.staged != nil
}
