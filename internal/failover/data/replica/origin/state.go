package origin

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// State describes the content of the folders, without the versions that wait in the journal. It is stored as
// state.json.
type State struct {
	Format int `json:"format"`
	// Commit names the version of the content. Its field Whole always equals Phase.Whole().
	journal.Commit
	Phase Phase `json:"phase"`
	// Reason is the reason with which the content will be saved. BeginRun, BeginFilling, UndoEdit and an intact
	// EndReplay reset it.
	Reason packstore.Reason `json:"reason,omitempty"`
	// Folders and Exclude are the folders and patterns with which the content was last seen.
	Folders []Mark   `json:"folders"`
	Exclude []string `json:"exclude,omitempty"`

	// Started is the time of the last start of the program on this device.
	Started time.Time `json:"started,omitzero"`
	// Ended means that this run has ended in order, and that its writes are flushed. Claim clears it. It has a meaning
	// only in the phase Authoring.
	Ended bool `json:"ended,omitempty"`
	// UnrecordedFrom is the time after which the program or a person may have changed the folders without the stored hashes.
	// If it is zero, that may have happened at any time since Started.
	UnrecordedFrom time.Time `json:"stopped,omitzero"`
	// Copied is the last version of that run that a standby has confirmed.
	Copied Copied `json:"copied,omitzero"`
	// AwaitsMount means that the program has ended here in order, but that a folder has since lost its disk or its bind
	// mount. It is true only in the phase Foreign. AdoptFolders sets it. Any other phase clears it, and so do Revert
	// and RejectRun.
	AwaitsMount bool `json:"vacated,omitempty"`
	// Edit describes a person's change. It is valid only with the Reason Edited.
	Edit Edit `json:"edit,omitzero"`
	// Boot identifies the boot of the device in which the state was saved. InMemory has the storage.Verdict.Instance of each
	// part of the copy that lay in memory then, by its path.
	Boot     string            `json:"boot,omitempty"`
	InMemory map[string]string `json:"in_memory,omitempty"`

	// Saved means that a saved state has the content. NoteSaved sets it, and each entry into a phase clears it.
	Saved bool `json:"saved,omitempty"`
	// Salt is part of the checksums in the journal, so a new salt empties the journal.
	Salt uint64 `json:"salt"`
	// Replaying is the end of the journal of which the folders may have any part, or 0. BeginReplay sets it, and
	// DropJournal clears it.
	Replaying int64 `json:"replaying,omitempty"`
	// Moves is true until that replay has carried out the Move operations of the journal.
	Moves bool `json:"moves,omitempty"`
	// EditedInJournal has the paths that a person has changed in the folders, and that the journal would change too.
	// They are not always UTF-8. TakeEdit and ShieldMissed set them, and UndoEdit and DropJournal clear them.
	EditedInJournal [][]byte `json:"edited,omitempty"`
	// Corrupt has the files that the card has damaged. More than MaxEdited elements stand for any number. The list is
	// cleared when the folders are a version again, or the program starts on them.
	Corrupt [][]byte `json:"spoiled,omitempty"`

	// Intents has the choices of data that may still commit, or that have yet to be carried out.
	Intents []Intent `json:"intents,omitempty"`
	// Takeovers has the last takeovers, oldest first.
	Takeovers []Takeover `json:"starts,omitempty"`

	saved.Ledger
	undochain.Marks
	Notes
}

// New returns the state of folders that were never replicated.
func New() State { return State{Phase: Foreign} }

// Notes has what a person must learn, or has decided. It outlasts the changes of phase, except that a Loss without a
// saved state ends with its content.
type Notes struct {
	// DamagedFile is the last file that the card has damaged.
	DamagedFile string    `json:"damaged_file,omitempty"`
	DamagedAt   time.Time `json:"damaged_at,omitzero"`
	// Suspect names the last file, and its device, for which the holder has asked to keep the earlier content.
	Suspect string `json:"suspect,omitempty"`
	// ShortenedAt is when restore points last ended for lack of room.
	ShortenedAt time.Time `json:"shortened_at,omitzero"`
	// Contests is the ID of data that is smaller than the folders' content. That data replaces the content only if
	// YieldsTo has the same ID.
	Contests string `json:"contests,omitempty"`
	YieldsTo string `json:"yields_to,omitempty"`
	Loss     Loss   `json:"loss,omitzero"`
	Swap     Swap   `json:"swap,omitzero"`
	Missed   Missed `json:"missed,omitzero"`
	// Restored has the numbers of the saved states with an edit that a person has restored.
	Restored []uint64 `json:"recalled,omitempty"`
	// Tag is the suffix of the IDs of the saved states, or nil until the device has chosen one.
	Tag *uint64 `json:"tag,omitempty"`
}

// enter sets the phase, and the fields that follow from it.
func (s *State) enter(p Phase) {
	s.Phase = p
	s.Saved = false
	s.Whole = p.Whole()
	s.AwaitsMount = s.AwaitsMount && p == Foreign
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

// invalidate records that the folders are no longer the version that the state describes.
func (s *State) invalidate(reason packstore.Reason, next Phase) {
	// A run that was handed over has ended in order, and must not count as cut off in the phase Authoring.
	s.Ended = s.Ended || s.Phase == HandedOver
	s.enter(next)
	s.setReason(reason)
	s.Sums.Content = tree.Unknown
	// The content is ahead of every version of its run, so it goes first at a takeover.
	if next == Authoring {
		s.Version = s.Version.Live()
	}
}

// setReason sets the reason with which the content will be saved, unless the content must already be kept.
func (s *State) setReason(reason packstore.Reason) {
	if !s.MustKeep() {
		s.Reason = reason
	}
}
