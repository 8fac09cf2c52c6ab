package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// shutdownKey is the setting that has a shutdown in JSON.
	shutdownKey = "shutdown"
	// announceTimeout limits the wait for a quorum. It allows for an election after the leader has shut down.
	announceTimeout = 5 * time.Second
	// stopBeginsWithin is the time after which a service that still runs is not waited for. Its supervisor may
	// hang.
	stopBeginsWithin = 10 * time.Second
	// reopenAfter is the time between the return of the quorum and the start of the services. In this time a
	// device that has run a service alone takes its lock.
	reopenAfter = 3 * time.Second
	// leavesWithin is the time after which a shutdown that has not ended the agent counts as called off.
	leavesWithin = 10 * time.Minute
	shutdownPoll = 200 * time.Millisecond
	retryPause   = 500 * time.Millisecond
)

// shutdown has the voters that have announced their shutdown, and have not returned. It is replicated, so of
// two voters that leave at the same time, the second one knows of the first.
type shutdown struct {
	Leaving []string `json:"leaving,omitempty"`
	// Final says that the quorum ends with them, so all services are to stop.
	Final bool `json:"final,omitempty"`
}

func decodeShutdown(setting lock.Setting) (s shutdown) {
	_ = json.Unmarshal(setting.Value, &s) // an absent setting is no shutdown
	return s
}

func (s shutdown) equal(other shutdown) bool {
	return s.Final == other.Final && slices.Equal(s.Leaving, other.Leaving)
}

func (s shutdown) quorumStays(members []api.Member) bool {
	return service.QuorumWithout(members, func(m api.Member) bool { return slices.Contains(s.Leaving, m.ID) })
}

// after returns the shutdown that follows when a device announces its own.
func (s shutdown) after(device string, members []api.Member) shutdown {
	votes := slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == device && m.Role == "voter" })
	if !votes {
		return s
	}
	if !slices.Contains(s.Leaving, device) {
		s.Leaving = append(slices.Clone(s.Leaving), device)
	}
	s.Final = s.Final || !s.quorumStays(members)
	return s
}

// without returns the shutdown without a device that has returned, and without former members.
func (s shutdown) without(returned string, members []api.Member) shutdown {
	s.Leaving = slices.DeleteFunc(slices.Clone(s.Leaving), func(id string) bool {
		return id == returned || !slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == id })
	})
	return s
}

// awaited reports whether a service needs the quorum for its orderly stop.
func awaited(s api.Service, waited time.Duration) bool {
	holds := s.Spec != nil && s.Device != "" && !s.Pinned
	return holds && (s.State != api.ServiceRunning || waited < stopBeginsWithin)
}

// Shutdowns keeps the quorum of a cluster that is being shut down until its services have stopped. A holder
// without a quorum could only kill them. It implements app.Shutdowns.
type Shutdowns struct {
	Catalog *Catalog
	Status  func(context.Context) (api.Status, error)

	announced atomic.Pointer[time.Time]
}

// Announce implements app.Shutdowns.
func (s *Shutdowns) Announce(ctx context.Context) error {
	if len(s.Catalog.Specs()) == 0 {
		return nil // and the members may not know settings
	}
	s.announced.Store(new(time.Now()))
	if !s.Catalog.shutdown().Final {
		if err := s.record(ctx); err != nil {
			return fmt.Errorf("announce the shutdown: %w", err)
		}
	}
	for began := time.Now(); s.Catalog.shutdown().Final; {
		status, err := s.Status(ctx)
		if err != nil {
			return err
		}
		waited := time.Since(began)
		if !slices.ContainsFunc(status.Services, func(found api.Service) bool { return awaited(found, waited) }) {
			return nil
		}
		if status.Cluster.Leader == "" && waited >= announceTimeout {
			return nil
		}
		if !clock.Sleep(ctx, shutdownPoll) {
			return fmt.Errorf("wait for the services to stop: %w", ctx.Err())
		}
	}
	return nil
}

func (s *Shutdowns) record(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	for {
		err := s.change(ctx, func(now shutdown, members []api.Member) shutdown {
			return now.after(string(s.Catalog.Locks.Self()), members)
		})
		if err == nil {
			return nil
		}
		if !errors.Is(err, lock.ErrChanged) && !clock.Sleep(ctx, shutdownPoll) {
			return err
		}
	}
}

// Run withdraws the announcement of this device after its return, and lets the services start when a quorum stays.
func (s *Shutdowns) Run(ctx context.Context) error {
	var lacked time.Time // when a staying quorum was last missing, or the shutdown was first seen to be final
	for ctx.Err() == nil {
		changed := s.Catalog.Locks.State().Changed()
		now := s.Catalog.shutdown()
		if !now.Final {
			lacked = time.Time{}
		}
		if !now.Final && !slices.Contains(now.Leaving, string(s.Catalog.Locks.Self())) {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, announceTimeout)
		err := s.change(attempt, func(now shutdown, members []api.Member) shutdown {
			if lacked.IsZero() || !now.quorumStays(members) {
				lacked = time.Now()
			}
			now.Final = now.Final && time.Since(lacked) < reopenAfter
			return now.without(s.returned(), members)
		})
		cancel()
		if err != nil { // the next round tries again
			lacked = time.Time{}
			clock.Sleep(ctx, retryPause)
		}
		clock.Sleep(ctx, shutdownPoll)
	}
	return nil
}

// returned returns the ID of this device, or "" while it shuts down.
func (s *Shutdowns) returned() string {
	if at := s.announced.Load(); at != nil && time.Since(*at) < leavesWithin {
		return ""
	}
	return string(s.Catalog.Locks.Self())
}

// change replaces the shutdown by compare-and-set.
func (s *Shutdowns) change(ctx context.Context, next func(shutdown, []api.Member) shutdown) error {
	setting := s.Catalog.Locks.State().Setting(shutdownKey)
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	before := decodeShutdown(setting)
	after := next(before, status.Members)
	switch {
	case status.Cluster.Leader == "":
		return errors.New("the cluster has no quorum")
	case after.equal(before):
		return nil
	case after.equal(shutdown{}):
		setting.Value = nil
	default:
		setting.Value, _ = json.Marshal(after) // texts always encode
	}
	return s.Catalog.Locks.Set(ctx, setting)
}

// ShutsDown reports whether all services are to stop, because the quorum ends with devices that shut down.
func (c *Catalog) ShutsDown() bool { return c.shutdown().Final }

func (c *Catalog) shutdown() shutdown { return decodeShutdown(c.Locks.State().Setting(shutdownKey)) }
