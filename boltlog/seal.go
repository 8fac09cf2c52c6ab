package boltlog

import (
	"errors"
	"fmt"
	"math"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// sealing describes a transaction that moves the entries of the ring into the
// bucket "data" and ends the epoch.
type sealing struct {
	state       raft.HardState
	first, last raft.Index // of the log after the transaction
	records     []record   // the entries that no transaction has stored yet, up to last
	snapshot    *raft.Snapshot
	founding    *raft.Founding
	boot        *device // not nil: store this device with its new boot number
	stage       int     // bytes of the staged snapshot to write
	sweep       int     // pieces of garbage to delete
	leave       int     // pages that must stay free
}

// seal stores the content of the ring, in one transaction. After seal has
// returned nil, everything is durable, and saves use the ring from its first slot
// again. The old sectors belong to an ended epoch.
func (l *Log) seal(s sealing) error {
	if l.ring.epoch == math.MaxUint64 {
		return fmt.Errorf("%w: its epochs are at their end", ErrDamaged)
	}
	state := l.stored
	state.Epoch, state.First, state.Last = l.ring.epoch+1, s.first, s.last
	d := l.disk
	kept := s.records[len(before(s.records, s.first)):] // the snapshot replaces the others
	pages, old := fixedPages+pagesOf(kept), d.snapshot
	if s.snapshot != nil {
		d.snapshot = snapshotPages(s.snapshot) // the next one will have a similar size
		pages += dataPages(len(s.snapshot.Data) - l.staging.written)
		s.leave = fixedPages - old // the pages of the old snapshot become free
		if d.free < pages+d.reserve() {
			s.sweep = math.MaxInt
		}
	}
	if s.stage > 0 {
		pages += dataPages(s.stage)
		s.leave = fixedPages
	}
	var staged staging
	err := guard("commit", func() error {
		err := d.fitting(pages, s.leave, func(tx *bolt.Tx) error {
			state.FileBytes = uint64(d.size)
			staged = l.staging // a transaction that does not fit is repeated
			if err := errors.Join(l.putValues(tx.Bucket(bucketData), s), staged.put(tx, s)); err != nil {
				return err
			}
			return errors.Join(s.putState(tx), putVersioned(tx, keyRingState, staged.format(), &state), d.putHistory(tx))
		})
		if err != nil {
			return err
		}
		return l.checkSealed()
	})
	if err != nil {
		d.snapshot = old
		if errors.Is(err, raft.ErrDiskFull) {
			d.wanted, d.short = pages, true
		}
		return err
	}
	d.wanted = 0
	d.mu.Lock()
	d.stats.Seals++
	d.mu.Unlock()
	l.stored = state
	l.first = s.first
	l.state = s.state
	l.staging = staged
	if s.snapshot != nil {
		l.covered = s.snapshot.Index
	}
	l.ring.restart(state.Epoch)
	l.unsealed = nil
	return nil
}

func (l *Log) putValues(b *bolt.Bucket, s sealing) error {
	b.FillPercent = 1 // keys only grow, so a full page never needs room for more
	from := s.last + 1
	if len(s.records) > 0 {
		from = s.records[0].index
	}
	err := errors.Join(dropValues(b, kindEntry, 0, s.first), dropValues(b, kindEntry, from, math.MaxUint64))
	for _, r := range s.records {
		if r.index >= s.first {
			err = errors.Join(err, putValue(b, kindEntry, r.index, r.stored))
		}
	}
	if s.founding != nil {
		err = errors.Join(err, dropValues(b, kindFounding, 0, 1))
		if !s.founding.IsZero() {
			promise, encoding := wire.AppendFounding(nil, *s.founding)
			err = errors.Join(err, encoding, putValue(b, kindFounding, 0, promise))
		}
	}
	return err
}

func (s *sealing) putState(tx *bolt.Tx) error {
	hard, err := wire.AppendHardState(nil, s.state)
	if err != nil {
		return err
	}
	if s.boot != nil {
		err = putState(tx, keyDevice, s.boot)
	}
	return errors.Join(err, tx.Bucket(bucketState).Put(keyHard, hard))
}

// checkSealed checks after a commit that the ring has not moved and that the
// root is still one page. Saves and the cost of a commit depend on that.
func (l *Log) checkSealed() error {
	m, err := newestMeta(l.file)
	if err != nil {
		return err
	}
	var header [headerLen]byte
	if _, err := l.file.ReadAt(header[:], int64(m.root)*pageSize); err != nil {
		return err
	}
	if kind, overflow := order.Uint16(header[8:]), order.Uint32(header[12:]); kind != leafPage || overflow != 0 {
		return fmt.Errorf("%w: the root is no longer one page", ErrDamaged)
	}
	return l.db.View(func(tx *bolt.Tx) error {
		if page := int(tx.Bucket(bucketRing).RootPage()); page != l.ring.page {
			return fmt.Errorf("%w: the ring moved from page %d to page %d", ErrDamaged, l.ring.page, page)
		}
		return nil
	})
}
