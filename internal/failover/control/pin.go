package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// quorumTimeout allows for an election.
const quorumTimeout = 3 * time.Second

var errUnpinAlone = errors.New("a pin ends only with a quorum, and a forced one then ends by itself; start the other devices")

// HasQuorum reports whether the cluster answers a question about a service.
func (c Cluster) HasQuorum(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	_, err := c.Agent.Service(ctx, name, "")
	return err == nil
}

// RunAloneHint says how a service runs without a quorum.
func RunAloneHint(name string) string {
	return "if the other devices are off, run it on its last holder with: sudo edgeraft service pin --force " + name
}

// ForcePin runs services on this device without a quorum. confirm asks a person once whether the other devices
// are off. A service that is refused does not hold up the others, and the error names each.
func (c Cluster) ForcePin(ctx context.Context, all []api.Service, confirm func() error) error {
	var wanted []api.Service
	for _, s := range all {
		if s.Pinned && s.State == api.ServiceRunning {
			c.Say("%s is pinned to %s already.", s.Name, s.DeviceName)
			continue
		}
		wanted = append(wanted, s)
	}
	members, err := c.Agent.Members(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(members.Members, func(m api.Member) bool { return m.Self })
	if i < 0 {
		return errors.New("this device is not a member of a cluster")
	}
	self := members.Members[i]
	ask := func(s api.Service, request string) error {
		if _, err := c.Agent.CallProgram(ctx, s.Name, failover.TopicForcePin, self.ID, []byte(request)); err != nil {
			return fmt.Errorf("run %s alone on %s: %w", s.Name, self.Name, err)
		}
		return nil
	}
	allowed, refused := those(wanted, func(s api.Service) error { return ask(s, "") })
	if len(allowed) == 0 {
		return refused
	}
	var names []string
	for _, s := range allowed {
		names = append(names, s.Name)
	}
	if refused != nil {
		c.Say("Only %d of %d services can run on %s. The reasons follow at the end.", len(allowed), len(wanted), self.Name)
	}
	c.Say("The other devices must be off, and must reach %s when they start again. Otherwise there are two copies of %s.", self.Name, strings.Join(names, ", "))
	c.Say("If one of them has run a service while %s was off, it starts on older data here, and its new changes are set aside later.", self.Name)
	if err := confirm(); err != nil {
		return errors.Join(err, refused)
	}
	// All start before the first is awaited, because one may need another.
	started, unstarted := those(allowed, func(s api.Service) error { return ask(s, failover.ForcePinConfirmed) })
	_, failed := those(started, func(s api.Service) error { return c.awaitAlone(ctx, s, self) })
	return errors.Join(refused, unstarted, failed)
}

func (c Cluster) awaitAlone(ctx context.Context, s api.Service, self api.Member) error {
	_, err := c.Await(ctx, s.Name, func(now api.Service) (bool, error) {
		if now.State == api.ServiceFailing {
			return false, Failure(now)
		}
		return now.State == api.ServiceRunning, nil
	})
	if err == nil {
		c.Say("%s runs on %s, also after a reboot. When a quorum is back, it restarts once, and can fail over again.", s.Name, self.Name)
	}
	return err
}

// Pin keeps a service on the device that runs it.
func (c Cluster) Pin(ctx context.Context, s api.Service) error {
	if !c.HasQuorum(ctx, s.Name) {
		return errors.New("a pin needs a quorum; " + RunAloneHint(s.Name))
	}
	if s.Device == "" {
		return fmt.Errorf("%s runs on no device, so it cannot be pinned; see: edgeraft service status %[1]s", s.Name)
	}
	if err := c.pinTo(ctx, s.Name, s.Device); err != nil {
		return err
	}
	now, err := c.Await(ctx, s.Name, func(now api.Service) (bool, error) { return now.Pinned || now.Device != s.Device, nil })
	if err != nil {
		return err
	}
	if !now.Pinned {
		return errors.Join(fmt.Errorf("%s has left %s meanwhile, and is not pinned", s.Name, s.DeviceName), c.pinTo(ctx, s.Name, ""))
	}
	c.Say("%s stays on %s, and runs there without a quorum. It does not fail over until: sudo edgeraft service unpin %[1]s", s.Name, s.DeviceName)
	return nil
}

func (c Cluster) pinTo(ctx context.Context, name, device string) error {
	return c.Update(ctx, name, func(spec *service.Spec) { spec.PinnedTo = device })
}

// Unpin asks the holder of a service to give up its pin.
func (c Cluster) Unpin(ctx context.Context, s api.Service) error {
	if !c.HasQuorum(ctx, s.Name) {
		return errUnpinAlone
	}
	if err := c.pinTo(ctx, s.Name, ""); err != nil {
		return err
	}
	_, err := c.Await(ctx, s.Name, func(s api.Service) (bool, error) {
		if s.Pinned && s.State == api.ServiceUnknown {
			return false, fmt.Errorf("%s does not answer, and keeps the pin until it does; if it is off, type: sudo edgeraft service unpin --force %s", s.DeviceName, s.Name)
		}
		return !s.Pinned, nil
	})
	if err == nil {
		c.Say("%s is not pinned, and can fail over.", s.Name)
	}
	return err
}

// Evict frees a pinned lock. The caller knows that the service does not run on its holder.
func (c Cluster) Evict(ctx context.Context, name string) error {
	if err := c.pinTo(ctx, name, ""); err != nil {
		return err
	}
	locks, err := c.Agent.Locks(ctx)
	if err != nil {
		return err
	}
	for _, l := range locks.Locks {
		if l.Name == name && l.Pin != 0 {
			return c.Agent.UnpinLock(ctx, name, l.Pin, true)
		}
	}
	return nil
}
