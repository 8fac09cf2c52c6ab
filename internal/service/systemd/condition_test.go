package systemd

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

func conditionOf(t *testing.T, u *Unit) service.Condition {
	t.Helper()
	all, err := u.Conditions(t.Context())
	if err != nil || len(all) != 1 {
		t.Fatal(all, err)
	}
	return all[0]
}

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
		want      service.Phase
		detail    string
	}{
		"running":                    {state: "active/running", want: service.Up},
		"reloading":                  {state: "reloading/reload", want: service.Up},
		"starting":                   {state: "activating/start", want: service.Changing},
		"queued":                     {state: "inactive/dead", job: "start", want: service.Changing},
		"stopped":                    {state: "inactive/dead", want: service.Halted},
		"killed by a slow stop":      {state: "failed/failed", settings: ended("timeout", codeKilled, 9), want: service.Halted},
		"an exit code":               {state: crashed, settings: ended("exit-code", codeExited, 15), want: service.Ended, detail: "ended: exit code 15"},
		"SIGTERM":                    {state: crashed, settings: ended("success", codeKilled, 15), want: service.Ended, detail: "ended: signal 15 (terminated)"},
		"out of memory":              {state: crashed, settings: ended("oom-kill", codeKilled, 9), want: service.Ended, detail: "ended: oom-kill"},
		"crashed, and needed":        {state: crashed, job: "start", want: service.Ended},
		"crashed, and restarted":     {state: crashed, job: "restart", want: service.Changing},
		"a tunnel":                   {state: exited, settings: settings{"Type": "oneshot"}, want: service.Done},
		"a tunnel that failed":       {state: "failed/failed", settings: settings{"Type": "oneshot", "ExecMainStatus": int32(1)}, want: service.Ended},
		"a script that remains":      {state: exited, settings: ended("success", codeExited, 0), want: service.Done},
		"a script with a daemon":     {state: exited, settings: ended("success", codeExited, 0), processes: 1, want: service.Up},
		"a dead daemon":              {state: exited, settings: settings{"Type": "forking", "ExecMainCode": int32(codeExited)}, want: service.Ended, detail: "no process"},
		"a killed program remains":   {state: exited, settings: ended("success", codeKilled, 15), want: service.Ended},
		"a program remains too late": {state: exited, settings: settings{"ExecMainCode": int32(codeExited), "ExecMainExitTimestampMonotonic": uint64(3600e6)}, want: service.Ended},
	} {
		f, m := newFakeSystemd(t)
		fake := f.unit("a.service")
		fake.become(c.state)
		fake.JobType = c.job
		fake.Job = uint32(len(c.job))
		fake.processes = c.processes
		maps.Copy(fake.properties, c.settings)
		u := &Unit{Manager: m, Name: "a.service"}
		if got := conditionOf(t, u); got.Phase != c.want || !strings.Contains(got.Detail, c.detail) {
			t.Errorf("%s: phase %d, %q; want %d, %q", what, got.Phase, got.Detail, c.want, c.detail)
		}
		if idle := u.Idle(t.Context()); idle != (c.want == service.Done) {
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
		if got := conditionOf(t, &Unit{Manager: m, Name: "a.service"}); got.Clean != clean {
			t.Errorf("exit code %d: clean is %t", status, got.Clean)
		}
	}
}

func TestStopByEdgeraftIsNoWishOfAPerson(t *testing.T) {
	f, m := newFakeSystemd(t)
	f.unit("broker.service").properties["RequiredBy"] = []string{"between.target"}
	f.unit("between.target").properties["RequiredBy"] = []string{"bridge.service"}
	f.unit("bridge.service").properties["Requires"] = []string{"broker.service"}
	bridge := &Unit{Manager: m, Name: "bridge.service"}
	expect := func(when string, want service.Phase) {
		t.Helper()
		if got := conditionOf(t, bridge); got.Phase != want {
			t.Errorf("%s: %s", when, got.Detail)
		}
	}
	if err := (&Unit{Manager: m, Name: "broker.service"}).Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.unit("broker.service").Job = 7
	expect("while the broker stops", service.Changing)
	f.unit("broker.service").Job = 0
	if err := changes.Hold(t.Context(), func() error {
		expect("during service add", service.Changing)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	expect("after its stop", service.Interrupted)
	if err := conditionOf(t, bridge).Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect("after the restart", service.Up)
	f.stop("broker.service")
	expect("after a stop by a person", service.Halted)
	f.unit("bridge.service").properties["BindsTo"] = []string{"broker.service"}
	f.unit("broker.service").become("activating/auto-restart")
	expect("after a crash of a unit to which it is bound", service.Changing)
	f.unit("broker.service").become("active/running")
	expect("after the restart of that unit", service.Interrupted)
}

func TestRestartThatSystemdSkipsIsAFailure(t *testing.T) {
	f, m := newFakeSystemd(t)
	f.unit("a.service").startsAs = "inactive/dead"
	u := &Unit{Manager: m, Name: "a.service"}
	if err := conditionOf(t, u).Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := conditionOf(t, u); got.Phase != service.Ended || !strings.Contains(got.Detail, "a condition or a dependency") {
		t.Error(got.Detail)
	}
}

func TestFirstStartMayFailOnlyWithAPolicy(t *testing.T) {
	for text, fails := range map[string]bool{"[Service]\nRestart=always": false, "[Service]": true} {
		f, m := newFakeSystemd(t)
		f.unit("a.service").startsAs = "activating/auto-restart"
		f.unit("a.service").properties["DropInPaths"] = []string{unitFile(t, text)}
		if err := (&Unit{Manager: m, Name: "a.service", Slice: service.Slice("a")}).Start(t.Context()); (err != nil) != fails {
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
		if got := parsePolicy(c.files); got != (service.RestartPolicy{Restarts: c.restarts, Delay: c.delay}) {
			t.Errorf("%q: %+v", c.files, got)
		}
	}
}
