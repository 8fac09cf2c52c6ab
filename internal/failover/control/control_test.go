package control

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

type command func(Cluster, context.Context, api.Service) error

func moveTo(device string) command {
	return func(c Cluster, ctx context.Context, s api.Service) error {
		_, err := c.Move(ctx, s, api.Member{ID: device, Name: device})
		return err
	}
}

func drain(force bool) command {
	return func(c Cluster, ctx context.Context, _ api.Service) error {
		return c.Drain(ctx, api.Member{ID: "kitchen"}, force)
	}
}

func forcePin(answer error) command {
	return func(c Cluster, ctx context.Context, s api.Service) error {
		return c.ForcePin(ctx, []api.Service{s}, func() error { return answer })
	}
}

func find(name string) command {
	return func(c Cluster, ctx context.Context, _ api.Service) error {
		_, err := c.Find(ctx, name)
		return err
	}
}

func logs(c Cluster, ctx context.Context, s api.Service) error {
	text, err := c.Logs(ctx, s, "", 30)
	c.Say("%s", text)
	return err
}

func evict(c Cluster, ctx context.Context, s api.Service) error { return c.Evict(ctx, s.Name) }

func restore(c Cluster, ctx context.Context, s api.Service) error {
	return c.ChangeData(ctx, s.Name, func() error { return nil })
}

func restoreTo(outcome func(*fakeAgent)) command {
	return func(c Cluster, ctx context.Context, s api.Service) error {
		return c.ChangeData(ctx, s.Name, func() error { outcome(c.Agent.(*fakeAgent)); return nil })
	}
}

func removeKitchen(c Cluster, ctx context.Context, _ api.Service) error {
	stranded, err := c.StrandedBy(ctx, "kitchen")
	for _, k := range stranded {
		c.Say("%s", k.Warning("kitchen"))
	}
	return err
}

func TestCommands(t *testing.T) {
	type setUp func(*fakeAgent)
	var (
		usual   setUp = func(*fakeAgent) {}
		pinned  setUp = func(a *fakeAgent) { a.wiki.Pinned = true }
		alone   setUp = func(a *fakeAgent) { a.noStandbyIsReady("no image") }
		failed  setUp = func(a *fakeAgent) { a.noStandbyIsReady("it failed here: exit code 7") }
		differs setUp = func(a *fakeAgent) { a.wiki.Standbys[0].Differs = "/etc/wiki.conf differs" }
		silent  setUp = func(a *fakeAgent) { a.silent = true }
		lost    setUp = func(a *fakeAgent) { pinned(a); silent(a) }
		lone    setUp = func(a *fakeAgent) { a.lone = true; a.runOn("") }
		stopped setUp = func(a *fakeAgent) { a.wiki.Spec.Stopped = true; a.runOn("") }
	)
	breaks := func(device string) setUp { return func(a *fakeAgent) { a.broken = device } }
	copiesOn := func(devices ...string) setUp {
		return func(a *fakeAgent) { stopped(a); a.set = api.DataSet{ID: "set", Device: "kitchen", Current: devices} }
	}
	conflicts := func(n int) setUp { return func(a *fakeAgent) { a.conflicts = n } }
	for what, c := range map[string]struct {
		setUp
		command
		says   string // an error begins with "error: "
		holder string // afterwards
	}{
		"a unit's name":            {usual, find("db"), "error: db is a part of the service wiki", "kitchen"},
		"an unknown name":          {usual, find("shop"), "error: the cluster has no service shop", "kitchen"},
		"stop":                     {usual, Cluster.Stop, "is stopped on all devices", ""},
		"stop, pinned":             {pinned, Cluster.Stop, "error: wiki is pinned to kitchen", "kitchen"},
		"stop, no answer":          {silent, Cluster.Stop, "error: the command has ended without word from wiki", "kitchen"},
		"stop, a plain lock":       {func(a *fakeAgent) { a.wiki.Spec = nil }, Cluster.Stop, "error: wiki runs under a plain lock", "kitchen"},
		"stop, a few conflicts":    {conflicts(maxConflicts - 1), Cluster.Stop, "is stopped", ""},
		"stop, endless conflicts":  {conflicts(maxConflicts), Cluster.Stop, "error: it has changed", "kitchen"},
		"start":                    {stopped, Cluster.Start, "wiki runs on kitchen.", "kitchen"},
		"start, older images":      {copiesOn("kitchen"), Cluster.StartOlder, "would migrate this data again", "kitchen"},
		"older images, two copies": {copiesOn("attic", "kitchen"), Cluster.StartOlder, "error: wiki might start on the migrated data", ""},
		"older images, elsewhere":  {copiesOn("attic"), Cluster.StartOlder, "error: wiki might start on the migrated data", ""},
		"older images on a holder": {usual, Cluster.StartOlder, "error: kitchen holds wiki", "kitchen"},
		"start, running":           {usual, Cluster.Start, "already", "kitchen"},
		"restart, failing":         {breaks("kitchen"), Cluster.Restart, "error: wiki is failing: exit code 7", "kitchen"},
		"move":                     {usual, moveTo("cellar"), "moved from kitchen to cellar", "cellar"},
		"move anywhere":            {usual, moveTo(""), "moved from kitchen to attic", "attic"},
		"move past a difference":   {differs, moveTo(""), "moved from kitchen to cellar", "cellar"},
		"move to a difference":     {differs, moveTo("attic"), "Note: it may not run as before, because on attic /etc/wiki.conf differs.", "attic"},
		"move to the holder":       {usual, moveTo("kitchen"), "already", "kitchen"},
		"move to a stranger":       {usual, moveTo("garage"), "error: garage is not a standby for", "kitchen"},
		"move, not ready":          {alone, moveTo("attic"), "error: attic is not ready: no image", "kitchen"},
		"move, called off":         {func(a *fakeAgent) { a.lags = true }, moveTo("attic"), "error: wiki stays on kitchen, because attic is no longer ready", "kitchen"},
		"move, pinned":             {pinned, moveTo("attic"), "error: wiki is pinned", "kitchen"},
		"move, stopped":            {stopped, moveTo("attic"), "error: wiki runs on no device", ""},
		"test":                     {usual, Cluster.Test, "ran on each standby, and is back on kitchen", "kitchen"},
		"test, one fails":          {breaks("attic"), Cluster.Test, "error: wiki would not fail over to attic\n", "kitchen"},
		"test, stopped":            {stopped, Cluster.Test, "error: wiki is stopped", ""},
		"drain":                    {usual, drain(false), "wiki runs on attic", "attic"},
		"drain, called off":        {func(a *fakeAgent) { a.lags = true; a.wiki.Spec = nil }, drain(false), "error: wiki stays on kitchen, because attic is no longer ready", "kitchen"},
		"drain, alone":             {alone, drain(false), "error: wiki has no ready standby", "kitchen"},
		"drain, forced":            {alone, drain(true), "wiki stops", ""},
		"drain, pinned":            {pinned, drain(true), "error: wiki is pinned", "kitchen"},
		"drain, the second":        {func(a *fakeAgent) { a.drained = "cellar" }, drain(false), "  sudo edgeraft service pin wiki", "attic"},
		"pin, no quorum":           {lone, Cluster.Pin, "error: a pin needs a quorum; if the other devices are off", ""},
		"pin, forced":              {lone, forcePin(nil), "wiki runs on kitchen, also after a reboot", "kitchen"},
		"pin, not confirmed":       {lone, forcePin(context.Canceled), "error: context canceled", ""},
		"unpin, no quorum":         {lone, Cluster.Unpin, "error: a pin ends only with a quorum", ""},
		"pin":                      {usual, Cluster.Pin, "wiki stays on kitchen", "kitchen"},
		"unpin":                    {pinned, Cluster.Unpin, "wiki is not pinned", "kitchen"},
		"unpin, no answer":         {lost, Cluster.Unpin, "error: kitchen does not answer", "kitchen"},
		"unpin, forced":            {lost, evict, "", "attic"},
		"logs":                     {usual, logs, "30 logs of kitchen", "kitchen"},
		"logs, no holder":          {func(a *fakeAgent) { stopped(a); a.wiki.Standbys[1].Ready = false }, logs, "30 logs of cellar", ""},
		"restore, stopped":         {stopped, restore, "has that data now, and is stopped", ""},
		"restore, an older image": {usual, restoreTo(func(a *fakeAgent) {
			a.runOn("")
			a.noStandbyIsReady("its image is older")
			a.set.Current = []string{"cellar"}
		}), "error: wiki has that data now, but does not run on it: cellar is not ready: its image is older", ""},
		"restore, after down": {usual, restoreTo(func(a *fakeAgent) {
			a.runOn("kitchen")
			a.wiki.State = api.ServiceStarting
			a.wiki.Detail = service.WaitsFor + "up`"
			a.wiki.Cause = api.CauseAwaitsPerson
		}), "has that data now, on kitchen: waits for `up`", "kitchen"},
		"restore, waits beside failed ones": {func(a *fakeAgent) { failed(a); a.wiki.Cause = api.CauseAwaitsPerson }, restoreTo(func(a *fakeAgent) { a.wiki.Token++; a.wiki.State = api.ServiceStarting }), "has that data now, on kitchen", "kitchen"},
		"restore, failed":                   {failed, restore, "runs on that data, on kitchen", "kitchen"},
		"remove the only copy":              {func(a *fakeAgent) { a.wiki.Spec.Data = []string{"/srv"} }, removeKitchen, "does not start on attic or cellar", "kitchen"},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			agent := newFakeAgent()
			c.setUp(agent)
			var said strings.Builder
			cluster := Cluster{Agent: agent, Say: func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) }}
			s, err := cluster.Find(ctx, "wiki")
			if err == nil {
				err = c.command(cluster, ctx, s)
			}
			if err != nil {
				cluster.Say("error: %v", err)
			}
			if !strings.Contains(said.String(), c.says) || (err != nil) != strings.HasPrefix(c.says, "error: ") || agent.wiki.Device != c.holder {
				t.Errorf("%s: the holder is %q, want %q; it should say %q:\n%s", what, agent.wiki.Device, c.holder, c.says, &said)
			}

			again := newFakeAgent()
			again.babbles = true
			c.setUp(again)
			otherErr := runSilently(t, again, c.command)
			sameEnd := (otherErr == nil) == (err == nil)
			if !sameEnd || !reflect.DeepEqual(again.wiki, agent.wiki) {
				t.Errorf("%s, with gibberish: %+v and %v, want %+v and %v", what, again.wiki, otherErr, agent.wiki, err)
			}
		})
	}
}

func TestPersonOverrulesTheWayHome(t *testing.T) {
	drainAttic := func(c Cluster, ctx context.Context, _ api.Service) error {
		return c.Drain(ctx, api.Member{ID: "attic"}, false)
	}
	for what, c := range map[string]struct {
		command
		returns bool
	}{
		"a move elsewhere":        {moveTo("cellar"), false},
		"a move to the holder":    {moveTo("kitchen"), false},
		"a move home":             {moveTo("attic"), true},
		"a drain of its home":     {drainAttic, false},
		"a drain of the stand-in": {drain(false), true},
		"a restart":               {Cluster.Restart, true},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			agent := newFakeAgent()
			agent.wiki.Spec.ReturnsTo = []string{"attic"}
			err := runSilently(t, agent, c.command)
			if returns := failover.Returns(*agent.wiki.Spec, "attic"); err != nil || returns != c.returns {
				t.Errorf("after %s, it returns: %t, %v", what, returns, err)
			}
		})
	}
}

func runSilently(t *testing.T, agent *fakeAgent, run command) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster := Cluster{Agent: agent, Say: func(string, ...any) {}}
	s, err := cluster.Find(ctx, "wiki")
	if err != nil {
		return err
	}
	return run(cluster, ctx, s)
}
