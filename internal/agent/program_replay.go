package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// Each start replays the commands since the last snapshot, perhaps with edited code. So a run leaves checksums of its
// fields in a file, and the next run must reach them again. An old outcome is still a true one, so the file needs no flush.

const (
	outcomeName     = "outcome"
	maxOutcomeBytes = 8 << 10
	// Two outcomes are at least outcomePause apart, and their checksums take one part in outcomeShare of the time.
	outcomePause = time.Second
	outcomeShare = 50
)

var errUncheckedReplay = errors.New("the replay of the commands is not checked yet")

// entryID tells an entry from one with the same index in another cluster.
type entryID struct {
	index raft.Index
	term  raft.Term
	time  raft.Time
}

func idOf(e raft.Entry) entryID { return entryID{e.Index, e.Term, e.Time} }

// outcome is the seal of the state after an entry. It is stored as one line that ends with its own checksum.
type outcome struct {
	at      entryID
	version int // in force
	seal    string
}

func (o outcome) encode() []byte {
	line := fmt.Appendf(nil, "%d %d %d %d %s", o.at.index, o.at.term, o.at.time, o.version, o.seal)
	return fmt.Appendf(line, " %08x\n", crc32.ChecksumIEEE(line))
}

// parseOutcome refuses a line that a power cut has torn. The rest of a longer line may follow it.
func parseOutcome(text []byte) (o outcome, ok bool) {
	_, err := fmt.Sscan(string(text), &o.at.index, &o.at.term, &o.at.time, &o.version, &o.seal)
	return o, err == nil && bytes.HasPrefix(text, o.encode())
}

// expectOutcome prepares the check of the replay, if the log has the entry of the stored outcome.
func (a *programApp) expectOutcome(log []raft.Entry) {
	text, _ := smallfile.Read(a.outcomeFile, maxOutcomeBytes) // without the file, nothing is known
	o, ok := parseOutcome(text)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.expected = nil
	if ok && slices.ContainsFunc(log, func(e raft.Entry) bool { return idOf(e) == o.at }) {
		a.expected = &o
	}
}

// checkReplay is called after each change of the state. The caller holds mu.
func (a *programApp) checkReplay() error {
	expected := a.expected
	if expected == nil || a.last != expected.at {
		return nil
	}
	parts := appstate.Fields(a.app)
	field := parts.Differing(expected.seal, expected.version < a.newest)
	if parts == nil || field == "" || a.isUnsteady(parts) {
		a.hasDropped = a.hasDropped || (parts != nil && field == "" && parts.Differing(expected.seal, false) != "")
		return nil
	}
	return fmt.Errorf("after the replay of the commands, %s is not as it was in the last run. Its declaration, its initial value or Apply "+
		"was edited, Apply does not do the same each time, or other code has changed it, which only a cache with `json:\"-\"` may. "+
		"Nothing is lost: keep the earlier Apply, and add a version with agent.Versions. Or, to accept the new state, delete %s", field, a.outcomeFile)
}

// isUnsteady reports whether one state has several checksums, as when a MarshalJSON lists a map.
func (a *programApp) isUnsteady(first appstate.Parts) bool {
	for range 2 * stableTrials {
		if !maps.Equal(first, appstate.Fields(a.app)) {
			return true
		}
	}
	return false
}

// passOutcome ends the wait for the expected outcome, whose entry a snapshot may have covered. Only the loop calls it.
func (a *programApp) passOutcome(applied raft.Index) {
	if a.expected != nil && applied >= a.expected.at.index && a.failed == nil {
		a.mu.Lock()
		a.expected = nil
		a.mu.Unlock()
	}
}

// takeOutcome returns false unless the state has changed since the last call, is sound, and has checksums.
func (a *programApp) takeOutcome() (o outcome, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	isSound := a.expected == nil && a.failed == nil && !a.isIncomplete() // or the stored outcome must stay as evidence
	if a.last == (entryID{}) || !isSound {
		return o, false
	}
	o = outcome{at: a.last, version: a.inForce(), seal: string(appstate.Fields(a.app).Seal())}
	a.last = entryID{}
	return o, o.seal != ""
}

// storeOutcome overwrites the file in place, because ext4 would flush a file that replaces another one.
func (a *programApp) storeOutcome() error {
	o, ok := a.takeOutcome()
	if !ok {
		return nil
	}
	f, err := os.OpenFile(a.outcomeFile, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(o.encode())
	return errors.Join(err, f.Close())
}

// storeOutcomes runs until ctx ends. After a failure, as on a full card, the next start checks less.
func (a *agent) storeOutcomes(ctx context.Context) error {
	for a.program != nil && ctx.Err() == nil {
		select {
		case <-a.program.app.changed:
			began := time.Now()
			_ = a.program.app.storeOutcome() // the findings about the card tell why
			clock.Sleep(ctx, max(outcomePause, outcomeShare*time.Since(began)))
		case <-ctx.Done():
		}
	}
	return nil
}
