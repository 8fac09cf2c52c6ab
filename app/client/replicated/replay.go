package replicated

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// replayVariable has NAME:NUMBER, with commas between several. It accepts the present code for the commands up
// to that number.
const replayVariable = "EDGERAFT_REPLAY"

// The running programs get answerTime to hand over an outcome, and more for a large checkpoint.
const (
	answerTime         = 3 * time.Second
	answerBytesASecond = 200_000
)

// ErrEdited means that the App may not repeat past commands as their callers saw them. Nothing is lost, and
// the text names the ways out.
var ErrEdited = errors.New("a replay may change the state")

// past is what the records of the writers say about the commands that a starting program repeats.
type past struct {
	sealed  api.Writer // has the newest seal; its Number is 0 if the replay meets none
	covered uint64     // the number up to which a checkpoint, that seal or a person vouches
	open    bool       // callers may have seen the outcomes of later commands
	kinship kinship    // of their programs with this one
}

// review judges the commands up to a number. A writer of an earlier version does not count, because a program with
// versions keeps the code of each.
func review(found api.Writers, upTo uint64, own build, accepted uint64) past {
	p := past{covered: max(found.Object.Checkpoint, accepted)}
	for _, w := range found.Writers {
		if w.Number > p.covered && w.Number <= found.Object.Number {
			p.sealed = w
			p.covered = w.Number
		}
	}
	wasAmongThem := false
	for _, w := range found.Writers {
		if w.Running && w.Version == found.Object.Version && p.covered < upTo {
			p.open = true
			kinship := own.kinship(parseBuild(w.Build), w.Device == found.Self)
			p.kinship = max(p.kinship, kinship)
			wasAmongThem = wasAmongThem || kinship == sameSource
		}
	}
	if wasAmongThem && p.kinship == unknownSource { // this code was in force for those commands, beside builds for other platforms
		p.kinship = sameSource
	}
	return p
}

// acceptedIn returns the number that the value of replayVariable has for an object, or 0.
func acceptedIn(setting, name string) (uint64, error) {
	for entry := range strings.FieldsFuncSeq(setting, func(r rune) bool { return r == ',' || r == ' ' }) {
		given, text, _ := strings.Cut(entry, ":")
		number, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%s has %q; give NAME:NUMBER, as the error of the object says", replayVariable, entry)
		}
		if given == name {
			return number, nil
		}
	}
	return 0, nil
}

// planReplay finds the seal that the replay must match. It fails if other code may have sent commands whose
// outcome nobody has recorded.
func (o *Object) planReplay(ctx context.Context) error {
	accepted, err := acceptedIn(os.Getenv(replayVariable), o.name)
	if err != nil {
		return err
	}
	found, err := o.writers(ctx, !o.isOpened())
	if err != nil {
		return fmt.Errorf("read its writers: %w", err)
	}
	upTo := found.Object.Number
	judge := func(found api.Writers) past { return review(found, upTo, o.build, accepted) }
	p := judge(found)
	if p.kinship != sameSource {
		found, err = o.askOthers(ctx, upTo, false, func(found api.Writers) bool { return judge(found).kinship == sameSource })
		if err != nil {
			return fmt.Errorf("ask for the outcome of %s, which another build may have sent: %w", commandsAfter(p.covered, upTo), err)
		}
		p = judge(found)
	}
	unrecorded := fmt.Sprintf("the outcome of %s was not recorded, as after a power cut or a kill under full load", commandsAfter(p.covered, upTo))
	switch p.kinship {
	case changedSource:
		return o.refuseReplay(unrecorded+", and another build of the program ran then", upTo)
	case unknownSource:
		return o.refuseReplay(unrecorded+", and a build ran then that cannot be compared with this one. Set Options.Code in all builds to avoid this", upTo)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if p.sealed.Number > o.passed {
		o.sealed = p.sealed
		o.machine.differs = o.machine.at.Number > p.sealed.Number // after a stale start, the replay begins anew
	}
	o.accepted = accepted
	isPredecessor := func(w api.Writer) bool {
		return w.Device == found.Self && !slices.Contains(found.Following, w.Build) && isRival(w, found.Self, o.build)
	}
	o.handover.owed = p.open || accepted > found.Object.Checkpoint || slices.ContainsFunc(found.Writers, isPredecessor)
	return nil
}

// confirmStaleStart waits for a leader, which may know further commands and seals than this device did.
func (o *Object) confirmStaleStart(ctx context.Context) error {
	err := o.open(ctx)
	if err == nil {
		err = o.planReplay(ctx)
	}
	if errors.Is(err, ErrOutdated) || errors.Is(err, ErrEdited) {
		return o.halt(err)
	}
	if err != nil {
		return err
	}
	return o.checkSeal(ctx)
}

func (o *Object) writers(ctx context.Context, stale bool) (found api.Writers, err error) {
	err = persist(ctx, func() (err error) { found, err = o.agent.Writers(ctx, o.name, stale); return err })
	return found, err
}

// askOthers has the running programs hand over or store their state. It returns when that is enough, or when they
// have had their time.
func (o *Object) askOthers(ctx context.Context, number uint64, whole bool, enough func(api.Writers) bool) (api.Writers, error) {
	if err := o.want(ctx, number, whole); err != nil {
		return api.Writers{}, err
	}
	for began := time.Now(); ; {
		found, err := o.writers(ctx, !o.isOpened())
		if err != nil {
			return found, err
		}
		patience := answerTime + time.Duration(found.Object.CheckpointBytes/answerBytesASecond)*time.Second
		if enough(found) || time.Since(began) > patience {
			return found, nil
		}
		if !clock.Sleep(ctx, retryPause) {
			return found, ctx.Err()
		}
	}
}

// want gives up after answerTime in a stale start, which does not wait for a leader.
func (o *Object) want(ctx context.Context, number uint64, whole bool) error {
	attempt := ctx
	if !o.isOpened() {
		var cancel context.CancelFunc
		attempt, cancel = context.WithTimeout(ctx, answerTime)
		defer cancel()
	}
	err := persist(attempt, func() error { return o.agent.Want(attempt, o.name, number, whole) })
	if attempt.Err() != nil && ctx.Err() == nil {
		return nil
	}
	return err
}

func commandsAfter(before, last uint64) string {
	if before+1 == last {
		return fmt.Sprint("command ", last)
	}
	return fmt.Sprintf("commands %d to %d", before+1, last)
}

func (o *Object) refuseReplay(reason string, number uint64) error {
	wayOut := "While the cluster has a quorum, start the program once with the code that those commands had."
	if o.machine.newest > 1 {
		wayOut += fmt.Sprintf(" Keep version %d in it, because that is in force now.", o.machine.newest)
	}
	return fmt.Errorf("%w: %s. Nothing is lost. %s Or, to take what the present code makes of them, start it once with %s=%s:%d in its environment",
		ErrEdited, reason, wayOut, replayVariable, o.name, number)
}

// checkSeal compares the state with the seal once the replay has reached it. If they differ, only a checkpoint of
// another program lets this one go on.
func (o *Object) checkSeal(ctx context.Context) error {
	number := o.sealed.Number
	if number == 0 || o.machine.at.Number < number || o.machine.differs {
		return nil
	}
	field := o.passSeal()
	if field == "" {
		return nil
	}
	isStored := func(found api.Writers) bool { return found.Object.Checkpoint >= number }
	found, err := o.askOthers(ctx, number, true, isStored)
	if err != nil {
		return fmt.Errorf("ask for the state after command %d: %w", number, err)
	}
	if !isStored(found) {
		reason := fmt.Sprintf("after %s, %s is not as their callers saw it. Its declaration or Apply was edited, "+
			"Apply or Snapshot does not do the same each time, or other code has changed it, which only a cache with `json:\"-\"` may",
			commandsAfter(o.machine.restoredAt, number), field)
		return o.halt(o.refuseReplay(reason, found.Object.Number))
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.machine.differs = true
	return errFollowAnew
}

// passSeal ends the wait for the seal, or names a field that differs from it.
func (o *Object) passSeal() (field string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := &o.machine
	if m.restoredAt < o.sealed.Number { // or a checkpoint has replaced those commands
		if field := appstate.PartsOf(m.app, m.newest).Differing(o.sealed.Seal, o.sealed.Version < m.newest); field != "" {
			return field
		}
	}
	o.passed = o.sealed.Number
	o.sealed = api.Writer{}
	o.wake()
	return ""
}

// isChecked reports whether the App has caught up, and its replay has passed. The caller holds mu.
func (o *Object) isChecked() bool { return o.machine.caughtUp && o.sealed.Number == 0 }

// answer takes up the wish of a starting program once the App has that command, and tells whether a checkpoint is
// due for it. The caller holds mu.
func (o *Object) answer() (due bool) {
	wanted := o.wanted
	if wanted == nil || !o.isChecked() || o.machine.at.Number < wanted.Number {
		return false
	}
	o.wanted = nil
	leavesItToSender := o.ledger.hasRival && o.seen.Load() == 0
	if o.machine.restoredAt >= wanted.Number || leavesItToSender {
		return false
	}
	o.handover.asked = o.handover.asked || !wanted.Due
	return true
}
