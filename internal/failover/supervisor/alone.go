package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// reclaimWait limits one wait for the lock, during which the supervisor would not see another holder.
const reclaimWait = time.Second

var errPassedOver = errors.New("the cluster has gone on without this device")

// replicated are the folders of --data.
type replicated interface {
	runner.Data
	// Resume is Take for folders that a paused program has open.
	Resume(ctx context.Context, token uint64, pinned bool) error
	// LacksFolders reports whether only a missing folder or disk keeps this device from the data with that ID.
	LacksFolders() (id string, lacks bool)
	// Continues returns the reason why the service could not start under this token without the cluster.
	Continues(token uint64) error
	// AdmitStarted returns the reason why a program that a person has started cannot go on with the folders.
	AdmitStarted(context.Context) error
	// Settled reports whether the program has used the folders after an instant, and no copy from before it can take over.
	Settled(instant time.Time) bool
	// Asked reports whether a new holder has asked this device for its copy.
	Asked() bool
}

// lonePhase is the state of a forced pin, which rests on the word of a person that the other devices are off.
// The cluster knows nothing of it. So when a quorum is back, the supervisor takes the lock before any standby,
// and turns the forced pin into a regular one. Under that the service restarts in order, and is then unpinned.
type lonePhase uint8

const (
	notAlone  lonePhase = iota
	listening           // after a start of the supervisor, it first waits for the cluster
	alone               // the forced pin stands in for the lease
	rejoined            // the regular pin is stored, and the run under the forced one has yet to end
)

// lonePin is the forced pin of a supervisor. It is safe for concurrent use.
type lonePin struct {
	mu    sync.Mutex
	phase lonePhase
	pin   storedPin
}

func (p *lonePin) get() (lonePhase, storedPin) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.phase, p.pin
}

func (p *lonePin) begin(pin storedPin) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.phase = listening
	p.pin = pin
}

// move changes the phase if it is one of from.
func (p *lonePin) move(to lonePhase, from ...lonePhase) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(from, p.phase) {
		p.phase = to
	}
}

// held implements runner.Options.Alone.
func (p *lonePin) held() api.Lock {
	if phase, pin := p.get(); phase >= alone {
		return pin.Lock
	}
	return api.Lock{}
}

func (s *supervisor) moveLone(to lonePhase, from ...lonePhase) {
	s.lone.move(to, from...)
	s.reporter.Update(func(r *api.ProgramReport) { r.Alone = s.lone.held().Token != 0 })
	s.reporter.RenewNow()
	s.replan.Wake()
}

// refuseAlone returns the reason why a device must not run a service alone. locks are those that its agent knows.
func refuseAlone(last *lastHold, locks []api.Lock) error {
	if last == nil || last.Rests {
		return errors.New("this device was not the last to run it, or it was stopped or drained")
	}
	for _, l := range locks {
		if l.Name == last.Lock.Name && l.Token > last.Lock.Token && l.Owner != "" && l.Owner != last.Lock.Owner {
			return fmt.Errorf("%s has run it after this device", l.OwnerName)
		}
	}
	return nil
}

// serveForcePin answers failover.TopicForcePin.
func (s *supervisor) serveForcePin(ctx context.Context, from string, request []byte) ([]byte, error) {
	last := s.last.hold.Load()
	locks, err := s.agent.LocksHere(ctx)
	if err != nil {
		return nil, err
	}
	if err := refuseAlone(last, locks.Locks); err != nil {
		return nil, err
	}
	if from != last.Lock.Owner {
		return nil, errors.New("only the device itself can force a pin")
	}
	if s.data != nil {
		if err := s.data.Continues(last.Lock.Token); err != nil {
			return nil, err
		}
	}
	if _, stored := s.pin.Stored(); stored || string(request) != failover.ForcePinConfirmed {
		return nil, nil
	}
	err = s.last.change(func(*lastHold) *lastHold { return &lastHold{storedPin: last.storedPin, Forced: true} })
	if phase, _ := s.lone.get(); phase == notAlone {
		s.lone.begin(last.storedPin)
		s.forced.Wake()
	}
	s.moveLone(alone, listening)
	if err != nil {
		return nil, fmt.Errorf("it runs here only until the next reboot: %w", err)
	}
	return nil, nil
}

// resumeAlone continues a forced pin from before the start of this supervisor.
func (s *supervisor) resumeAlone(survives bool) {
	last := s.last.hold.Load()
	if last == nil || !last.Forced {
		return
	}
	s.lone.begin(last.storedPin)
	s.forced.Wake()
	if survives {
		s.moveLone(alone, listening)
		return
	}
	time.AfterFunc(runner.ResumeTTLs*time.Duration(last.Lock.TTLMS)*time.Millisecond, func() { s.moveLone(alone, listening) })
}

// rejoin ends each forced pin as soon as the cluster answers.
func (s *supervisor) rejoin(ctx context.Context) {
	for {
		select {
		case <-s.forced:
		case <-ctx.Done():
			return
		}
		err := s.reclaim(ctx)
		for ; err != nil && !errors.Is(err, errPassedOver); err = s.reclaim(ctx) {
			if !clock.Sleep(ctx, retryPause) {
				return
			}
		}
		if err != nil {
			logf("the forced pin ends: %v", err)
			s.moveLone(notAlone, listening, alone) // the next renewal fails, and ends the service
		}
		if err := s.last.change(func(*lastHold) *lastHold { return nil }); err != nil {
			logf("%v", err)
		}
		s.moveLone(rejoined, listening, alone)
		s.renote.Wake()
	}
}

// reclaim stores a regular pin for this device.
func (s *supervisor) reclaim(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	order, err := s.agent.Service(ctx, s.name, "")
	if err != nil {
		return err
	}
	set, err := s.agent.Data(ctx, s.name, "")
	if err != nil {
		return err
	}
	if !mayHold(order) || (set.ID != "" && (set.Recovered || !slices.Contains(set.Current, set.Device))) {
		return errPassedOver
	}
	token := order.Token
	if order.Pin == 0 {
		if token, err = s.retake(ctx, order, set.ID); err != nil {
			return err
		}
	}
	held, err := s.agent.PinLock(ctx, s.name, token)
	if err != nil {
		return err
	}
	return s.pin.Store(held)
}

// retake returns a new token. The old one cannot be pinned after a reboot, or after its lease has ended.
func (s *supervisor) retake(ctx context.Context, order api.ServiceOrder, dataID string) (token uint64, err error) {
	if order.Holder != "" {
		// A move to the owner reserves the lock, so that no standby gets it in between.
		if _, err := s.agent.MoveLock(ctx, s.name, order.Device); err != nil {
			return 0, err
		}
		if err := s.agent.ReleaseLock(ctx, s.name, order.Token); err != nil {
			return 0, err
		}
	}
	wanted := client.AcquireOptions{TTL: service.TTL(*order.Spec), Address: service.IP(*order.Spec), Wait: reclaimWait, Priority: "high", DataID: dataID}
	if order.Spec.Fast {
		wanted.Lease, _ = s.shortLease() // without one, the TTL applies
	}
	held, err := s.agent.AcquireLock(ctx, s.name, wanted)
	return held.Token, err
}

// noteHolders keeps the record of the last hold. It has its own goroutine, because the card may be slow.
func (s *supervisor) noteHolders(ctx context.Context) {
	for {
		select {
		case <-s.renote:
		case <-ctx.Done():
			return
		}
		if order := s.order.Load(); order != nil {
			if err := s.last.change(func(h *lastHold) *lastHold { return h.after(*order) }); err != nil {
				logf("%v", err)
			}
		}
	}
}
