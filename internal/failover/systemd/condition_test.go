package systemd

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

func TestConditionOfAUnit(t *testing.T) {
	type settings = map[string]any
	ended := func(result string, code, status int32) settings {
		return settings{"Result": result, "ExecMainCode": code, "ExecMainStatus": status}
	}
	const crashed, exited = "activating/auto-restart", "active/exited"
	for what, c := range map[string]struct {
		state, job string
		settings
		processes int
		want      reconcile.State
		detail    string
	}{
		"running":                    {state: "active/running", want: reconcile.Up},
		"reloading":                  {state: "reloading/reload", want: reconcile.Up},
		"starting":                   {state: "activating/start", want: reconcile.Changing},
		"queued":                     {state: "inactive/dead", job: "start", want: reconcile.Changing},
		"stopping":                   {state: "deactivating/stop", job: "stop", want: reconcile.Stopping},
		"without a lease":            {state: "inactive/dead", settings: settings{"Result": "exec-condition"}, want: reconcile.Ended},
		"stopped":                    {state: "inactive/dead", want: reconcile.Stopped},
		"killed by a slow stop":      {state: "failed/failed", settings: ended("timeout", codeKilled, 9), want: reconcile.Stopped},
		"an exit code":               {state: crashed, settings: ended("exit-code", codeExited, 15), want: reconcile.Ended, detail: "ended: exit code 15"},
		"SIGTERM":                    {state: crashed, settings: ended("success", codeKilled, 15), want: reconcile.Ended, detail: "ended: signal 15 (terminated)"},
		"out of memory":              {state: crashed, settings: ended("oom-kill", codeKilled, 9), want: reconcile.Ended, detail: "ended: oom-kill"},
		"crashed, and needed":        {state: crashed, job: "start", want: reconcile.Ended},
		"crashed, and restarted":     {state: crashed, job: "restart", want: reconcile.Changing},
		"a tunnel":                   {state: exited, settings: settings{"Type": "oneshot"}, want: reconcile.Idle},
		"a tunnel that failed":       {state: "failed/failed", settings: settings{"Type": "oneshot", "ExecMainStatus": int32(1)}, want: reconcile.Ended},
		"a script that remains":      {state: exited, settings: ended("success", codeExited, 0), want: reconcile.Idle},
		"a script with a daemon":     {state: exited, settings: ended("success", codeExited, 0), processes: 1, want: reconcile.Up},
		"a dead daemon":              {state: exited, settings: settings{"Type": "forking", "ExecMainCode": int32(codeExited)}, want: reconcile.Ended, detail: "no process"},
		"a killed program remains":   {state: exited, settings: ended("success", codeKilled, 15), want: reconcile.Ended},
		"a program remains too late": {state: exited, settings: settings{"ExecMainCode": int32(codeExited), "ExecMainExitTimestampMonotonic": uint64(3600e6)}, want: reconcile.Ended},
	} {
		f, m := newFakeSystemd(t)
		fake := f.unit("a.service")
		fake.become(c.state)
		fake.JobType = c.job
		fake.Job = uint32(len(c.job))
		fake.processes = c.processes
		maps.Copy(fake.properties, c.settings)
		u := &Unit{Manager: m, Name: "a.service"}
		if got := u.Look(t.Context()); got.State != c.want || !strings.Contains(got.StateText, c.detail) {
			t.Errorf("%s: phase %d, %q; want %d, %q", what, got.State, got.StateText, c.want, c.detail)
		}
		if idle := u.Idle(t.Context()); idle != (c.want == reconcile.Idle) {
			t.Errorf("%s: idle is %t", what, idle)
		}
	}
}

func TestWishForARestartIsNoCrash(t *testing.T) {
	for status, clean := range map[int32]bool{100: true, 1: false, 2: false} {
		f, m := newFakeSystemd(t)
		f.unit("a.service").become("activating/auto-restart")
		maps.Copy(f.unit("a.service").properties, map[string]any{
			"Result": "exit-code", "ExecMainCode": int32(codeExited), "ExecMainStatus": status,
			"RestartForceExitStatus": []any{[]int32{1, 100}, []int32{2}},
		})
		if got := (&Unit{Manager: m, Name: "a.service"}).Look(t.Context()); (got.Exit == reconcile.Success) != clean {
			t.Errorf("exit code %d: clean is %t", status, !clean)
		}
	}
}

func TestStopByEdgeraftIsNoWishOfAPerson(t *testing.T) {
	f, m := newFakeSystemd(t)
	f.unit("broker.service").properties["RequiredBy"] = []string{"between.target"}
	f.unit("between.target").properties["RequiredBy"] = []string{"bridge.service"}
	f.unit("bridge.service").properties["Requires"] = []string{"broker.service"}
	bridge := &Unit{Manager: m, Name: "bridge.service"}
	expect := func(when string, want reconcile.State) {
		t.Helper()
		if got := bridge.Look(t.Context()); got.State != want {
			t.Errorf("%s: %s", when, got.StateText)
		}
	}
	if err := (&Unit{Manager: m, Name: "broker.service"}).Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.unit("broker.service").Job = 7
	expect("while the broker stops", reconcile.Changing)
	f.unit("broker.service").Job = 0
	if err := changes.Hold(t.Context(), func() error {
		expect("during service add", reconcile.Changing)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	expect("after its stop", reconcile.Interrupted)
	if err := bridge.RestartAlone(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect("after the restart", reconcile.Up)
	f.stop("broker.service")
	expect("after a stop by a person", reconcile.Stopped)
	f.unit("bridge.service").properties["BindsTo"] = []string{"broker.service"}
	f.unit("broker.service").become("activating/auto-restart")
	expect("after a crash of a unit to which it is bound", reconcile.Changing)
	f.unit("broker.service").become("active/running")
	expect("after the restart of that unit", reconcile.Interrupted)
}

func TestOutcomeOfARestart(t *testing.T) {
	const down, skipped = "inactive/dead", "a condition or a dependency"
	overruled := ErrOverruled.Error()
	for what, c := range map[string]struct {
		fakeUnit
		want string
	}{
		"another crash":    {fakeUnit{startsAs: "activating/auto-restart"}, "<nil>"},
		"a closed gate":    {fakeUnit{startsAs: down, properties: map[string]any{"ConditionResult": false}}, skipped},
		"no lease":         {fakeUnit{startsAs: down, properties: map[string]any{"Result": "exec-condition"}}, skipped},
		"a dependency":     {fakeUnit{startsAs: down, jobResult: "dependency"}, skipped},
		"a stop before it": {fakeUnit{refusal: dbus.Error{Name: busName + ".TransactionIsDestructive"}}, overruled},
		"a stop during it": {fakeUnit{startsAs: down, jobResult: "canceled"}, overruled},
		"a stop after it":  {fakeUnit{startsAs: down}, overruled},
	} {
		f, m := newFakeSystemd(t)
		a := f.unit("a.service")
		a.startsAs, a.jobResult, a.refusal = c.startsAs, c.jobResult, c.refusal
		maps.Copy(a.properties, c.properties)
		err := (&Unit{Manager: m, Name: a.Name, Slice: failover.Slice("a")}).RestartAlone(t.Context())
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestFirstStartMayFailOnlyWithAPolicy(t *testing.T) {
	for text, fails := range map[string]bool{"[Service]\nRestart=always": false, "[Service]": true} {
		f, m := newFakeSystemd(t)
		f.unit("a.service").startsAs = "activating/auto-restart"
		f.unit("a.service").properties["DropInPaths"] = []string{unitFile(t, text)}
		if err := (&Unit{Manager: m, Name: "a.service", Slice: failover.Slice("a")}).Start(t.Context()); (err != nil) != fails {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestPolicyOfAUnit(t *testing.T) {
	for _, c := range []struct {
		files    []string
		restarts bool
		delay    time.Duration
	}{
		{[]string{"[Service]\nExecStart=a"}, false, defaultDelay},
		{[]string{"[Service]\r\n Restart = on-failure\r\nRestartSec=2.5\r\n"}, true, 2500 * time.Millisecond},
		{[]string{"[Service]\nRestart=always\nRestartSec=1min 5sec", "[Service]\nRestart=no"}, false, 65 * time.Second},
		{[]string{"[Service]\nRestartSec=500ms", "[Service]\nRestartSec=soon"}, false, 500 * time.Millisecond},
		{[]string{"[Service]\n#Restart=always\n[X-Other]\nRestart=always"}, false, defaultDelay},
	} {
		if got := parsePolicy(c.files); got != (reconcile.Policy{Restarts: c.restarts, Delay: c.delay}) {
			t.Errorf("%q: %+v", c.files, got)
		}
	}
}

func TestGlanceLoadsOnlyAMarkedUnit(t *testing.T) {
	f, m := newFakeSystemd(t)
	f.unit("a.service").become("inactive/dead")
	loads := 0
	m.answer = func(path dbus.ObjectPath, method string, args []any) *dbus.Call {
		if strings.HasSuffix(method, ".GetUnit") {
			return &dbus.Call{Err: dbus.Error{Name: busName + ".NoSuchUnit"}}
		}
		loads++
		return f.answer(path, method, args)
	}
	u := &Unit{Manager: m, Name: "a.service"}
	if got := u.Glance(t.Context()); got.State != reconcile.Stopped || loads > 0 {
		t.Errorf("the unit %s, and was loaded %d times", got.StateText, loads)
	}
	markOf(u.Name).set("00")
	if got := u.Glance(t.Context()); got.State != reconcile.Interrupted {
		t.Errorf("the marked unit %s", got.StateText)
	}
}
