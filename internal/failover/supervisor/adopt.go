package supervisor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// adoptTimeout allows for several runs of Compose on a slow device.
const adoptTimeout = 3 * time.Minute

// decides reports whether this device holds the service, or was the last to run it while none does.
func (p *project) decides(ctx context.Context) bool {
	if p.pinned() || (p.order() == nil && p.heldLast()) { // the cluster may not answer
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	set, err := p.agent.Data(ctx, p.name, "")
	if err != nil || superseded(set) {
		return false
	}
	if set.Holder == set.Device {
		return true
	}
	defined := p.defined()
	return (p.heldLast() || ranWellLast(p.name)) && defined != nil && defined.ComposeSum == p.Load().Spec().ComposeSum
}

// ranWellLast stays true while the service fails on other devices: only that device keeps no profile of another one.
func ranWellLast(name string) bool {
	_, err := os.Stat(failover.ReferenceFile(name))
	return errors.Is(err, fs.ErrNotExist)
}

// adopt has the effect of `service add` after a person has made containers on the holder, without the restart.
func (p *project) adopt(ctx context.Context) {
	p.adopting.Lock()
	defer p.adopting.Unlock()
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	made, err := p.Load().HandMade(ctx)
	if len(made) > 0 {
		p.followAdd()
	}
	if err != nil || slices.Equal(made, p.examined) {
		return
	}
	if !slices.ContainsFunc(made, func(h compose.HandMade) bool { return !slices.ContainsFunc(p.adopted, h.Is) }) {
		p.unadopted.Store(nil)
		return
	}
	if !p.decides(ctx) {
		return
	}
	if failover.Changes.Held() {
		return // the command may write the same files
	}
	next, resolved, err := p.Load().Reread(ctx, made, p.reconciler.latest.Load().Memory.MadeFrom)
	switch {
	case ctx.Err() != nil:
		return
	case err == nil:
		if err = p.accept(ctx, next, resolved); err != nil {
			logf("%v", err) // the next inspection tries again, and warns of the changed files
			return
		}
	default:
		p.examined = made
	}
	p.unadopted.Store(nil)
	if err == nil {
		p.adopted = made
	} else if !errors.Is(err, compose.ErrUnused) {
		p.unadopted.Store(&err)
	}
}

// followAdd takes the files that `service add` has accepted without a restart, as it does beside a person's containers.
func (p *project) followAdd() {
	if next, changed, _ := p.Load().Reload(); changed { // after an error, the next inspection tries again
		p.Store(next)
		p.reconciler.changed.Wake()
	}
}

// adoptRemoval follows `docker compose up -d --remove-orphans`, which may make no container at all.
func (p *project) adoptRemoval(ctx context.Context) {
	p.adopting.Lock()
	defer p.adopting.Unlock()
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	current := p.Load()
	sum, err := compose.Sum(current.Spec())
	if err != nil || sum == current.Spec().ComposeSum {
		return
	}
	missing, err := current.MissingParts(ctx)
	if err != nil {
		return // the next inspection asks again
	}
	question := fmt.Sprint(sum, missing)
	newRemoval := len(missing) > 0 && question != p.unshrunk
	if !newRemoval || failover.Changes.Held() || !p.decides(ctx) {
		return
	}
	next, resolved, err := current.Without(ctx, missing)
	if err != nil {
		p.unshrunk = question // a warning tells of the changed files
		return
	}
	if err := p.accept(ctx, next, resolved); err != nil {
		logf("%v", err)
	}
}

// accept stores the configuration first, so that no restart goes back to the earlier one.
func (p *project) accept(ctx context.Context, next *compose.Project, resolved []byte) error {
	stored, _ := os.ReadFile(failover.ComposeFile(p.name)) // it is replaced then
	if !bytes.Equal(stored, resolved) {
		if err := smallfile.Replace(failover.ComposeFile(p.name), resolved); err != nil {
			return fmt.Errorf("store the Compose configuration: %w", err)
		}
		logf("the configuration of the containers that were started by hand is adopted")
	}
	before := p.Load().Spec().ComposeSum
	sum := next.Spec().ComposeSum
	defer p.reconciler.changed.Wake() // there may be new parts
	if sum != before {
		p.Store(next.WithSum(before))
		err := redefine(ctx, p.agent, p.name, func(spec *service.Spec) bool {
			changed := spec.Compose == next.Spec().Compose && spec.ComposeSum != sum
			spec.ComposeSum = sum
			return changed
		})
		if err != nil {
			return fmt.Errorf("tell the cluster: %w", err)
		}
		if err := acceptSum(p.name, sum); err != nil {
			return err
		}
	}
	p.Store(next)
	return nil
}

func acceptSum(name, sum string) error {
	accepted, err := failover.LoadAccepted(name)
	if err != nil {
		return err
	}
	accepted.Spec.ComposeSum = sum
	text, err := accepted.Encode()
	if err != nil {
		return err
	}
	if err := smallfile.Replace(failover.AcceptedFile(name), text); err != nil {
		return fmt.Errorf("store the accepted definition: %w", err)
	}
	return nil
}
