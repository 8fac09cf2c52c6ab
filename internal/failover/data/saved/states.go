package saved

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// ErrNoState means that a saved state has expired or was dropped.
var ErrNoState = packstore.ErrNoState

// Info describes a saved state, which may be a restore point or a kept state.
type Info struct {
	packstore.Summary
	// Made is when the state was saved.
	Made time.Time `json:"-"`
}

// ErrFull means that there is no room for some data.
var ErrFull = errors.New("the disk is full")

// IsFull reports whether an error is a lack of room.
func IsFull(err error) bool {
	return errors.Is(err, ErrFull) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// packsDirName is the name of the directory of package packstore.
const packsDirName = "history"

// Role says who may change the folders.
type Role int

const (
	// Unsettled means that a person or an unfinished replay may change the folders.
	Unsettled Role = iota
	// Standby means that only a replay changes the folders, and that it first packs what it overwrites.
	Standby
	// Holder means that the program changes the folders.
	Holder
	// Broken means that anybody may change the folders, and that Maintain is not called.
	Broken
)

// Content describes the folders as they were last seen.
type Content struct {
	// Index is a new pointer after each change, so comparing pointers shows a change.
	Index   *tree.Index
	Lineage string
	Role    Role
}

// Host is the copy of the data to which the saved states belong.
type Host interface {
	Content() Content
	// Room returns the bytes that the states may still take. It may be negative.
	Room() int64
	SaveLedger() error
	// Damaged reports damage to a file, which a person must learn of.
	Damaged(name string)
	// Shortened reports that points or removed files have ended for lack of room.
	Shortened()
	// Suspect returns an error if the card has damaged block n of a file of the folders.
	Suspect(p string, n int64) error
	// Outside returns nil once all restore points are in the packs.
	Outside() *Outside
}

// Ledger is what the Host stores for States. Its loss costs no state.
type Ledger struct {
	// LastNumber is the highest number that a state has had. It only grows, so that no number names two states.
	LastNumber uint64 `json:"last_number"`
	// Runtime is the last stored reading of States.Runtime.
	Runtime time.Duration `json:"runtime,omitempty"`
	// Cleaned is the runtime at which room was last freed. cleanSoon sets it back.
	Cleaned time.Duration `json:"cleaned,omitempty"`
	// KeptBytes is the room that the kept states take, or more. A new kept state raises it by an estimate, and each
	// cleaning measures it.
	KeptBytes int64 `json:"kept_bytes,omitempty"`
	// BeforeRemovals has the last point before each removal, except for the points whose reason is Deletion.
	// NoteRemoval keeps it up to date.
	BeforeRemovals []uint64 `json:"guards,omitempty"`
}

// NextNumber returns a number that no state has had.
func (l *Ledger) NextNumber() uint64 {
	l.LastNumber++
	return l.LastNumber
}

// cleanSoon makes the next Maintain free the room of unused blocks.
func (l *Ledger) cleanSoon() { l.Cleaned = -cleanEvery }

// Config has the arguments of Open.
type Config struct {
	// Path leads to the private directory of the copy.
	Path string
	// Shown is the path of the same directory as people know it.
	Shown  string
	Layout tree.Layout
	// Folders is nil if the folders cannot be opened.
	Folders *tree.Folders
	Host    Host
	Ledger  *Ledger
	// CopyBytes replaces retention.Limits.Copy, unless it is 0.
	CopyBytes int64
	// Chosen returns the number of a state that must not end, because it is being restored, or 0. It may be nil.
	Chosen func() uint64
}

// States has the saved states of one copy. It is not safe for concurrent use.
type States struct {
	config  Config
	host    Host
	ledger  *Ledger
	packs   *packstore.Store
	trash   *trash.Trash
	backlog backlog
	upkeep  upkeep
	// importing is the import that is under way, or nil.
	importing *Import
}

// Open lists the saved states. The caller must call Close.
func Open(c Config) (_ *States, err error) {
	st := &States{config: c, host: c.Host, ledger: c.Ledger}
	st.packs, err = packstore.Open(filepath.Join(c.Path, packsDirName), func(name string) {
		c.Host.Damaged(filepath.Join(c.Shown, packsDirName, name))
		st.upkeep.damaged = true
		st.backlog.damaged = true
	})
	if err != nil {
		return nil, err
	}
	// The ledger may be lost or out of date, so the states themselves raise its counters.
	for _, state := range st.packs.List() {
		st.ledger.LastNumber = max(st.ledger.LastNumber, state.Number)
		st.ledger.Runtime = max(st.ledger.Runtime, state.Runtime)
	}
	st.upkeep.zero = time.Now().Add(-st.ledger.Runtime)
	if st.trash, err = trash.Open(c.Path, c.Shown, c.Folders); err != nil {
		return nil, err
	}
	return st, nil
}

// Close closes the files, and discards blocks that are not flushed.
func (st *States) Close() {
	st.release()
	st.trash.Close()
}

// LastNumber returns the highest number that a state has had.
func (st *States) LastNumber() uint64 { return st.ledger.LastNumber }

func (st *States) chosen() uint64 {
	if st.config.Chosen == nil {
		return 0
	}
	return st.config.Chosen()
}

// saveLedger saves the ledger, but ignores a full card, on which the work of freeing room must go on.
func (st *States) saveLedger() error {
	if err := st.host.SaveLedger(); !IsFull(err) {
		return err
	}
	return nil
}

// release frees the memory of the catalog and the backlog.
func (st *States) release() {
	st.backlog = backlog{}
	st.packs.Release()
}

// Usage returns the room that the states take.
func (st *States) Usage() packstore.Usage { return st.packs.Usage() }

// List returns the saved states in the order of their numbers.
func (st *States) List() (points []Info) {
	for _, state := range st.packs.List() {
		points = append(points, Info{state.Summary, state.Made})
	}
	return points
}

// HasState reports whether a state is listed.
func (st *States) HasState(number uint64) bool {
	return slices.ContainsFunc(st.List(), func(p Info) bool { return p.Number == number })
}

// Drop removes a saved state. Its room is freed by the next Maintain, or at once in the role Broken.
func (st *States) Drop(ctx context.Context, number uint64) error {
	if !st.HasState(number) {
		return ErrNoState
	}
	st.ledger.cleanSoon()
	// The ledger is saved first, or a restart could give the number of the dropped state to another one.
	if err := st.saveLedger(); err != nil {
		return err
	}
	if err := st.packs.Drop(number); err != nil {
		return err
	}
	if st.host.Content().Role != Broken {
		return nil
	}
	if err := st.expireTrash(); err != nil {
		return err
	}
	_, err := st.clean(ctx, packstore.Cleaning{Unlimited: true})
	return err
}
