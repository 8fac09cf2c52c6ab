package history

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

// stateBytes is the usual size of the file of a State, which has the same frame twice. Each begins a block.
// Release 0.5 writes and reads only the first.
const stateBytes = 2 * tree.BlockSize

// readState returns the body of a sound frame, or nil. It reports damage, and notes a file that lacks a frame.
func (h *History) readState(number uint64) (body []byte, err error) {
	content, err := smallfile.Read(h.path(number, stateSuffix), tree.MaxBatch)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var frames, sound int64
	for at := int64(0); at < int64(len(content)); at += tree.BlockSize {
		if frame, err := journal.ReadFrame(bytes.NewReader(content), number, at); err == nil {
			body = frame.Body
			frames++
			sound += frame.End - frame.At
		}
	}
	if frames == 0 || sound < int64(len(content)) {
		h.report(number, stateSuffix)
	}
	if frames < 2 {
		h.single[number] = true
	}
	return body, nil
}

func (h *History) loadState(number uint64) error {
	body, err := h.readState(number)
	if err != nil {
		return err
	}
	if body == nil {
		h.states = append(h.states, h.unreadableState(number))
		return nil
	}
	var s State
	if err := json.Unmarshal(body, &s); err != nil {
		return fmt.Errorf("decode %s: %w", h.path(number, stateSuffix), err)
	}
	h.states = append(h.states, s)
	h.lastPack = max(h.lastPack, s.LastPack)
	return nil
}

// unreadableState stands for a lost one, so that a person learns of it.
func (h *History) unreadableState(number uint64) State {
	s := State{Summary: Summary{Number: number, Reason: Unreadable, Kept: true, Lacks: UnnamedFiles}}
	if info, err := os.Stat(h.path(number, stateSuffix)); err == nil {
		s.Time = info.ModTime()
	}
	return s
}

// AuditStates reads the files of all states again. Read mends those that are damaged.
func (h *History) AuditStates() error {
	for _, s := range h.states {
		if _, err := h.readState(s.Number); err != nil {
			return err
		}
	}
	return nil
}

// Single reports whether a state waits for a Read to store it twice.
func (h *History) Single(number uint64) bool { return h.single[number] }

func (h *History) writeState(s State) error {
	body, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := smallfile.SyncDir(h.dir); err != nil { // a killed process may have left the name of a pack in the page cache
		return err
	}
	h.usage.Written += stateBytes
	frame := journal.Encode(s.Number, 0, journal.KindCommit, body)
	if err := smallfile.Replace(h.path(s.Number, stateSuffix), bytes.Repeat(frame, 2)); err != nil {
		return err
	}
	delete(h.single, s.Number)
	return nil
}
