package stream

import (
	"context"
	"encoding/json"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// The size of batches halves after a call that took slowCall, and otherwise grows. So a whole window passes
// within about that time, whether the link or the receiver's card sets the pace. Without a window nothing
// paces the link, and a call is sent again after little more than slowLoneCall.
const (
	minBatch     = 8 << 10
	firstBatch   = 32 << 10
	maxBatch     = 176 << 10 // with the largest Put it stays below api.MaxRelayBytes
	slowCall     = 3 * time.Second
	slowLoneCall = 450 * time.Millisecond
)

// Compression takes one part in compressShare of the time at most, beyond a first compressBurst. So all is
// compressed on a slow link, and little where the link is faster than the processor.
const (
	compressShare = 8
	compressBurst = time.Second
)

// pipe has the calls of a Sender.
type pipe struct {
	stream, seq uint64
	granted     int // the window
	underWay    []<-chan result
	batch       tree.Batch
	batchLimit  int
	spare       []byte    // the message of an answered call
	halvedAt    uint64    // the calls up to this one had the size from before
	paidUntil   time.Time // when the compression so far is within its share
	movesFrom   int64     // of the last answer
}

type result struct {
	seq     uint64
	message []byte // that was sent
	took    time.Duration
	err     error
}

// add sends an operation with the next batch. Its error may be that of an earlier one.
func (s *Sender) add(ctx context.Context, op tree.Op) error {
	if s.batch.Add(op); len(s.batch.Bytes) < s.batchLimit {
		return nil
	}
	defer s.batch.Reset()
	if err := s.await(max(s.granted, 1) - 1); err != nil {
		return err
	}
	message, err := s.encode(request{Kind: kindOps}, s.batch.Bytes)
	if err != nil {
		return err
	}
	done := make(chan result, 1)
	s.underWay = append(s.underWay, done)
	send := func(r result) {
		began := time.Now()
		r.message = message
		_, r.err = s.Call(ctx, message)
		r.took = time.Since(began)
		done <- r
	}
	if s.granted > 1 {
		go send(result{seq: s.seq})
		return nil
	}
	send(result{seq: s.seq})
	return s.await(0)
}

// await takes answers until no more than so many calls are under way.
func (s *Sender) await(left int) error {
	for len(s.underWay) > left {
		r := <-s.underWay[0]
		s.underWay = s.underWay[1:]
		if r.err != nil {
			return r.err
		}
		s.spare = r.message
		s.Progress(s.missing, s.Offer.Used)
		switch {
		case r.took < slowLoneCall || (r.took < slowCall && s.granted > 1):
			s.batchLimit = min(s.batchLimit+tree.BlockSize, maxBatch)
		case r.seq > s.halvedAt:
			s.batchLimit = max(s.batchLimit/2, minBatch)
			s.halvedAt = s.seq
		}
	}
	return nil
}

// abandon waits for the end of the calls that an error has left under way, and frees the buffers.
func (s *Sender) abandon() {
	for _, done := range s.underWay {
		<-done
	}
	s.underWay = nil
	s.batch = tree.Batch{}
	s.spare = nil
}

// flush sends the rest of the operations with a request, and waits for all answers.
func (s *Sender) flush(ctx context.Context, req request) error {
	req.Kind = kindOps
	a, _, err := s.call(ctx, req, s.batch.Bytes)
	s.batch.Reset()
	s.Worn = a.Worn
	s.Packing = a.Packing
	return err
}

func (s *Sender) call(ctx context.Context, req request, body []byte) (a answer, _ []byte, err error) {
	if err := s.await(0); err != nil {
		return a, nil, err
	}
	message, err := s.encode(req, body)
	if err == nil {
		message, err = s.Call(ctx, message)
	}
	if err != nil {
		return a, nil, err
	}
	s.Progress(s.missing, s.Offer.Used)
	body, err = decode(message, &a)
	s.movesFrom = a.MovesFrom
	return a, body, err
}

func (s *Sender) encode(req request, body []byte) ([]byte, error) {
	s.seq++
	req.Stream = s.stream
	req.Seq = s.seq
	line, err := json.Marshal(req)
	head := append(append(s.spare[:0], line...), '\n')
	s.spare = nil
	began := time.Now()
	if s.paidUntil.Sub(began) > compressBurst {
		return tree.Wrap(head, body), err
	}
	message := tree.Compress(head, body)
	s.paidUntil = began.Add(max(s.paidUntil.Sub(began), 0) + compressShare*time.Since(began))
	return message, err
}
