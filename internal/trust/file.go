package trust

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// fileName is the file in the data directory that keeps the invitation, how often it was replaced,
// which devices were removed as stolen, and when the members joined.
const fileName = "trust"

// DamagedName keeps a file fileName that this version could not read.
const DamagedName = "trust.damaged"

const (
	fileVersion = 1
	// maxFileBytes is the most bytes that are read of the file.
	maxFileBytes = 16 << 10
)

// storedState is the file fileName.
type storedState struct {
	Version    int                       `json:"version"`
	Epoch      uint64                    `json:"epoch"`
	Invitation string                    `json:"invitation_id"`
	Blocked    map[raft.NodeID]uint64    `json:"blocked"`
	Joined     map[raft.NodeID]raft.Time `json:"joined"`
	EpochLost  bool                      `json:"epoch_lost,omitempty"`

	// The files of releases up to 0.5 lack these fields.
	Owned    bool        `json:"owned,omitempty"`
	Member   raft.NodeID `json:"member,omitempty"`
	Secret   string      `json:"invitation,omitempty"`
	Brought  string      `json:"brought,omitempty"`
	Replaced []string    `json:"replaced,omitempty"`
}

// readFile returns the state of a device whose key file has inFile, which may be zero.
func readFile(c Config, inFile seal.Key) (state, error) {
	s := state{Invitation: inFile, Blocked: map[raft.NodeID]uint64{}}
	var f storedState
	err := smallfile.ReadJSON(filepath.Join(c.DataDir, fileName), maxFileBytes, &f)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil || f.Version != fileVersion {
		s.EpochLost = true
		return s, fmt.Errorf("read which devices were removed as stolen: %w", errors.Join(err, errMalformed))
	}
	return f.stateOf(c).withKeyFile(inFile), nil
}

// stateOf returns the stored state.
func (f storedState) stateOf(c Config) state {
	s := state{Epoch: f.Epoch, EpochLost: f.EpochLost, Blocked: map[raft.NodeID]uint64{}, Joined: f.Joined, Replaced: f.Replaced}
	for id, n := range f.Blocked {
		if id.Valid() && len(s.Blocked) < maxBlocked {
			s.Blocked[id] = n
		}
	}
	s.Member = f.lists(c.Self)
	inherited := f.Owned && c.HadOtherID
	s.Owned = s.Member || inherited
	var err error
	if s.Invitation, err = seal.ParseKey(f.Secret); err != nil {
		s.LostID = f.Invitation
	}
	if s.Member {
		s.Brought, _ = seal.ParseKey(f.Brought) // zero if there is none
	}
	return s
}

// lists reports whether the file is that of a member with this ID.
func (f storedState) lists(self raft.NodeID) bool {
	if f.Member != "" {
		return self == f.Member
	}
	_, joined := f.Joined[self]
	return joined
}

// withKeyFile returns the stored state with what the key file adds to it.
func (s state) withKeyFile(inFile seal.Key) state {
	switch {
	case inFile.IsZero():
		return s
	case !s.Owned:
		return s.bring(inFile)
	case s.LostID == inFile.ID().String():
		return s.withInvitation(inFile)
	}
	return s
}

// writeFile writes the file, unless that has the state already.
func writeFile(c Config, s state) error {
	f := storedState{
		Version: fileVersion, Epoch: s.Epoch, Invitation: s.invitationID(), Blocked: s.Blocked, Joined: s.Joined,
		EpochLost: s.EpochLost, Owned: s.Owned && !s.Invitation.IsZero(),
		Secret: textOf(s.Invitation), Brought: textOf(s.Brought), Replaced: s.Replaced,
	}
	if s.Member {
		f.Member = c.Self
	}
	text, err := json.Marshal(f)
	if err != nil {
		return fmt.Errorf("encode the invitation and the removed devices: %w", err)
	}
	text = append(text, '\n')
	path := filepath.Join(c.DataDir, fileName)
	if present, err := smallfile.Read(path, maxFileBytes); err == nil && bytes.Equal(present, text) {
		return nil
	}
	if err := smallfile.Replace(path, text); err != nil {
		return fmt.Errorf("store the invitation and the removed devices: %w", err)
	}
	return nil
}

func textOf(key seal.Key) string {
	if key.IsZero() {
		return ""
	}
	return key.Text()
}

// keepDamaged links the file instead of renaming it, because a missing file would hide the damage
// from the next start.
func keepDamaged(dir string) error {
	kept := filepath.Join(dir, DamagedName)
	_ = os.Remove(kept) // if an older one remains, Link fails
	return os.Link(filepath.Join(dir, fileName), kept)
}
