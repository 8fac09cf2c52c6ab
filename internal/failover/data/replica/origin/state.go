package origin

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// State describes the folders without the journal.
type State struct {
	Format int `json:"format"`
	journal.Commit
	Phase   Phase          `json:"phase"`
	Reason  history.Reason `json:"reason,omitempty"` // for which the content will be saved
	Folders []Mark         `json:"folders"`
	Exclude []string       `json:"exclude,omitempty"`

	Started time.Time `json:"started,omitzero"` // the last start of the program here
	Ended   bool      `json:"ended,omitempty"`  // that run has ended in order, and its writes are flushed
	// Stopped is the time after which the program or a person may have changed the folders without the stored hashes.
	// If it is zero, that may have happened at any time since Started.
	Stopped time.Time `json:"stopped,omitzero"`
	Copied  Copied    `json:"copied,omitzero"`
	// Vacated is true while foreign folders are those of such a run, but one of them has lost its disk or its bind mount.
	Vacated bool `json:"vacated,omitempty"`
	Edit    Edit `json:"edit,omitzero"` // only valid with the Reason Edited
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
	// Corrupt has the files that the card has damaged, until the folders are a version again. More than MaxEdited
	// stand for any number.
	Corrupt [][]byte `json:"spoiled,omitempty"`

	Intents []Intent `json:"intents,omitempty"`
	Starts  []Start  `json:"starts,omitempty"`

	saved.Ledger
	Notes
}

// New returns the state of folders that were never replicated.
func New() State { return State{Phase: Foreign} }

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

func (s *State) enter(p Phase) {
	s.Phase = p
	s.Saved = false
	s.Whole = p.Whole()
	s.Vacated = s.Vacated && p == Foreign
	if p == Following {
		s.Corrupt = nil
	}
}

// Dirs returns the paths of the folders.
func (s State) Dirs() (dirs []string) {
	for _, mark := range s.Folders {
		dirs = append(dirs, mark.Path)
	}
	return dirs
}

// leave records that the folders are no longer what the state describes.
func (s *State) leave(reason history.Reason, next Phase) {
	s.Ended = s.Ended || s.Phase == HandedOver
	s.enter(next)
	s.saveAs(reason)
	s.Sums.Content = tree.Unknown
	if next == Authoring {
		s.Version = s.Version.Live()
	}
}

// saveAs never takes back the promise to keep the content.
func (s *State) saveAs(reason history.Reason) {
	if !s.MustKeep() {
		s.Reason = reason
	}
}
