package supervisor

import (
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/compat/wording"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/runner"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Earlier releases must find the same cause in the text.
func TestStandbySendsItsCause(t *testing.T) {
	for cause, f := range map[string]facts{
		api.CauseUndefined:        {order: &api.ServiceOrder{}},
		api.CauseDrained:          {order: &api.ServiceOrder{Spec: &service.Spec{}, Drained: true}},
		api.CauseSupervisorStarts: {order: &api.ServiceOrder{Spec: &service.Spec{}}, problem: (&supervisor{workload: &workload{}}).readiness().problem},
	} {
		if p := f.plan(); p.why.Cause != cause || wording.Derive(p.notReady) != p.why {
			t.Errorf("%+v, want %s", p, cause)
		}
	}
}

var forPerson = reason.Reason{Cause: api.CauseAwaitsPerson}

func TestRunSaysThatItAwaitsAPerson(t *testing.T) {
	for _, phase := range []service.Phase{service.Suspended, service.Removed} {
		testenv.Bubble(t, func(t *testing.T) {
			r := newRig(t)
			p, wait := r.start()
			r.after(time.Minute, func() { r.app.phase = phase })
			r.expect("start db, start app", runner.Progress{Detail: "app ended", Why: forPerson})
			r.after(time.Minute, func() { r.app.phase = service.Changing })
			r.expect("", runner.Progress{Detail: "app ended"})
			p.Signal(syscall.SIGTERM)
			wait()
		})
	}
}
