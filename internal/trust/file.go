package trust

import (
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

// fileName is the file in the data directory that keeps which devices were removed as stolen, how
// often the invitation was replaced, and when the members joined.
const fileName = "trust"

// DamagedName keeps a file fileName that this version could not read.
const DamagedName = "trust.damaged"

const (
	fileVersion = 1
	// maxFileBytes is the most bytes that are read of the file.
	maxFileBytes = 16 << 10
)

// storedState is the file fileName. The invitation is in the key file.
type storedState struct {
	Version    int                       `json:"version"`
	Epoch      uint64                    `json:"epoch"`
	Invitation string                    `json:"invitation_id"`
	Blocked    map[raft.NodeID]uint64    `json:"blocked"`
	Joined     map[raft.NodeID]raft.Time `json:"joined"`
	EpochLost  bool                      `json:"epoch_lost,omitempty"`
}

// readFile returns the state that belongs to an invitation. Another invitation than that of
// the file was brought by hand, so any other member knows better.
func readFile(dir string, invitation seal.Key) (state, error) {
	s := state{Invitation: invitation, Blocked: map[raft.NodeID]uint64{}}
	var f storedState
	err := smallfile.ReadJSON(filepath.Join(dir, fileName), maxFileBytes, &f)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil || f.Version != fileVersion {
		s.EpochLost = true
		return s, fmt.Errorf("read which devices were removed as stolen: %w", errors.Join(err, errMalformed))
	}
	if f.Invitation == invitation.ID().String() {
		s.Epoch = f.Epoch
		s.EpochLost = f.EpochLost
	}
	s.Joined = f.Joined
	for id, n := range f.Blocked {
		if id.Valid() && len(s.Blocked) < maxBlocked {
			s.Blocked[id] = n
		}
	}
	return s, nil
}

// writeFile writes the file.
func writeFile(dir string, s state) error {
	text, err := json.Marshal(storedState{
		Version: fileVersion, Epoch: s.Epoch, Invitation: s.Invitation.ID().String(), Blocked: s.Blocked, Joined: s.Joined,
		EpochLost: s.EpochLost,
	})
	if err == nil {
		err = smallfile.Replace(filepath.Join(dir, fileName), append(text, '\n'))
	}
	if err != nil {
		return fmt.Errorf("store the removed devices: %w", err)
	}
	return nil
}

// keepDamaged links the file instead of renaming it, because a missing file would hide the damage
// from the next start.
func keepDamaged(dir string) error {
	kept := filepath.Join(dir, DamagedName)
	_ = os.Remove(kept) // if an older one remains, Link fails
	return os.Link(filepath.Join(dir, fileName), kept)
}
