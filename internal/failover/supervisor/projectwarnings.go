package supervisor

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// strayedFor is the time for which a warning tells of containers that were started by hand, and stopped.
const strayedFor = 10 * time.Minute

// variablesWatch remembers whether the env files fit the accepted configuration, because asking Compose is costly.
type variablesWatch struct {
	touched, accepted time.Time // the times of both when Compose was asked
	differ            bool
}

func (w *variablesWatch) changed(ctx context.Context, spec service.Spec) bool {
	path := failover.ComposeFile(spec.Name)
	info, err := os.Stat(path)
	touched := compose.VariablesTouched(spec)
	if err != nil || !touched.After(info.ModTime()) {
		return false
	}
	if !touched.Equal(w.touched) || !info.ModTime().Equal(w.accepted) {
		ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
		defer cancel()
		resolved, _ := compose.Resolve(ctx, spec) // files that cannot be resolved differ, and `service add` says why
		stored, _ := os.ReadFile(path)
		*w = variablesWatch{touched: touched, accepted: info.ModTime(), differ: !compose.Same(ctx, resolved, stored)}
	}
	return w.differ
}

// projectWarnings tells where the files, the accepted configuration and the containers disagree.
func (i *inspector) projectWarnings(ctx context.Context, f facts) (all []api.ServiceWarning) {
	spec := i.acceptedSpec()
	accept := "sudo edgeraft service add " + i.name
	apply := accept
	if f.holds {
		apply = compose.CommandLine(spec, "up -d") + "   (if that changes nothing: " + accept + ")"
	}
	decided := i.reconciler.latest.Load()
	frozen := decided.Early && len(i.frozenEarly()) > 0
	overdue := f.spec() == nil || uptime()-decided.Memory.EarlySince > warnAfter
	sum, err := compose.Sum(spec)
	switch why := i.project.unadopted.Load(); {
	case frozen && overdue:
		all = append(all, api.ServiceWarning{
			Cause: api.CauseStartedByHand, Subject: "frozen",
			Text: "its containers were started by hand, and are frozen until this device has the lock",
			Next: "edgeraft status",
		})
	case f.byHand: // the next run adopts the files
	case why != nil && f.holds:
		all = append(all, api.ServiceWarning{
			Cause: api.CauseStartedByHand, Subject: "running",
			Text: "containers were started by hand, and the files are not adopted: " + (*why).Error(),
			Next: cureOfUnadopted(*why, accept),
		})
	case err != nil:
	case sum != spec.ComposeSum:
		all = append(all, api.ServiceWarning{Cause: api.CauseChangeUnused, Text: spec.Compose + " was changed, and the change is not in use", Next: apply})
	case i.variables.changed(ctx, spec):
		all = append(all, api.ServiceWarning{Cause: api.CauseChangeUnused, Text: "an env file of " + spec.Compose + " was changed, and the change is not in use", Next: apply})
	}
	if keys := i.project.Load().Unfenced(i.meant()); len(keys) > 0 {
		first := keys[:1] // a warning has no room for more
		all = append(all, api.ServiceWarning{
			Cause: api.CauseUnfencedKey, Subject: first[0].Path, Text: first.Reasons(), Next: acceptKeys(first, accept),
		})
	}
	if err := decided.failures[reconcile.Publish]; err != nil && !errors.Is(err, reconcile.ErrStandby) {
		if !slices.Equal(decided.Memory.Floors, decided.Memory.ClusterFloors) {
			all = append(all, api.ServiceWarning{
				Cause: api.CauseImagesUnsent, Text: "the standbys do not know which images use the data, and might start older ones: " + err.Error(),
			})
		}
	}
	stopped := i.stopped()
	if f.holds || (i.wasStopped && !stopped) {
		i.strayed.Store(nil)
	}
	i.wasStopped = stopped
	if last := i.strayed.Load(); last != nil && time.Since(last.at) < strayedFor {
		if stopped {
			accept = "sudo edgeraft service start " + i.name
		}
		all = append(all, api.ServiceWarning{
			Cause: api.CauseStartedByHand, Subject: "stopped",
			Text: "its containers were started by hand, and edgeraft has stopped them: " + last.why.Error(), Next: accept,
		})
	}
	return all
}

func cureOfUnadopted(why error, add string) string {
	var refusal compose.KeysError
	if errors.As(why, &refusal) {
		return acceptKeys(refusal.Keys, add)
	}
	return "docker compose up -d   with the variables of your shell in .env"
}

// acceptKeys leaves several keys to `service add`, which has room for all reasons.
func acceptKeys(keys compose.Keys, add string) string {
	if len(keys) > 1 || keys.Flags() == "" {
		return add
	}
	return add + " " + keys.Flags() + "   (if it may run on two devices at once)"
}

// stopWarnings tells where a stop would not be honoured. down is true if this device is the last holder, and a program has
// ended there. At other times dockerd tells of each stop, so a kernel without fanotify needs no person.
func (w *workload) stopWarnings(down bool) (all []api.ServiceWarning) {
	switch decided := w.reconciler.latest.Load(); {
	case w.project == nil: // a boot starts units in any case
		return nil
	case decided.unstored == nil || decided.Memory.HolderToken == 0:
	case decided.AwaitsPerson:
		all = append(all, api.ServiceWarning{
			Cause: api.CauseStopUnsaved,
			Text:  "a reboot may start what you have stopped: " + decided.unstored.Error(),
			Next:  "df -h " + failover.AcceptedDir,
		})
	default:
		all = append(all, api.ServiceWarning{Cause: api.CauseStartUnsaved, Text: "a reboot may start other images than those that run: " + decided.unstored.Error()})
	}
	if unheard := w.project.listener.Renew(); unheard != nil && down {
		all = append(all, api.ServiceWarning{
			Cause: api.CauseStopUnheard,
			Text:  "`docker stop` does not keep a container down that has ended already: " + unheard.Error(),
			Next:  compose.CommandLine(w.acceptedSpec(), "down") + "   (before a restore)",
		})
	}
	return all
}
