package replicated

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// tellTimeout limits one attempt to make a problem a finding. The error of a stopped Object waits for it.
	tellTimeout = 3 * time.Second
	// maxReports is the number of errors that wait for Options.Report. Further ones are dropped.
	maxReports = 16
	// maxReason is the number of characters of a finding's reason. The agent takes 4 KiB.
	maxReason = 1000
)

// errHalted ends the stream of an App that cannot go on. Object.halted has the reason.
var errHalted = errors.New("the App cannot go on")

// finding is what the agent knows about the program of this device.
type finding int

const (
	none       finding = iota
	unstorable         // its state gets no checkpoint
	earlierRun         // perhaps that it has stopped
)

// report passes an error to Options.Report, which must not hold up the stream.
func (o *Object) report(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.queue(err)
}

// queue is report for a caller that holds mu.
func (o *Object) queue(err error) {
	if len(o.reports) < maxReports {
		o.reports = append(o.reports, err)
		o.wake()
	}
}

// deliver calls Options.Report.
func (o *Object) deliver(ctx context.Context) error {
	for {
		var next error
		waiting := func() bool {
			if len(o.reports) > 0 {
				next = o.reports[0]
			}
			return next != nil
		}
		if err := o.await(ctx, waiting); err != nil {
			return err
		}
		o.options.Report(next)
		o.mu.Lock()
		o.reports = o.reports[1:]
		o.wake()
		o.mu.Unlock()
	}
}

// dueFinding returns what the agent should know. A state of the past does not count. The caller holds mu.
func (o *Object) dueFinding() finding {
	switch {
	case !o.machine.caughtUp:
		return o.told
	case o.ledger.failed != nil:
		return unstorable
	}
	return none
}

// tell keeps the agent's finding up to date. It returns the error of a halted App after the agent has heard of
// it, because a program usually ends at that error.
func (o *Object) tell(ctx context.Context) error {
	for {
		o.mu.Lock()
		halted := o.halted
		reason := o.ledger.failed
		due := o.dueFinding()
		news := due != o.told
		moved := o.moved
		o.mu.Unlock()
		var again <-chan time.Time
		switch {
		case halted != nil:
			_ = o.tellStopped(ctx, halted) // the program gets the error in any case
			return halted
		case news && !o.tellFinding(ctx, due, reason):
			moved = nil
			again = time.After(retryPause)
		}
		select {
		case <-moved:
		case <-again:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// tellFinding reports false if the call is to be repeated.
func (o *Object) tellFinding(ctx context.Context, due finding, reason error) bool {
	ctx, cancel := context.WithTimeout(ctx, tellTimeout)
	defer cancel()
	var err error
	if due == unstorable {
		reason = fmt.Errorf("the object %s goes on without checkpoints until a command or corrected code removes this: %w", o.name, reason)
		err = o.tellStopped(ctx, reason)
	} else {
		err = o.agent.ClearStopped(ctx, o.name, false)
	}
	if isPassing(err) || (err != nil && ctx.Err() != nil) {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if due != none {
		o.queue(reason)
	}
	o.told = due
	o.wake()
	return true
}

func (o *Object) tellStopped(ctx context.Context, reason error) error {
	ctx, cancel := context.WithTimeout(ctx, tellTimeout)
	defer cancel()
	return o.agent.ReportStopped(ctx, o.name, fmt.Sprintf("%.*s", maxReason, reason))
}
