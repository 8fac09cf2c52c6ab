package control

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// crowdedAgent lists three services before wiki that cannot be pinned.
type crowdedAgent struct {
	*fakeAgent
	forced []string
}

func (a *crowdedAgent) Status(ctx context.Context) (api.Status, error) {
	s, err := a.fakeAgent.Status(ctx)
	others := []api.Service{{Name: "foreign", Spec: &service.Spec{}}, {Name: "plain"}, {Name: "resting", Spec: &service.Spec{Stopped: true}}}
	s.Services = append(others, s.Services...)
	return s, err
}

func (a *crowdedAgent) CallProgram(ctx context.Context, name, topic, to string, request []byte) ([]byte, error) {
	if string(request) == failover.ForcePinConfirmed {
		a.forced = append(a.forced, name)
	}
	if name == "foreign" {
		return nil, errors.New("attic has run it")
	}
	return a.fakeAgent.CallProgram(ctx, name, topic, to, request)
}

func crowd(t *testing.T) (*crowdedAgent, Cluster, []api.Service) {
	a := &crowdedAgent{fakeAgent: newFakeAgent()}
	c := Cluster{Agent: a, Say: t.Logf}
	all, err := c.Pinnable(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return a, c, all
}

func TestForcePinOfAllGoesOnAfterARefusal(t *testing.T) {
	for answer, want := range map[error][]string{nil: {"wiki"}, context.Canceled: nil} {
		a, c, all := crowd(t)
		asked := 0
		err := c.ForcePin(t.Context(), all, func() error { asked++; return answer })
		if err == nil || !strings.Contains(err.Error(), "run foreign alone on kitchen: attic has run it") {
			t.Errorf("the refusal is missing in %v", err)
		}
		if asked != 1 || !slices.Equal(a.forced, want) {
			t.Errorf("%d questions, and %v were started, want %v", asked, a.forced, want)
		}
	}
}

func TestPinAllAndBack(t *testing.T) {
	a, c, all := crowd(t)
	if err := c.PinAll(t.Context(), all); err == nil || !a.wiki.Pinned {
		t.Errorf("pinned: %v, and the service without a holder gives %v", a.wiki.Pinned, err)
	}
	if err := c.UnpinAll(t.Context()); err != nil || a.wiki.Pinned {
		t.Errorf("still pinned: %v, %v", a.wiki.Pinned, err)
	}
}
