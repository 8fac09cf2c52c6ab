package server

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// Readers that arrive faster than the leader answers share its answers.
func TestReadersShareQuestions(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		const readers = 1000
		follower := w.followers()[0]
		w.lan.readRequests.Store(0)
		done := make(chan error, readers)
		for range readers {
			go func() { done <- follower.Barrier(t.Context()) }()
			<-time.After(10 * time.Microsecond)
		}
		for range readers {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		// The readers arrive within 10 ms. In this time, a network with a delay of 1
		// ms carries at most 5 requests and answers one after the other.
		if n := w.lan.readRequests.Load(); n > 6*maxReadRounds {
			t.Errorf("%d readers asked the leader %d times", readers, n)
		}
	})
}

// A lost read request delays its readers only until the next one is answered.
func TestLostQuestionOfReaders(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		follower := w.followers()[0]
		done := make(chan error, 2)
		began := time.Now()
		w.lan.setCut(follower.id, true)
		go func() { done <- follower.Barrier(t.Context()) }()
		<-time.After(2 * time.Millisecond)
		w.lan.setCut(follower.id, false)
		go func() { done <- follower.Barrier(t.Context()) }()
		for range cap(done) {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		if took := time.Since(began); took > 2*testTick {
			t.Errorf("the readers waited %v", took)
		}
	})
}

// Readers whose requests went to a dead leader ask the next leader at once.
func TestReadersAskNewLeaderAtOnce(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		followers := w.followers()
		w.lan.setCut(w.leader().id, true)
		const readers = 2 * maxReadRounds
		done := make(chan error, 2*readers)
		for range readers {
			for _, d := range followers {
				go func() { done <- d.Barrier(t.Context()) }()
			}
			<-time.After(time.Millisecond)
		}
		for _, d := range followers {
			w.eventually("the leader is given up", func() bool { return w.status(d).Leader == "" })
		}
		for _, d := range followers {
			w.eventually("another leader is known", func() bool { return w.status(d).Leader != "" })
		}
		began := time.Now()
		for range cap(done) {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		if took := time.Since(began); took > 2*testTick {
			t.Errorf("the readers waited %v for the new leader", took)
		}
	})
}

func TestPlainReadersLeaveRoomForRenewals(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		follower := w.followers()[0]
		for range maxReaders {
			go func() { _ = follower.PlainBarrier(t.Context()) }()
		}
		synctest.Wait()
		if err := follower.PlainBarrier(t.Context()); !errors.Is(err, raft.ErrBusy) {
			t.Errorf("one plain read too many: %v", err)
		}
		if err := follower.Barrier(t.Context()); err != nil {
			t.Errorf("a renewal: %v", err)
		}
	})
}
