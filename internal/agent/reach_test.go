package agent

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/tolerance"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func TestAPathIsCutOnlyIfBothEndsRun(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var answers atomic.Bool
		var probes atomic.Int32
		task := &reachTask{best: tolerance.Direct, lacksBroker: func() bool { return false }, judge: wakeup.New(), changed: wakeup.New()}
		task.probe = func(ctx context.Context, id raft.NodeID, _ bool) tolerance.Path {
			probes.Add(1)
			if id == "leader" || answers.Load() {
				return tolerance.Direct
			}
			clock.Sleep(ctx, reachTimeout)
			return tolerance.None
		}
		go func() { _ = task.run(t.Context()) }()
		works := tolerance.Reach{Sure: tolerance.Direct, Possible: tolerance.Direct}
		cut := tolerance.Reach{}
		for _, step := range []struct {
			name, state string
			answers     bool
			lasts       time.Duration
			want        tolerance.Reach
			mostProbes  int32
		}{
			{"idle", api.MemberAlive, true, time.Hour - time.Second, works, 122},
			{"off, and not missed yet", api.MemberAlive, false, 10 * time.Second, tolerance.Unknown, 4},
			{"off", api.MemberMissing, false, time.Hour, tolerance.Unknown, 61},
			{"back", api.MemberAlive, true, time.Second, works, 3},
			{"cut", api.MemberAlive, false, 2 * time.Minute, cut, 12},
			{"cut and restarting", api.MemberRestarting, false, time.Minute, cut, 2},
			{"still cut", api.MemberAlive, false, time.Minute, cut, 7},
			{"mended", api.MemberAlive, true, 20 * time.Second, works, 3},
		} {
			answers.Store(step.answers)
			task.update(api.Status{Cluster: api.Cluster{Leader: "leader"}, Members: []api.Member{
				{ID: "leader", Role: "voter", State: api.MemberAlive},
				{ID: "self", Role: "voter", State: api.MemberAlive, Self: true},
				{ID: "other", Role: "voter", State: step.state},
			}})
			time.Sleep(step.lasts)
			n := probes.Swap(0)
			if got := task.reach()["other"]; got != step.want || n > step.mostProbes {
				t.Errorf("%s: %+v after %d probes", step.name, got, n)
			}
		}
	})
}

func TestAPathThatBeginsToDropLongPackets(t *testing.T) {
	for lacksBroker, want := range map[bool]tolerance.Reach{false: {}, true: tolerance.Unknown} {
		testenv.Bubble(t, func(t *testing.T) {
			began := time.Now()
			task := &reachTask{lacksBroker: func() bool { return lacksBroker }, judge: wakeup.New(), known: map[string]tolerance.Probes{}}
			task.probe = func(ctx context.Context, _ raft.NodeID, full bool) tolerance.Path {
				if !full || time.Since(began) < time.Minute {
					return tolerance.Direct
				}
				clock.Sleep(ctx, reachTimeout)
				return tolerance.None
			}
			go task.watch(t.Context(), "other")
			time.Sleep(15 * time.Minute)
			if got := task.reach()["other"]; got != want {
				t.Errorf("lacks its broker: %v; %+v", lacksBroker, got)
			}
		})
	}
}
