package runner

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
	"github.com/edgeraft/edgeraft/raft"
)

// admitWait limits one wait for the data, so that the other conditions of an acquire are checked in between.
const admitWait = 5 * time.Second

// approachEvery is the pause between two looks at a successor that catches up.
const approachEvery = 50 * time.Millisecond

// Data are the replicated folders of the program (internal/data/replica).
type Data interface {
	// Admit waits until this device may take the lock, and returns the ID of its copy.
	Admit(ctx context.Context, wait time.Duration) (id string, err error)
	// Take makes the folders ready before the program starts. The session may repeat the call.
	Take(ctx context.Context, token uint64, pinned bool) error
	// Overdue returns an error while a renewal must not count. It does not block.
	Overdue() error
	// Failed returns the reason why the program must leave this device. It does not block.
	Failed() error
	// Approach reports whether the program may stop for a move to a device. Until then it has that device catch
	// up. "" stands for any standby. It does not block.
	Approach(device string) (near bool)
	// Hand sends the last version after the program has ended. ctx ends with the lease.
	Hand(ctx context.Context)
}

// ReportData sets the part of the report about replicated folders.
func (r *Reporter) ReportData(data api.DataReport) {
	r.Update(func(report *api.ProgramReport) { report.Data = &data })
}

func (o Options) admitData(ctx context.Context, wait time.Duration) (id string, err error) {
	if o.Data == nil {
		return "", nil
	}
	return o.Data.Admit(ctx, min(wait, admitWait))
}

// noteData forgets the failures of the program when a person has given it other data.
func (o Options) noteData(h *history, id string) {
	if h.dataID != "" && id != h.dataID && h.failures.failing {
		h.failures = failures{}
		o.Reporter.Set(api.ProgramStandby, "", 0)
	}
	h.dataID = id
}

// lacksData reports whether another attempt to start on this device would be in vain.
func (o Options) lacksData() bool {
	_, err := o.admitData(context.Background(), 0)
	return err != nil
}

// checkData stops a program whose data has failed.
func (s *session) checkData() {
	if s.Data == nil {
		return
	}
	if s.dataFailure = s.Data.Failed(); s.dataFailure != nil {
		s.stop()
	}
}

// moveTo stops the program as soon as its successor lacks little. A successor of "" ends the wait.
func (s *session) moveTo(successor string) {
	if s.successor != "" && successor == "" && !s.stopping {
		s.Log("the move is off, and the program runs on: the other device has not caught up with its data")
	}
	s.successor = successor
	s.approaching = nil
	switch {
	case successor == "":
	case s.Data == nil || s.program == nil || s.stopping || s.Data.Approach(successor):
		s.moved = true
		s.stop()
	default:
		s.approaching = time.After(approachEvery)
	}
}

// handData keeps the lock until the standbys have the last version. The program has ended, so the work may
// go on for the whole lease, and not only for the part in which the program may run. Otherwise a stall
// during a planned move would cost the last changes.
func (s *session) handData(ctx context.Context, answers <-chan answer) {
	if s.Data == nil {
		return
	}
	leased, lose := context.WithCancel(context.WithoutCancel(ctx))
	defer lose()
	if s.fetching != nil || now() >= s.leasedUntil { // after a fetch, saveFiles has ended the renewals
		lose()
	}
	s.Reporter.Set(s.failures.state(api.ServiceStopping), s.failures.detail("it sends the last changes of its data"), s.held.Token)
	handed := make(chan struct{})
	go func() {
		defer close(handed)
		s.Data.Hand(leased)
	}()
	for {
		select {
		case <-handed:
			if s.moved && s.fetching == nil && leased.Err() != nil {
				s.Log("the lease has ended during the move, so the last changes may be only on this device")
			}
			return
		case a := <-answers:
			s.noteLease(a)
		case <-time.After(retryAfter):
		}
		s.manager.idle(ctx)
		if now() >= s.leasedUntil {
			lose()
		}
	}
}

func (s *session) noteLease(a answer) {
	if a.err == nil {
		s.leasedUntil = a.asked + raft.Time(s.held.TTLMS)
	} else if client.Code(a.err) == api.CodeLockLost {
		s.leasedUntil = 0
	}
}

// Command has the processes of the command that runs under a lock. It implements capture.Program.
type Command struct{ guard atomic.Int64 }

// Processes returns parents before their children. The guard is not among them, so it can always end them.
func (c *Command) Processes() []int {
	return proctree.DescendantsOfChild(os.Getpid(), int(c.guard.Load()))
}

// Pause stops the processes. Parents stop first and continue last, so no shell sees a stopped job.
func (c *Command) Pause() (resume func()) {
	pids := c.Processes()
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGSTOP) // it may have ended
	}
	return func() {
		for _, pid := range slices.Backward(pids) {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
}
