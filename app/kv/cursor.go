package kv

import (
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// ErrCursorLost means that the Store no longer has the keys as they were at the index of a Cursor. A snapshot has
// replaced the state, or all cursors together have needed more than MaxPastBytes.
var ErrCursorLost = errors.New("the keys were replaced while they were being read")

// Cursor reads keys as they were at one index, piece by piece, while the state goes on changing. It holds no copy
// of them: the Store keeps the old version of a key that changes before the Cursor has passed it.
// A Cursor is for one goroutine.
type Cursor struct {
	store *Store
	at    raft.Index

	// store.mu guards these.
	unread Selection
	lost   bool
}

// Cursor returns a Cursor at the applied index. The caller must close it.
func (s *Store) Cursor(keys Selection) *Cursor {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &Cursor{store: s, at: s.applied, unread: keys}
	s.past.cursors = append(s.past.cursors, c)
	return c
}

// Index returns the index whose state the Cursor reads.
func (c *Cursor) Index() raft.Index { return c.at }

// Peek calls visit for the unread keys in order of bytes, until it returns false. They stay unread. Changes wait
// meanwhile, so visit must be quick, and must not call the Store.
func (c *Cursor) Peek(visit func(Item) bool) error {
	c.store.mu.RLock()
	defer c.store.mu.RUnlock()
	if c.lost {
		return ErrCursorLost
	}
	c.store.itemsAt(c.at, c.unread)(visit)
	return nil
}

// Pass marks all keys up to this one as read.
func (c *Cursor) Pass(key string) {
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	c.unread = c.unread.After(key)
}

// Close ends the Cursor.
func (c *Cursor) Close() {
	s := c.store
	s.mu.Lock()
	defer s.mu.Unlock()
	c.lose()
	s.past.cursors = slices.DeleteFunc(s.past.cursors, func(open *Cursor) bool { return open == c })
	if len(s.past.cursors) == 0 {
		s.past = past{}
	}
}

func (c *Cursor) needs(v *version) bool { return v.validAt(c.at) && c.unread.Has(v.key) }

func (c *Cursor) lose() {
	c.lost = true
	c.unread = Selection{}
}
