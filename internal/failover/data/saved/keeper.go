package saved

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// ErrNoPoint means that a saved state has expired or was dropped.
var ErrNoPoint = history.ErrNoState

// Point is a saved state of the folders.
type Point struct {
	history.Summary
	Made time.Time `json:"-"` // when it was saved
}

// ErrFull means that there is no room for some data.
var ErrFull = errors.New("the disk is full")

// IsFull reports whether an error is a lack of room.
func IsFull(err error) bool {
	return errors.Is(err, ErrFull) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// historyName is the directory of package history.
const historyName = "history"

// Role says who may change the folders.
type Role int

// The roles.
const (
	Unsettled Role = iota // a person, or an unfinished replay
	Standby               // only a replay, which packs what it overwrites
	Holder                // the program
	Broken                // anybody, and Expire is not called
)

// Content describes the folders as they were last seen.
type Content struct {
	Index   *tree.Index // a new one after each change
	Lineage string
	Role    Role
}

// Host is the copy of the data whose states a Keeper holds.
type Host interface {
	Content() Content
	// Room returns the bytes that the states may still take. It may be negative.
	Room() int64
	SaveLedger() error
	// Damaged and Shortened report what a person must learn: damage to a file, and points that end for room.
	Damaged(name string)
	Shortened()
	// Suspect returns an error if the card has damaged block n of a file of the folders.
	Suspect(p string, n int64) error
}

// Ledger is what the Host stores for a Keeper. Its loss costs no state of the present format.
type Ledger struct {
	LastNumber uint64 `json:"last_number"` // the highest one so far
	// Runtime is that of the Keeper, and Cleaned its reading when room was last freed.
	Runtime   time.Duration `json:"runtime,omitempty"`
	Cleaned   time.Duration `json:"cleaned,omitempty"`
	KeptBytes int64         `json:"kept_bytes,omitempty"` // the room of the kept states, or more
	// Guards has the last point before each removal, unless its reason says that.
	Guards []uint64 `json:"guards,omitempty"`
	undochain.Marks
}

// NextNumber returns one that no state has had.
func (l *Ledger) NextNumber() uint64 {
	l.LastNumber++
	return l.LastNumber
}

func (l *Ledger) cleanSoon() { l.Cleaned = -cleanEvery }

// Config describes a Keeper.
type Config struct {
	Path       string // of the private directory
	Shown      string // the same, for people
	Layout     tree.Layout
	Folders    *tree.Folders // nil if they cannot be opened
	Host       Host
	Ledger     *Ledger
	CopyBytes  int64                                // replaces retention.Limits.Copy, unless it is 0
	LoadAnchor func(end int64) (*tree.Index, error) // as undochain.Config.LoadHashes
	// Chosen returns the number of a state that must not end, because it is being restored, or 0. It may be nil.
	Chosen func() uint64
}

// Keeper has the saved states of one copy. It is not safe for concurrent use.
type Keeper struct {
	config    Config
	host      Host
	ledger    *Ledger
	history   *history.History
	trash     *trash.Trash
	older     *undochain.Dir
	olderSeen map[uint64]history.Summary // what the last read of each has found
	backlog   backlog
	upkeep    upkeep
	importing *Import
}

// Open lists the saved states. The caller must call Close.
func Open(c Config) (_ *Keeper, err error) {
	k := &Keeper{config: c, host: c.Host, ledger: c.Ledger, olderSeen: map[uint64]history.Summary{}}
	k.history, err = history.Open(filepath.Join(c.Path, historyName), func(name string) {
		c.Host.Damaged(filepath.Join(c.Shown, historyName, name))
		k.upkeep.damaged = true
		k.backlog.damaged = true
	})
	if err != nil {
		return nil, err
	}
	k.older, err = undochain.Open(undochain.Config{
		Path: c.Path, Marks: &c.Ledger.Marks, SaveMarks: c.Host.SaveLedger, NextNumber: c.Ledger.NextNumber,
		LoadHashes: c.LoadAnchor, OnDamage: func(name string) { c.Host.Damaged(filepath.Join(c.Shown, name)) },
	})
	if err != nil {
		return nil, err
	}
	k.ledger.LastNumber = max(k.ledger.LastNumber, k.ledger.Generation, k.older.LastNumber)
	for _, state := range k.history.List() {
		k.ledger.LastNumber = max(k.ledger.LastNumber, state.Number)
		k.ledger.Runtime = max(k.ledger.Runtime, state.Runtime)
	}
	k.upkeep.zero = time.Now().Add(-k.ledger.Runtime)
	if err := k.older.ListSets(); err != nil {
		return nil, err
	}
	if k.trash, err = trash.Open(c.Path, c.Shown, c.Folders); err != nil {
		return nil, err
	}
	return k, nil
}

// Close removes what is unfinished.
func (k *Keeper) Close() {
	k.release()
	k.trash.Close()
}

// LastNumber returns the highest one that a state has had.
func (k *Keeper) LastNumber() uint64 { return k.ledger.LastNumber }

func (k *Keeper) chosen() uint64 {
	if k.config.Chosen == nil {
		return 0
	}
	return k.config.Chosen()
}

// saveLedger lets the work go on on a full card.
func (k *Keeper) saveLedger() error {
	if err := k.host.SaveLedger(); !IsFull(err) {
		return err
	}
	return nil
}

// release frees the memory.
func (k *Keeper) release() {
	k.backlog = backlog{}
	k.history.Release()
}

// Usage returns what the states of the present format take.
func (k *Keeper) Usage() history.Usage { return k.history.Usage() }

// Points returns the saved states in the order of their numbers.
func (k *Keeper) Points() (points []Point) {
	for _, state := range k.history.List() {
		points = append(points, Point{state.Summary, state.Made})
	}
	for _, state := range k.older.List() {
		points = append(points, Point{cmp.Or(k.olderSeen[state.Number], state.Summary), state.Made})
	}
	slices.SortStableFunc(points, func(a, b Point) int { return cmp.Compare(a.Number, b.Number) })
	return slices.CompactFunc(points, func(a, b Point) bool { return a.Number == b.Number }) // one may be half converted
}

// HasPoint reports whether a state is listed.
func (k *Keeper) HasPoint(number uint64) bool {
	return slices.ContainsFunc(k.Points(), func(p Point) bool { return p.Number == number })
}

// Drop removes a saved state. Its room returns with the next Expire.
func (k *Keeper) Drop(ctx context.Context, number uint64) error {
	if !k.HasPoint(number) {
		return ErrNoPoint
	}
	k.ledger.cleanSoon()
	if err := k.saveLedger(); err != nil { // the number must not return for another state
		return err
	}
	if err := k.older.Drop(number); err != nil {
		return err
	}
	if err := k.history.Drop(number); err != nil {
		return err
	}
	if k.host.Content().Role != Broken {
		return nil
	}
	if err := k.expireTrash(); err != nil {
		return err
	}
	_, err := k.clean(ctx, history.Cleaning{Urgent: true})
	return err
}
