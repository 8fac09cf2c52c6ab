package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

// Each start replays the commands since the last snapshot, perhaps with edited code. So a run leaves checksums of its
// fields in a file, and the next run must reach them again. After a crash, the last commands may have no such outcome.
// Only the binary that has applied them may then replay them.

const (
	// Two outcomes are at least outcomePause apart, and their checksums take one part in outcomeShare of the time.
	outcomePause = time.Second
	outcomeShare = 50
)

var errUncheckedReplay = errors.New("the replay of the commands is not checked yet")

// replay is what the App knows about its earlier runs. Only the loop uses it while that runs.
type replay struct {
	hasSums  bool       // the App is an agent.JSON; NewProgram sets it
	last     appRun     // from the file, with an end that the log bounds
	end      raft.Index // of this run, unless the last one has come further
	isStored bool       // the file names this run
}

// expectOutcome prepares the checks of the replay. The stored outcome counts if the log has its entry.
func (a *programApp) expectOutcome(log []raft.Entry) {
	last, o := a.outcomeFile.read()
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(log) == 0 || last == (appRun{}) {
		last.end = 0
	} else if end := log[len(log)-1].Index + 1; last.end == 0 || last.end > end {
		last.end = end
	}
	a.replay = replay{hasSums: a.replay.hasSums, last: last, end: last.end}
	a.expected = nil
	if slices.ContainsFunc(log, func(e raft.Entry) bool { return idOf(e) == o.at }) {
		a.expected = &o
	}
}

// admit is called before each change of the state, and refuses one that another binary has made without an outcome.
func (a *programApp) admit(index raft.Index) error {
	r := &a.replay
	if !r.hasSums || a.expected != nil {
		return nil
	}
	if index < r.last.end && r.last.binary != appstate.SumOfBinary() {
		return fmt.Errorf("another build of this program has applied the last commands, and has ended before it recorded their outcome. Nothing is "+
			"lost: run that build until a majority of the devices runs and has a leader, stop it with SIGTERM, and then start this one. "+
			"Or, if Apply still does the same with those commands, delete %s", a.outcomeFile)
	}
	if index == r.last.end { // If Apply panics here again, a corrected build needs the outcome of the commands before.
		_ = a.storeOutcome()
	}
	if !r.isStored {
		r.isStored = a.outcomeFile.writeRun(appRun{binary: appstate.SumOfBinary()}) == nil
	}
	r.end = max(r.end, index+1)
	return nil
}

// endRun records how far this run has come. The loop has ended.
func (a *programApp) endRun() error {
	if err := a.storeOutcome(); err != nil || !a.replay.isStored {
		return err
	}
	return a.outcomeFile.writeRun(appRun{appstate.SumOfBinary(), a.replay.end})
}

// checkReplay is called after each change of the state. The caller holds mu.
func (a *programApp) checkReplay() error {
	expected := a.expected
	if expected == nil || a.last != expected.at {
		return nil
	}
	parts := appstate.Fields(a.app)
	// A program lacks the new fields of a later version that has not come into force.
	field := parts.Differing(expected.seal, expected.version < a.newest || expected.newest > a.newest)
	if parts == nil || field == "" || a.isUnsteady(parts) {
		a.hasDropped = a.hasDropped || expected.dropped || (parts != nil && field == "" && parts.Differing(expected.seal, false) != "")
		return nil
	}
	return fmt.Errorf("after the replay of the commands, %s is not as it was in the last run. Its declaration, its JSON, its initial value or Apply "+
		"was edited, Apply or a MarshalJSON does not do the same each time, or other code has changed it, which only a cache with `json:\"-\"` may. "+
		"Nothing is lost: keep the earlier Apply, and add a version with agent.Versions. Or, to accept the new state, "+
		"as after you have corrected one that could not be stored, delete %s", field, a.outcomeFile)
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
	isSound := a.expected == nil && a.failed == nil // or the stored outcome must stay as evidence
	if a.last == (entryID{}) || !isSound {
		return o, false
	}
	o = outcome{at: a.last, version: a.inForce(), newest: a.newest, dropped: a.isIncomplete(), seal: string(appstate.Fields(a.app).Seal())}
	a.last = entryID{}
	return o, o.seal != ""
}

func (a *programApp) storeOutcome() error {
	if o, ok := a.takeOutcome(); ok {
		return a.outcomeFile.writeOutcome(o)
	}
	return nil
}

// storeOutcomes runs until ctx ends. After a failure, as on a full card, the next start needs the same binary.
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
