package supervisor

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/runner"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestOpeningAfterAWait(t *testing.T) {
	atBoot := service.RestartPolicy{AtBoot: true}
	for what, c := range map[string]struct {
		awaiting                                  service.Condition
		hasProcess, boots, restart, ended, chosen bool
		tried                                     time.Time
		want                                      opening
	}{
		"a stopped unit":              {awaiting: service.Condition{Phase: service.Halted}, want: startNothing},
		"a stopped unit, and a boot":  {awaiting: service.Condition{Phase: service.Halted}, boots: true, want: startAll},
		"service add in between":      {awaiting: service.Condition{Phase: service.Halted}, ended: true, want: startAll},
		"down, and a boot":            {awaiting: service.Condition{Phase: service.Removed, Policy: atBoot}, boots: true, want: startNothing},
		"down, and service restart":   {awaiting: service.Condition{Phase: service.Removed}, restart: true, want: startAll},
		"stop, and a boot":            {awaiting: service.Condition{Phase: service.Suspended}, boots: true, want: startNothing},
		"the same with always":        {awaiting: service.Condition{Phase: service.Suspended, Policy: atBoot}, boots: true, want: startAll},
		"compose start in between":    {awaiting: service.Condition{Phase: service.Suspended}, tried: time.Now(), want: startAll},
		"stop, and an import":         {awaiting: service.Condition{Phase: service.Suspended}, chosen: true, want: startAll},
		"down, and an import":         {awaiting: service.Condition{Phase: service.Removed}, chosen: true, want: startNothing},
		"a failed job, and an import": {awaiting: service.Condition{Phase: service.Aborted}, chosen: true, want: startNothing},
		"one part of several":         {awaiting: service.Condition{Phase: service.Suspended}, hasProcess: true, want: startAll},
		"a failed job, and a boot":    {awaiting: service.Condition{Phase: service.Aborted}, hasProcess: true, boots: true, want: startNothing},
		"a failed job, and a restart": {awaiting: service.Condition{Phase: service.Aborted}, restart: true, want: startUpgrade},
		"a failed job, service add":   {awaiting: service.Condition{Phase: service.Aborted}, ended: true, boots: true, want: startUpgrade},
	} {
		files := service.WaitFiles{UntilBoot: t.TempDir() + "/wait", Lasting: t.TempDir() + "/wait"}
		restarts := uint64(7)
		err := files.Store(waitAfter(nil, []service.Condition{c.awaiting}, c.hasProcess, restarts))
		if err == nil && c.ended {
			err = files.End()
		}
		if err != nil {
			t.Fatal(err)
		}
		if c.boots {
			_ = os.Remove(files.UntilBoot)
		}
		if c.restart {
			restarts++
		}
		if got := openingAfter(files.Load(), restarts, c.tried, c.chosen); got != c.want {
			t.Errorf("%s: %d, want %d", what, got, c.want)
		}
		if err := files.Store(waitAfter(files.Load(), nil, true, restarts)); err != nil || files.Load() != nil {
			t.Errorf("%s: the wait outlasts a start: %v", what, err)
		}
	}
}

func TestOpeningAfterDeedsBetweenRuns(t *testing.T) {
	const start manualAction = -1
	for what, c := range map[string]struct {
		deeds           []manualAction
		restart, chosen bool
		want            opening
		complains       bool
	}{
		"nothing":                   {want: startAll},
		"stop":                      {deeds: []manualAction{unitStopped}, want: startNothing},
		"stop, start":               {deeds: []manualAction{unitStopped, start}, want: startAll},
		"start, stop":               {deeds: []manualAction{start, unitStopped}, want: startNothing},
		"stop, edit":                {deeds: []manualAction{unitStopped, unitEdited}, want: startNothing, complains: true},
		"stop, start, edit":         {deeds: []manualAction{unitStopped, start, unitEdited}, want: startAll, complains: true},
		"compose stop":              {deeds: []manualAction{projectStopped}, want: startNothing},
		"compose stop, start":       {deeds: []manualAction{projectStopped, start}, want: startAll},
		"start, compose stop":       {deeds: []manualAction{start, projectStopped}, want: startNothing},
		"compose stop, restore":     {deeds: []manualAction{projectStopped, projectEdited}, want: startNothing},
		"compose stop, data import": {deeds: []manualAction{projectStopped}, chosen: true, want: startAll},
		"down, stop, data import":   {deeds: []manualAction{projectRemoved, projectStopped}, chosen: true, want: startNothing},
		"down":                      {deeds: []manualAction{projectRemoved}, want: startNothing},
		"down, restore":             {deeds: []manualAction{projectRemoved, projectEdited}, want: startNothing},
		"restore, down":             {deeds: []manualAction{projectEdited, projectRemoved}, want: startNothing},
		"restore":                   {deeds: []manualAction{projectEdited}, want: startNothing, complains: true},
		"restore, start":            {deeds: []manualAction{projectEdited, start}, want: startAll, complains: true},
		"start, restore":            {deeds: []manualAction{start, projectEdited}, want: startNothing, complains: true},
		"restore, service restart":  {deeds: []manualAction{projectEdited}, restart: true, want: startAll, complains: true},
		"restore, data import":      {deeds: []manualAction{projectEdited}, chosen: true, want: startAll, complains: true},
		"down, data import":         {deeds: []manualAction{projectRemoved}, chosen: true, want: startNothing},
	} {
		var wait *service.Wait
		var tried time.Time
		restarts := uint64(7)
		for i, d := range c.deeds {
			if at := time.Unix(int64(1000+i), 0); d == start {
				tried = at
			} else {
				wait = waitAfterAction(wait, restarts, d, at)
			}
		}
		if c.restart {
			restarts++
		}
		if got := openingAfter(wait, restarts, tried, c.chosen); got != c.want || (complaint(wait) != "") != c.complains {
			t.Errorf("%s: %d after %+v, want %d", what, got, wait, c.want)
		}
		if c.want != startNothing {
			continue
		}
		wait = waitAfter(wait, []service.Condition{{Phase: service.Suspended}}, false, restarts)
		if openingAfter(wait, restarts, tried, false) != startNothing || (complaint(wait) != "") != c.complains {
			t.Errorf("%s: the waiting run has changed it to %+v", what, wait)
		}
	}
}

func TestFailedJobIsRememberedAfterItsContainer(t *testing.T) {
	failed := waitAfter(nil, []service.Condition{{Phase: service.Aborted}}, true, 0)
	remade := waitAfter(failed, []service.Condition{{Phase: service.Removed}}, true, 0)
	if got := openingAfter(remade, 1, time.Time{}, false); got != startUpgrade {
		t.Errorf("%d after %+v", got, remade)
	}
}

func TestWaitAcrossRunsAndPauses(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.onStopWait = true
		waits := runner.Progress{Detail: "db ended, and waits for `systemctl start`", Why: forPerson}
		p, wait := r.start()
		r.after(time.Minute, func() {
			r.db.phase = service.Halted
			r.app.phase = service.Halted
			r.writeGroup("cgroup.events", "populated 0")
		})
		r.expect("start db, start app", waits)
		p.Signal(syscall.SIGTERM)
		wait()

		p, wait = r.start()
		outage := func(meanwhile func()) {
			_ = p.(runner.Freezer).Pause()
			r.after(time.Minute, meanwhile)
			_ = p.(runner.Freezer).Resume()
			r.after(time.Minute, func() {})
		}
		outage(func() {})
		r.expect("stop app, stop db", waits)

		outage(func() { r.db.tried = time.Now() })
		if exit := wait(); !errors.Is(exit.Err, errMissedStart) {
			t.Errorf("the run has ended with: %v", exit.Err)
		}
		p, wait = r.start()
		r.expect("stop app, stop db, start db, start app", isUp)
		p.Signal(syscall.SIGTERM)
		wait()
	})
}
