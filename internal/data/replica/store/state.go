package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The names in the private directory.
const (
	stateName   = "state.json"
	journalName = "journal"
	pointsName  = "points"
	keptName    = "kept"
)

const (
	// stateFormat also stands for the formats of the journal and of the restore points.
	stateFormat   = 1
	maxStateBytes = 1 << 20
)

// Commit ends a version.
type Commit struct {
	takeover.Copy
	Sums tree.Sums `json:"sums"`
}

// state describes the folders without the journal.
type state struct {
	Format int `json:"format"`
	Commit
	Folders []folderMark `json:"folders"`
	Exclude []string     `json:"exclude,omitempty"`

	// Author: the program made this content here. So a person may edit it while the program is stopped.
	Author bool `json:"author,omitempty"`
	// Unique: no other device may have this content.
	Unique bool `json:"unique,omitempty"`
	// Filling: a first copy is under way, and bypasses the journal.
	Filling bool `json:"filling,omitempty"`

	// Generation counts the uses of the journal. The other fields belong to the present one.
	Generation uint64 `json:"generation"`
	Salt       uint64 `json:"salt"`
	// Replaying is the end of the journal of which the folders may have any part, or 0.
	Replaying int64 `json:"replaying,omitempty"`
	// Tainted: the folders are not those for which the journal was written.
	Tainted bool `json:"tainted,omitempty"`
}

// folderMark tells a folder from one that has taken its place.
type folderMark struct {
	Path   string `json:"path"`
	Mount  string `json:"mount"`
	Inode  uint64 `json:"inode"`
	Filled bool   `json:"filled,omitempty"` // only up to date for an Author
}

func (s *Store) path(names ...string) string { return filepath.Join(s.Dir, filepath.Join(names...)) }

func (s *Store) loadState() error {
	text, err := smallfile.Read(s.path(stateName), maxStateBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if json.Unmarshal(text, &s.state) != nil {
		s.state = state{} // the folders then count as foreign, and are repaired
	}
	if s.state.Format > stateFormat {
		return fmt.Errorf("%s has format %d; install the newest edgeraft on this device", s.Dir, s.state.Format)
	}
	return nil
}

func (s *Store) saveState() error {
	s.state.Format = stateFormat
	text, err := json.Marshal(s.state)
	if err != nil {
		return err
	}
	return smallfile.Replace(s.path(stateName), text)
}

// nextGeneration saves the state, and with the same write empties the journal.
func (s *Store) nextGeneration() error {
	s.state.Generation++
	s.state.Salt = rand.Uint64()
	s.state.Replaying = 0
	s.state.Tainted = false
	s.growth = 0
	if err := s.saveState(); err != nil {
		return err
	}
	return s.journal.reset(s.state.Salt, s.JournalBytes)
}
