package systemd

import (
	"context"
	"time"

	"github.com/godbus/dbus/v5"
)

const (
	// maxSignals limits those that wait for their reader.
	maxSignals = 16
	// signalTimeout ends the wait for a signal that was lost in a restart of the bus.
	signalTimeout = 2 * time.Second
)

var jobEnds = []dbus.MatchOption{dbus.WithMatchObjectPath(managerPath), dbus.WithMatchMember("JobRemoved")}

// jobEnd is the signal JobRemoved.
type jobEnd struct {
	job          dbus.ObjectPath
	unit, result string
}

// endOfJob returns the zero value for each other signal.
func endOfJob(signal *dbus.Signal) (end jobEnd) {
	if signal.Name == busName+".Manager.JobRemoved" {
		_ = dbus.Store(signal.Body, new(uint32), &end.job, &end.unit, &end.result)
	}
	return end
}

// subscribe passes on at least the signals that match a rule. It closes the channel when ctx or the connection has ended.
func (m *Manager) subscribe(ctx context.Context, rules [][]dbus.MatchOption, receive func(*dbus.Signal)) <-chan struct{} {
	if m.answer != nil {
		m.receiver = receive
		return ctx.Done()
	}
	ended := make(chan struct{})
	conn, err := m.connect()
	if err != nil {
		close(ended)
		return ended
	}
	signals := make(chan *dbus.Signal, maxSignals)
	conn.Signal(signals)
	// The private bus refuses the rules, and sends all signals. A second Subscribe is refused, too.
	for _, rule := range rules {
		if conn.AddMatchSignalContext(ctx, rule...) == nil {
			context.AfterFunc(ctx, func() { _ = conn.RemoveMatchSignal(rule...) }) // it also ends with the connection
		}
	}
	m.call(ctx, "Subscribe")
	go func() {
		defer close(ended)
		defer conn.RemoveSignal(signals)
		for {
			select {
			case signal, open := <-signals:
				if !open {
					return
				}
				receive(signal)
			case <-ctx.Done():
				return
			}
		}
	}()
	return ended
}

// runJob starts or restarts the unit, and returns its state afterwards. For a unit that is down then, it also returns the
// result of the job, or "" if that is lost.
func (u *Unit) runJob(ctx context.Context, method string) (result string, s state, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ends := make(chan jobEnd, maxSignals)
	u.Manager.subscribe(ctx, [][]dbus.MatchOption{jobEnds}, func(signal *dbus.Signal) {
		if end := endOfJob(signal); end.unit == u.Name && len(ends) < maxSignals {
			ends <- end
		}
	})
	job, err := u.enqueue(ctx, method)
	if err != nil {
		return "", s, err
	}
	s, err = u.Manager.await(ctx, u.Name, func(s state) bool {
		crashedSince := s.crashed() && s.JobPath != job
		return s.Job == 0 || crashedSince
	})
	if err != nil || !s.down() {
		return "", s, err
	}
	for lost := time.After(signalTimeout); ; {
		select {
		case end := <-ends:
			if end.job == job {
				return end.result, s, nil
			}
		case <-lost:
			return "", s, nil
		}
	}
}
