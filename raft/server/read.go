package server

import (
	"context"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// reader is a caller of Barrier.
type reader struct {
	done  chan error
	plain bool       // no lease depends on it
	seq   uint64     // number of its read in the core; 0: not requested yet
	index raft.Index // index that must be applied first; 0: unknown
}

func (r *reader) end(err error) { r.done <- err } // never blocks: the buffer has room for the only error

// Barrier returns nil when the App of this device has applied every command that
// any device acknowledged before the call (thesis §6.4). If ctx ends first, the
// error is raft.ErrNoLeader.
func (s *Server) Barrier(ctx context.Context) error { return s.barrier(ctx, false) }

// PlainBarrier is Barrier, but need not renew the leases of this device (Lessor).
func (s *Server) PlainBarrier(ctx context.Context) error { return s.barrier(ctx, true) }

func (s *Server) barrier(ctx context.Context, plain bool) error {
	r := &reader{done: make(chan error, 1), plain: plain}
	busy := false
	err := s.do(ctx, func() {
		if busy = s.hasAllReaders(plain); !busy {
			s.readers = append(s.readers, r)
		}
	})
	switch {
	case err != nil:
		return fmt.Errorf("read: %w", orNoLeader(ctx, err))
	case busy:
		return fmt.Errorf("read: %d are waiting: %w", maxReaders, raft.ErrBusy)
	}
	err, ok := await(ctx, s, r.done, func() {
		s.readers = slices.DeleteFunc(s.readers, func(x *reader) bool { return x == r })
	})
	if !ok {
		return fmt.Errorf("read: no leader confirmed it in time: %w", raft.ErrNoLeader)
	}
	return err
}

// hasAllReaders counts the two kinds apart, so that plain reads never keep a
// lease from being renewed.
func (s *Server) hasAllReaders(plain bool) bool {
	if len(s.readers) < maxReaders {
		return false
	}
	n := 0
	for _, r := range s.readers {
		if r.plain == plain {
			n++
		}
	}
	return n >= maxReaders
}

// startReads sends one read request to the leader for all new readers. While
// maxReadRounds requests have no answer, new readers wait and share the next
// request. The core repeats the newest request to each new leader. On a removed
// device all readers get an error, because no leader answers it.
func (s *Server) startReads() {
	if len(s.readers) > 0 && s.core.Removed() {
		for _, r := range s.readers {
			r.end(fmt.Errorf("read: %w", raft.ErrRemoved))
		}
		s.readers = nil
	}
	// New readers are at the end of the list.
	n := len(s.readers)
	if n == 0 || s.readers[n-1].seq != 0 || s.core.PendingReads() >= maxReadRounds {
		return
	}
	read := s.core.PlainRead
	if slices.ContainsFunc(s.readers, func(r *reader) bool { return r.seq == 0 && !r.plain }) {
		read = s.core.Read
	}
	seq := read()
	for _, r := range s.readers {
		if r.seq == 0 {
			r.seq = seq
		}
	}
}

func (s *Server) finishReads(done []raft.ReadDone) {
	for _, d := range done {
		for _, r := range s.readers {
			if r.index == 0 && r.seq != 0 && r.seq <= d.Seq {
				r.index = d.Index
			}
		}
	}
	if len(done) > 0 {
		s.releaseReaders()
		s.startReads()
	}
}

// releaseReaders answers the readers whose index is applied.
func (s *Server) releaseReaders() {
	if s.core.Diverged() {
		return // the applied entries are not those that the leader means
	}
	s.readers = slices.DeleteFunc(s.readers, func(r *reader) bool {
		if r.index == 0 || r.index > s.applied {
			return false
		}
		r.end(nil)
		return true
	})
}
