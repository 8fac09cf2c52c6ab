package packstore

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// stateBytes is the usual size of the file of a State. The file has the same frame twice, and each copy begins a block.
// A file of release 0.5 has only the first copy.
const stateBytes = 2 * tree.BlockSize

// readState returns the body of an intact frame, or nil. It reports damage, and notes a file that lacks one of its
// frames.
func (ps *Store) readState(number uint64) (body []byte, err error) {
	content, err := smallfile.Read(ps.path(number, stateSuffix), tree.MaxBatch)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var frames, intact int64
	for at := int64(0); at < int64(len(content)); at += tree.BlockSize {
		if frame, err := journal.ReadFrame(bytes.NewReader(content), number, at); err == nil {
			body = frame.Body
			frames++
			intact += frame.End - frame.At
		}
	}
	if frames == 0 || intact < int64(len(content)) {
		ps.report(number, stateSuffix)
	}
	if frames < 2 {
		ps.oneCopy[number] = true
	}
	return body, nil
}

func (ps *Store) loadState(number uint64) error {
	body, err := ps.readState(number)
	if err != nil {
		return err
	}
	if body == nil {
		ps.states = append(ps.states, ps.unreadableState(number))
		return nil
	}
	var s State
	if err := json.Unmarshal(body, &s); err != nil {
		return fmt.Errorf("decode %s: %w", ps.path(number, stateSuffix), err)
	}
	ps.states = append(ps.states, s)
	ps.lastPack = max(ps.lastPack, s.LastPack)
	return nil
}

// unreadableState stands in for a state whose file is lost, so that a person learns of the loss.
func (ps *Store) unreadableState(number uint64) State {
	s := State{Summary: Summary{Number: number, Reason: Unreadable, Kept: true, Lacks: UnnamedFiles}}
	if info, err := os.Stat(ps.path(number, stateSuffix)); err == nil {
		s.Time = info.ModTime()
	}
	return s
}

// AuditStates reads the files of all states again. The next Read of a state mends its file.
func (ps *Store) AuditStates() error {
	for _, s := range ps.states {
		if _, err := ps.readState(s.Number); err != nil {
			return err
		}
	}
	return nil
}

// HasOneCopy reports whether the file of a state lacks its second frame, which the next Read adds.
func (ps *Store) HasOneCopy(number uint64) bool { return ps.oneCopy[number] }

func (ps *Store) writeState(s State) error {
	body, err := json.Marshal(s)
	if err != nil {
		return err
	}
	// A killed process may have left the name of a pack only in the page cache, and the state must not outlast that
	// pack.
	if err := smallfile.SyncDir(ps.dir); err != nil {
		return err
	}
	ps.usage.Written += stateBytes
	frame := journal.Encode(s.Number, 0, journal.KindCommit, body)
	if err := smallfile.Replace(ps.path(s.Number, stateSuffix), bytes.Repeat(frame, 2)); err != nil {
		return err
	}
	delete(ps.oneCopy, s.Number)
	return nil
}
