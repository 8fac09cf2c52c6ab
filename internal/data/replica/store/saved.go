package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// ErrNoPoint means that a saved state has expired or was dropped.
var ErrNoPoint = history.ErrNoState

// Point is a saved state of the folders.
type Point struct {
	history.Summary
	Made time.Time `json:"-"` // when it was saved
}

// Saved is the part of a Store that needs neither the folders nor any room.
type Saved interface {
	Points() []Point
	Past(ctx context.Context, number uint64) (*Past, error)
	Drop(ctx context.Context, number uint64) error
	Notes() Notes
	Close()
}

// OpenSaved gives access to the saved states while Open fails. It leaves the journal and the folders as they are.
func OpenSaved(c Config) (Saved, error) {
	s := &Store{Config: c, onlySaved: true}
	s.folders, _ = tree.Open(c.Layout) // without them, nothing can be borrowed
	if err := s.openPrivate(); err != nil {
		s.Close()
		return nil, err
	}
	if s.needsAnchor() && s.hashesFit() {
		_ = s.journal.Load(s.journalFile, s.state.Salt) // it only tells whether the folders were listed
		s.setAnchor()
	}
	return s, nil
}

func (s *Store) openHistory() (err error) {
	s.history, err = history.Open(s.path(historyName), func(name string) {
		s.noteDamage(s.shown(historyName + "/" + name))
		s.upkeep.damaged = true
	})
	if err != nil {
		return err
	}
	for _, saved := range s.history.List() {
		s.state.LastNumber = max(s.state.LastNumber, saved.Number)
		s.state.Runtime = max(s.state.Runtime, saved.Runtime)
	}
	s.upkeep.zero = time.Now().Add(-s.state.Runtime)
	return s.openOlder()
}

// Points returns the saved states in the order of their numbers.
func (s *Store) Points() (points []Point) {
	for _, saved := range append(s.history.List(), s.older.List()...) {
		points = append(points, Point{saved.Summary, saved.Made})
	}
	slices.SortStableFunc(points, func(a, b Point) int { return cmp.Compare(a.Number, b.Number) })
	return slices.CompactFunc(points, func(a, b Point) bool { return a.Number == b.Number }) // one may be half converted
}

func (s *Store) hasPoint(number uint64) bool {
	return slices.ContainsFunc(s.Points(), func(p Point) bool { return p.Number == number })
}

// Drop removes a saved state. Its room returns with the next Expire.
func (s *Store) Drop(ctx context.Context, number uint64) error {
	if !s.hasPoint(number) {
		return ErrNoPoint
	}
	s.state.Cleaned = -cleanEvery
	if err := s.saveState(); err != nil && !IsFull(err) { // the number must not return for another state
		return err
	}
	if err := s.older.Drop(number); err != nil {
		return err
	}
	if err := s.history.Drop(number); err != nil {
		return err
	}
	if !s.onlySaved {
		return nil
	}
	_, err := s.clean(ctx, history.Lender{Index: new(tree.Index)}, 0)
	return err
}

// Past gives access to a saved state. The caller must close it.
type Past struct {
	*history.Snapshot
	store *Store
	set   *tree.Folders // of format 1, or nil
}

// Past opens a saved state. It changes no file of the folders.
func (s *Store) Past(ctx context.Context, number uint64) (*Past, error) {
	older := s.older.List()
	if i := slices.IndexFunc(older, func(saved history.State) bool { return saved.Number == number }); i >= 0 {
		past, _, err := s.readOlder(ctx, older[i])
		return past, err
	}
	snapshot, err := s.history.Read(ctx, number, s.lender())
	if err != nil {
		return nil, err
	}
	return &Past{Snapshot: snapshot, store: s}, nil
}

func (s *Store) lender() history.Lender {
	index := cmp.Or(s.hashes.Index, new(tree.Index))
	return history.Lender{Folders: s.folders, Index: index, Lent: lentFiles(index, s.limits().Copy)}
}

// Dirs returns the present folders, or those of the state if it does not fit them. A state names its folders by their
// places in the list, so only folders at the end may be new.
func (p *Past) Dirs() (dirs []string, fits bool) {
	present := p.store.Layout.Dirs
	same := func(a, b string) bool { return asInJSON(path.Base(a)) == asInJSON(path.Base(b)) }
	if n := len(p.Folders); n > len(present) || !slices.EqualFunc(p.Folders, present[:n], same) {
		return p.Folders, false
	}
	return present, true
}

// Read fills b with block n of a file. If it meets a damaged block of the folders, the Store waits for a repair.
func (p *Past) Read(name string, n int64, b *tree.Block) error {
	s := p.store
	s.upkeep.used = time.Now()
	err := p.Snapshot.Read(name, n, b)
	if errors.Is(err, history.ErrMissingBlock) && !s.onlySaved && s.hashesFit() && s.isDamaged(name, n) {
		return errors.Join(fmt.Errorf("the card has damaged %w; try again after the repair", err), s.Spoil(name))
	}
	return err
}

// Close closes the files.
func (p *Past) Close() {
	p.Snapshot.Close()
	if p.set != nil {
		p.set.Close()
	}
}
