package kv

import (
	"math"
	"strings"
	"sync"

	"github.com/edgeraft/edgeraft/raft"
)

// MaxStateBytes bounds the whole state: keys, values, and keyOverhead for each key. It is a
// constant of the format, because a put beyond the limit must be refused on every device or on
// none.
const MaxStateBytes = 16 << 20

// Memory of a key in addition to its bytes and its value: the entries in the map and in the order,
// and with a TTL the entry in deadlines, which has a second copy of the key. These are constants of
// the format.
const (
	keyOverhead = 128
	ttlOverhead = 48
)

// MaxExpired bounds how many expired keys one entry removes, so that many expired keys do not block
// the main loop. The next entries remove the rest. It is a constant of the format.
const MaxExpired = 512

// Limits of one List call.
const (
	MaxListItems = 1000
	MaxListBytes = 512 << 10 // keys and values; a list has at least one item
)

// EventKind is the kind of an Event. The socket API uses the same text.
type EventKind string

// The kinds of event.
const (
	EventCommand EventKind = "command"
	EventPut     EventKind = "put"
	EventDelete  EventKind = "delete"
	EventExpire  EventKind = "expire"
)

// Event is one effect of an applied entry. It is immutable. Value may share memory with the log and
// the state.
type Event struct {
	Kind  EventKind
	Key   string // empty for EventCommand
	Value []byte // for EventCommand and EventPut only
}

// Change is one applied entry with its effects. Events may be empty.
type Change struct {
	Index  raft.Index
	Term   raft.Term
	Events []Event
}

// Options has the callbacks of a Store.
type Options struct {
	// Observe is called for every applied entry, after the state has changed and before Apply
	// returns. It must not block. It may be nil.
	Observe func(Change)
	// Restored is called after a snapshot up to this index has replaced the state. It gets a Trail of all changes up
	// to that index, which it may keep. It must not block. It may be nil.
	Restored func(raft.Index, Trail)
}

// Store is the key/value state. Apply is for one goroutine. All other methods may be called at any
// time from any goroutine, unless their comment names the goroutine of Apply. Callers must not
// change returned values.
type Store struct {
	observe  func(Change)
	restored func(raft.Index, Trail)
	locks    Locks        // may be nil
	ended    []raft.Index // the tokens of the locks that the next entry frees

	mu        sync.RWMutex
	items     map[string]item
	order     order
	deadlines deadlines
	ephemeral ephemeral
	recent    recent
	trail     Trail
	past      past
	bytes     int // limited by MaxStateBytes
	reserved  int // the part of MaxStateBytes that other state takes
	applied   raft.Index
}

type item struct {
	value    []byte
	index    raft.Index // of the last change
	deadline raft.Time  // the key expires after this cluster time; 0: never
	lock     raft.Index // the key expires with the lock of this token; 0: with none
}

// cost returns the bytes of a key that count for MaxStateBytes.
func cost(key string, value []byte, expires bool) int {
	n := keyOverhead + len(key) + len(value)
	if expires {
		n += ttlOverhead + len(key)
	}
	return n
}

func (it *item) cost(key string) int {
	if it.lock != 0 && isPrivate(key) {
		return 0 // see Private.Attach
	}
	return cost(key, it.value, it.deadline != 0 || it.lock != 0)
}

func (it *item) exported(key string) Item {
	return Item{Key: key, Value: it.value, Index: it.index, Deadline: it.deadline, Ephemeral: it.lock != 0}
}

// New returns an empty Store.
func New(o Options) *Store {
	if o.Observe == nil {
		o.Observe = func(Change) {}
	}
	if o.Restored == nil {
		o.Restored = func(raft.Index, Trail) {}
	}
	return &Store{observe: o.Observe, restored: o.Restored, items: make(map[string]item)}
}

// Applied returns the index of the last applied entry.
func (s *Store) Applied() raft.Index {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.applied
}

// Get returns the value of a key and the index of its last change.
func (s *Store) Get(key string) (value []byte, index raft.Index, ok bool) {
	it, ok := s.Lookup(key)
	return it.Value, it.Index, ok
}

// Lookup returns a key with its value, index and deadline.
func (s *Store) Lookup(key string) (Item, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	it, ok := s.items[key]
	return it.exported(key), ok
}

// Stats is the size of the state.
type Stats struct {
	Keys     int
	Expiring int // the keys with a TTL
	Bytes    int // limited by MaxStateBytes
}

// Stats returns the size of the state.
func (s *Store) Stats() Stats {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return Stats{Keys: s.order.before(privatePrefix), Expiring: s.deadlines.n, Bytes: s.bytes}
}

// Reserve sets the part of MaxStateBytes that other replicated state takes. It runs on the goroutine of
// Apply, at the same entries on every device.
func (s *Store) Reserve(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserved = bytes
}

// ListQuery selects the keys of a list.
type ListQuery struct {
	Prefix string
	After  string // only keys after this one, in order of bytes
	Limit  int    // the largest number of keys; 0 and larger values mean MaxListItems
}

// Item is one key.
type Item struct {
	Key   string
	Value []byte
	Index raft.Index // of the last change
	// Deadline is the cluster time after which the key expires; 0: never. It may already have
	// passed, until the next entry removes the key.
	Deadline raft.Time
	// Ephemeral means that the key expires with a lock.
	Ephemeral bool
}

// List is a part of the state at one index.
type List struct {
	Items   []Item
	Applied raft.Index
	More    bool // more keys follow the last item; the next query gives the last key as After
}

// HiddenPrefix is the prefix of keys of edgeraft's own programs (internal/failover/data/filesync). Lists and watches
// include these keys only if the requested prefix begins with HiddenPrefix, as ls hides dot files.
const HiddenPrefix = ".edgeraft/"

// Matches reports whether a list or watch with this prefix includes the key.
func Matches(key, prefix string) bool {
	return strings.HasPrefix(key, prefix) && strings.HasPrefix(prefix, hiddenBelow(key))
}

// hiddenBelow returns the shortest prefix that shows a key. A program that deletes all listed keys must
// not delete edgeraft's own. Other keys below agentKeys belong to programs, and stay visible.
func hiddenBelow(key string) string {
	if strings.HasPrefix(key, HiddenPrefix) {
		return HiddenPrefix
	}
	name, ok := strings.CutPrefix(key, agentKeys)
	if !ok {
		return ""
	}
	if folder, _, nested := strings.Cut(name, "/"); nested {
		name = folder + "/"
	}
	switch name {
	case "open", "open-set", "web", "once/", "once-failed/", "demoted/":
		return agentKeys
	}
	return ""
}

// List returns keys in order of bytes, within the limits above.
func (s *Store) List(q ListQuery) List {
	limit := q.Limit
	if limit <= 0 || limit > MaxListItems {
		limit = MaxListItems
	}
	return s.list(q, limit, MaxListBytes)
}

// Present returns all keys with a prefix at one index, in order of bytes.
func (s *Store) Present(prefix string) List {
	return s.list(ListQuery{Prefix: prefix}, math.MaxInt, math.MaxInt)
}

func (s *Store) list(q ListQuery, limit, maxBytes int) List {
	s.mu.RLock()
	defer s.mu.RUnlock()
	list := List{Applied: s.applied}
	size := 0
	for it := range s.itemsAt(newest, Select(q.Prefix).After(q.After)) {
		size += len(it.Key) + len(it.Value)
		if n := len(list.Items); n == limit || n > 0 && size > maxBytes {
			list.More = true
			break
		}
		list.Items = append(list.Items, it)
	}
	return list
}
