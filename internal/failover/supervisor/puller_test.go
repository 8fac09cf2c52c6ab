package supervisor

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
)

func TestFailedPullsAreRepeatedEverLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p puller
		attempts := 0
		refuse := func(context.Context, compose.Wanted) error { attempts++; return errors.New("too many requests") }
		for range time.Hour / inspectSoon {
			p.tend(t.Context(), []compose.Wanted{{Part: "app"}}, refuse)
			time.Sleep(inspectSoon)
			synctest.Wait()
		}
		if attempts != 11 || p.failure == nil {
			t.Errorf("%d attempts in an hour, and the failure is %v", attempts, p.failure)
		}
		if p.tend(t.Context(), nil, refuse); p.failure != nil {
			t.Errorf("after a pull by hand: %v", p.failure)
		}
	})
}

func TestPullEndsWhenItsImageIsNoLongerWanted(t *testing.T) {
	var p puller
	ended := 0
	hang := func(ctx context.Context, _ compose.Wanted) error { <-ctx.Done(); ended++; return ctx.Err() }
	for _, wanted := range [][]compose.Wanted{{{Part: "a"}}, {{Part: "a"}}, {{Part: "b"}}, nil} {
		p.tend(t.Context(), wanted, hang)
	}
	if ended != 2 || p.failure != nil {
		t.Errorf("%d pulls have ended, and the failure is %v", ended, p.failure)
	}
}
