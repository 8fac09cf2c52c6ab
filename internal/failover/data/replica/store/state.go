package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The names in the private directory.
const (
	stateName      = "state.json"
	journalName    = "journal"
	hashesName     = "hashes"
	unfinishedName = "unfinished" // any file until it is durable
	importName     = "import"     // format 2 may have left an import there
)

const maxStateBytes = 1 << 20

// Commit ends a version.
type Commit = journal.Commit

// path leads into the private directory that was opened, even if another user has since taken its name.
func (s *Store) path(names ...string) string { return s.private.Path(names...) }

// shown is path for people.
func (s *Store) shown(name string) string { return filepath.Join(s.Dir, name) }

// loadState makes the folders foreign if the state is missing or damaged.
func (s *Store) loadState() error {
	s.state = origin.New()
	text, err := smallfile.Read(s.path(stateName), maxStateBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	loaded, err := origin.Decode(text)
	switch {
	case err != nil:
		s.state.LoseProof()
		s.noteDamage(s.shown(stateName))
	case loaded.Format > origin.Format:
		return fmt.Errorf("%s has format %d; install the newest edgeraft on this device", s.Dir, loaded.Format)
	default:
		s.state = loaded
	}
	return nil
}

func (s *Store) saveState() error {
	if s.onlySaved {
		return nil
	}
	if s.states != nil { // or it is being opened
		s.state.NoteRuntime(s.states.Runtime())
	}
	text, err := origin.Encode(s.state)
	if err == nil {
		err = smallfile.Replace(s.path(stateName), text)
	}
	if err != nil {
		return fmt.Errorf("save the state of the copy: %w", err)
	}
	return nil
}

// emptyJournal saves the state, and with the same write empties the journal.
func (s *Store) emptyJournal() error {
	s.state.DropJournal(rand.Uint64())
	s.growth = demand{}
	s.urgent = false
	if err := s.saveState(); err != nil {
		return err
	}
	if err := s.states.Trash().SavePlan(trash.Plan{}); err != nil {
		return fmt.Errorf("remove the plan of the last replay: %w", err)
	}
	return s.journal.Reset(s.state.Salt, s.JournalBytes)
}

// Notes returns the present notes.
func (s *Store) Notes() origin.Notes { return s.state.Notes }

func (s *Store) noteDamage(file string) { s.state.NoteDamage(file, time.Now()) }

// NoteDamage records that the card has changed a file of the folders.
func (s *Store) NoteDamage(p string) error {
	s.noteDamage(s.folders.Abs(p))
	return s.saveState()
}

// MarkContested records that the folders have more than the data with this ID.
func (s *Store) MarkContested(id string) error {
	s.state.Contest(id)
	return s.saveState()
}

// Yield records that the data with this ID may replace the content of the folders.
func (s *Store) Yield(id string) error {
	s.state.Yield(id)
	return s.saveState()
}

// SetTag records the Tag of the notes.
func (s *Store) SetTag(tag uint64) error {
	s.state.ChooseTag(tag)
	return s.saveState()
}

// letGo precedes a transition after which the folders are no longer what the state describes, and settle follows it.
func (s *Store) letGo() {
	s.DropScan()
	s.saveBeforeChange(context.Background(), packstore.Routine)
}

// settle saves the state. Only tainted folders keep their journal.
func (s *Store) settle() error {
	if s.state.Phase == origin.Tainted {
		return s.saveState()
	}
	return s.emptyJournal()
}
