package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/journal"
	"github.com/edgeraft/edgeraft/internal/data/saved"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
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

const (
	// stateFormat also stands for the formats of the other files.
	stateFormat   = 3
	maxStateBytes = 1 << 20
	// The state ends with this field: the CRC-32 of all that precedes it.
	checksumField = `,"checksum":`
)

// Commit ends a version.
type Commit = journal.Commit

// state describes the folders without the journal.
type state struct {
	Format int `json:"format"`
	Commit
	Phase   phase          `json:"phase"`
	Reason  history.Reason `json:"reason,omitempty"` // for which the content will be saved
	Folders []folderMark   `json:"folders"`
	Exclude []string       `json:"exclude,omitempty"`

	Started time.Time `json:"started,omitzero"` // the last start of the program here
	Ended   bool      `json:"ended,omitempty"`  // that run has ended in order, and its writes are flushed
	// Stopped is the time after which the program or a person may have changed the folders without the stored hashes.
	// If it is zero, that may have happened at any time since Started.
	Stopped time.Time `json:"stopped,omitzero"`
	Copied  Copied    `json:"copied,omitzero"`
	// Vacated is true while foreign folders are those of such a run, but one of them has lost its disk or its bind mount.
	Vacated bool `json:"vacated,omitempty"`
	Edit    edit `json:"edit,omitzero"` // only valid with the Reason Edited
	// Boot identifies the boot of the device in which the state was saved. InMemory has the storage.Verdict.Instance of each
	// part of the copy that lay in memory then, by its path.
	Boot     string            `json:"boot,omitempty"`
	InMemory map[string]string `json:"in_memory,omitempty"`

	Saved bool   `json:"saved,omitempty"` // the content has got its saved state
	Salt  uint64 `json:"salt"`            // of the journal
	// Replaying is the end of the journal of which the folders may have any part, or 0.
	Replaying int64 `json:"replaying,omitempty"`
	// Moves is true until that replay has carried out the Move operations of the journal.
	Moves bool `json:"moves,omitempty"`
	// Edited has the paths of the journal that a person has changed in the folders. They are not always UTF-8.
	Edited [][]byte `json:"edited,omitempty"`
	// Corrupt has the files that the card has damaged, until the folders are a version again. More than maxEdited
	// stand for any number.
	Corrupt [][]byte `json:"spoiled,omitempty"`

	Intents []Intent `json:"intents,omitempty"`
	Starts  []Start  `json:"starts,omitempty"`

	saved.Ledger
	Notes
}

// Notes has what a person must learn, or has decided. It outlasts a restart.
type Notes struct {
	// DamagedFile is the last file that the card has changed.
	DamagedFile string    `json:"damaged_file,omitempty"`
	DamagedAt   time.Time `json:"damaged_at,omitzero"`
	// Suspect names the last file, and its device, for which the holder has asked to keep the earlier content.
	Suspect string `json:"suspect,omitempty"`
	// ShortenedAt is when restore points last ended for lack of room.
	ShortenedAt time.Time `json:"shortened_at,omitzero"`
	// Contests is the ID of smaller data, to which the folders yield only if YieldsTo has it too.
	Contests string `json:"contests,omitempty"`
	YieldsTo string `json:"yields_to,omitempty"`
	Loss     Loss   `json:"loss,omitzero"`
	Swap     Swap   `json:"swap,omitzero"`
	Missed   Missed `json:"missed,omitzero"`
	// Recalled has the numbers of the saved states with an edit that a person has restored.
	Recalled []uint64 `json:"recalled,omitempty"`
	// Tag ends the IDs of the saved states, or is nil until the device has chosen one.
	Tag *uint64 `json:"tag,omitempty"`
}

// folderMark tells a folder from one that has taken its place.
type folderMark struct {
	Path   string `json:"path"`
	Mount  string `json:"mount"`
	Bind   string `json:"bind,omitempty"` // a mount point below Mount
	Disk   string `json:"disk,omitempty"` // as tree.DiskOf; releases up to 0.5 have stored none
	Inode  uint64 `json:"inode"`
	Filled bool   `json:"filled,omitempty"` // only up to date for an author
}

// asInJSON returns a text as it comes back from JSON, which replaces each byte that is not UTF-8.
func asInJSON(text string) string { return string([]rune(text)) }

func (s *state) enter(p phase) {
	s.Phase = p
	s.Saved = false
	s.Whole = p.whole()
	s.Vacated = s.Vacated && p == foreign
	if p == following {
		s.Corrupt = nil
	}
}

func (s *state) dirs() (dirs []string) {
	for _, mark := range s.Folders {
		dirs = append(dirs, mark.Path)
	}
	return dirs
}

func encodeState(s state) ([]byte, error) {
	s.Format = stateFormat
	text, err := json.Marshal(s)
	return withChecksum(bytes.TrimSuffix(text, []byte("}"))), err
}

func withChecksum(fields []byte) []byte {
	return fmt.Appendf(bytes.Clone(fields), "%s%d}", checksumField, crc32.ChecksumIEEE(fields))
}

func decodeState(text []byte) (s state, err error) {
	end := bytes.LastIndex(text, []byte(checksumField))
	if json.Unmarshal(text, &s) != nil || (end >= 0 && !bytes.Equal(text, withChecksum(text[:end]))) {
		return state{}, journal.ErrDamaged
	}
	if end >= 0 || s.Format > stateFormat {
		return s, nil
	}
	var old flags
	if s.Format != 1 || s.Phase != "" || json.Unmarshal(text, &old) != nil {
		return state{}, journal.ErrDamaged
	}
	s.enter(old.phase())
	return s, nil
}

// path leads into the private directory that was opened, even if another user has since taken its name.
func (s *Store) path(names ...string) string { return s.private.Path(names...) }

// shown is path for people.
func (s *Store) shown(name string) string { return filepath.Join(s.Dir, name) }

// loadState makes the folders foreign if the state is missing or damaged.
func (s *Store) loadState() error {
	s.state.enter(foreign)
	text, err := smallfile.Read(s.path(stateName), maxStateBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	loaded, err := decodeState(text)
	switch {
	case err != nil:
		s.state.Reason = history.Damaged
		s.noteDamage(s.shown(stateName))
	case loaded.Format > stateFormat:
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
	if s.Keeper != nil { // or it is being opened
		s.state.Runtime = s.Runtime()
	}
	text, err := encodeState(s.state)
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
	s.state.Salt = rand.Uint64()
	s.state.Replaying = 0
	s.state.Moves = false
	s.state.Edited = nil
	if s.state.Phase == tainted {
		s.state.enter(foreign)
	}
	s.growth = demand{}
	s.urgent = false
	if err := s.saveState(); err != nil {
		return err
	}
	return s.journal.Reset(s.state.Salt, s.JournalBytes)
}

// Notes returns the present notes.
func (s *Store) Notes() Notes { return s.state.Notes }

func (s *Store) noteDamage(file string) {
	s.state.DamagedFile = asInJSON(file)
	s.state.DamagedAt = time.Now()
}

// NoteDamage records that the card has changed a file of the folders.
func (s *Store) NoteDamage(p string) error {
	s.noteDamage(s.folders.Abs(p))
	return s.saveState()
}

// MarkContested records that the folders have more than the data with this ID.
func (s *Store) MarkContested(id string) error {
	s.state.Contests = id
	return s.saveState()
}

// Yield records that the data with this ID may replace the content of the folders.
func (s *Store) Yield(id string) error {
	s.state.YieldsTo = id
	return s.saveState()
}

// SetTag records the Tag of the notes.
func (s *Store) SetTag(tag uint64) error {
	s.state.Tag = &tag
	return s.saveState()
}
