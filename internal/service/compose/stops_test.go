package compose

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

// layered returns a project in which app needs db and a migration, and cache needs nothing.
func layered(t *testing.T) *Project {
	t.Helper()
	confined, err := confine([]byte(`{"name":"shop","services":{
		"db":{"restart":"unless-stopped"}, "cache":{"restart":"always"}, "spare":{"scale":0},
		"migrate":{"depends_on":{"db":{"condition":"service_healthy"}}},
		"app":{"restart":"always","depends_on":{"migrate":{"condition":"service_completed_successfully"},"db":{"condition":"service_started"}}}}}`), "shop")
	if err != nil {
		t.Fatal(err)
	}
	p, err := New(service.Spec{Name: "shop"}, confined)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// typeCommands takes commands of Compose with commas between them.
func typeCommands(t *testing.T, p *Project, commands string) {
	t.Helper()
	for i, words := range strings.Split(commands, ",") {
		command, _ := parseCommand(typed("/", "docker compose -p shop "+words))
		command.process.Seen = time.Now().Add(time.Duration(i-10) * time.Second)
		if !p.Note(t.Context(), command) {
			t.Fatalf("%s was not noted", words)
		}
	}
}

func TestWhatMayRunAfterCommands(t *testing.T) {
	const all = "app cache db migrate spare"
	for commands, want := range map[string]struct {
		stopped, runnable string
		lasts             bool
	}{
		"stop":                   {"app cache db", "", true},
		"down":                   {"app cache db", "", true},
		"stop, start":            {"", all, false},
		"start, stop app":        {"app", "cache db", false},
		"stop, start db":         {"app cache", "db", false},
		"stop, start app":        {"cache", "app db migrate", false},
		"stop db":                {"db", "cache", true},
		"stop db, restart db":    {"", all, false},
		"stop cache, stop db":    {"cache db", "", true},
		"stop migrate":           {"", all, false},
		"stop, start, stop app":  {"app", "cache db", false},
		"stop db, stop, restart": {"", all, false},
	} {
		p := layered(t)
		typeCommands(t, p, commands)
		got := p.Stopped()
		runnable := strings.Join(p.runnable(got.Parts), " ")
		if strings.Join(got.Parts, " ") != want.stopped || runnable != want.runnable || got.Whole != (runnable == "") || got.Lasts != want.lasts {
			t.Errorf("after %s: %+v, and %q may run", commands, got, runnable)
		}
	}
}

func TestWhatUndoesAStop(t *testing.T) {
	for what, c := range map[string]struct {
		ago    time.Duration
		then   func(*stops)
		undone bool
	}{
		"a later start":          {time.Second, func(s *stops) { s.noteStartEvent(time.Now(), "db") }, true},
		"late news of a start":   {time.Second, func(s *stops) { s.noteStartEvent(time.Now().Add(-time.Hour), "db") }, false},
		"the start of another":   {time.Second, func(s *stops) { s.noteStartEvent(time.Now(), "app") }, false},
		"a part that still ends": {time.Second, func(s *stops) { s.noteStart(s.settled(), "db") }, false},
		"a part that runs on":    {2 * stopTime, func(s *stops) { s.noteStart(s.settled(), "db") }, true},
		"a part that was left running": {time.Second, func(s *stops) {
			s.noteStartEvent(time.Now(), "app")
			s.noteStart(s.settled(), "db")
		}, true},
		"edgeraft's own start": {time.Second, func(s *stops) {
			_, done := s.ownStart(t.Context())
			at := time.Now()
			s.noteStartEvent(at, "db")
			done()
			s.noteStartEvent(at, "db")
		}, false},
	} {
		var s stops
		s.noteStop(time.Now().Add(-c.ago), "db")
		c.then(&s)
		if got := s.of("db").IsZero(); got != c.undone {
			t.Errorf("%s: undone is %v", what, got)
		}
	}
}

func TestStopOfAContainerThatHasEnded(t *testing.T) {
	for what, c := range map[string]struct {
		policy string
		ended  time.Duration // after the command
		want   service.Phase
	}{
		"after its crash":             {"always", -time.Hour, service.Suspended},
		"just before its crash":       {"always", time.Second, service.Suspended},
		"interrupted, long before it": {"always", time.Hour, service.Ended},
		"a job that is done":          {"no", -time.Hour, service.Done},
	} {
		p, web, _ := sightings(t, `"restart":"`+c.policy+`"`, "")
		p.RecallJobs([]string{web.Labels[labelPart]})
		web.stopTyped = time.Now()
		web.details.State.Status = "exited"
		web.details.State.FinishedAt = web.stopTyped.Add(c.ended)
		if got, _ := p.phase(web); got != c.want {
			t.Errorf("%s: phase %d, want %d", what, got, c.want)
		}
	}
}

func TestStopEndsAStart(t *testing.T) {
	p := layered(t)
	starting, done := p.events.stops.ownStart(t.Context())
	defer done()
	typeCommands(t, p, "start, stop migrate")
	if starting.Err() != nil {
		t.Fatal("the start has ended for no reason")
	}
	typeCommands(t, p, "stop db")
	if cause := context.Cause(starting); !errors.Is(cause, ErrStopped) {
		t.Errorf("the cause is %v", cause)
	}
}

func TestPostponedPartsStartInOrder(t *testing.T) {
	const waits, later, now = service.Removed, service.Changing, service.Interrupted
	for _, c := range []struct {
		commands, db, migrate string
		want                  [3]service.Phase // of db, migrate and app
	}{
		{"stop db", "created", "created", [3]service.Phase{waits, waits, waits}},
		{"stop, start db", "created", "created", [3]service.Phase{now, waits, waits}},
		{"stop, start db", "healthy", "created", [3]service.Phase{service.Up, waits, waits}},
		{"stop db, start db", "starting", "created", [3]service.Phase{service.Changing, later, later}},
		{"stop db, start db", "healthy", "created", [3]service.Phase{service.Up, now, later}},
		{"stop db, start db", "healthy", "running", [3]service.Phase{service.Up, service.Up, later}},
		{"stop db, start db", "healthy", "exited", [3]service.Phase{service.Up, service.Done, now}},
	} {
		p := layered(t)
		typeCommands(t, p, c.commands)
		sighted := func(name, state string) (s observation) {
			s.settings = p.config.Services[name].Labels
			s.Labels = map[string]string{labelPart: name, labelService: "shop"}
			s.history.postponed = state == "created"
			s.stopTyped = p.events.stops.of(name)
			s.details.State.Status = state
			if state != "created" && state != "exited" {
				s.details.State.Status = "running"
				s.details.State.Pid = 1
				s.details.State.Health.Status = state
			}
			return s
		}
		got := p.judge([]observation{sighted("db", c.db), sighted("migrate", c.migrate), sighted("app", "created")})
		if phases := [3]service.Phase{got[0].Phase, got[1].Phase, got[2].Phase}; phases != c.want {
			t.Errorf("%+v: %v", c, phases)
		}
	}
}

// Nothing awaits this job, so only its end tells that it is one.
func TestLoneJobStaysDownInARestore(t *testing.T) {
	for _, commands := range []string{"down, start db", "stop cache"} {
		p := layered(t)
		p.config.Services["seed"] = part{}
		seed := observation{container: container{Labels: map[string]string{labelPart: "seed", labelService: "shop"}}}
		seed.details.State.Status = "exited"
		seed.details.State.StartedAt = time.Now()
		seed.details.State.FinishedAt = time.Now()
		p.judge([]observation{seed})
		seed.details.State.Status = "removing"
		p.judge([]observation{seed})
		typeCommands(t, p, commands)
		seed.details.State.Status = "created"
		seed.stopTyped = p.events.stops.of("seed")
		for look := range 2 {
			if got := p.judge([]observation{seed})[0]; got.Phase != service.Done {
				t.Errorf("look %d after %s: %+v", look, commands, got)
			}
		}
	}
}

// The containers of a person are made anew at the end of a run, so dockerd knows nothing of their work.
func TestDoneJobIsNotRepeatedForThePartThatAwaitsIt(t *testing.T) {
	listContainers(t, "app", "migrate")
	for _, commands := range []string{"stop cache", "stop cache, start cache"} {
		p := layered(t)
		p.RecallJobs([]string{"migrate"})
		typeCommands(t, p, commands)
		p.Postpone(t.Context())
		anew := func(name string) (s observation) {
			s.Labels = map[string]string{labelPart: name, labelService: "shop"}
			s.details.State.Status = "created"
			s.history = p.events.of(name)
			return s
		}
		if got := p.judge([]observation{anew("migrate"), anew("app")}); got[0].Phase != service.Done || got[1].Phase != service.Interrupted {
			t.Errorf("after %s: %+v", commands, got[:2])
		}
	}
}

func TestContainerThatHasStartedAfterItsStop(t *testing.T) {
	now := time.Now()
	for what, c := range map[string]struct {
		typed, started time.Time
		pid            int
		want           bool
	}{
		"it has":                {now, now.Add(time.Second), 1, true},
		"the stop has found it": {now, now.Add(-time.Second), 1, false},
		"it has ended since":    {now, now.Add(time.Second), 0, false},
		"nobody has stopped it": {time.Time{}, now, 1, false},
	} {
		s := observation{stopTyped: c.typed}
		s.details.State.StartedAt = c.started
		s.details.State.Pid = c.pid
		if got := s.escapedStop(); got != c.want {
			t.Errorf("%s: %v", what, got)
		}
	}
}

// The signal with which an earlier supervisor has stopped it is unknown.
func TestServerThatHasEndedWellIsNoJobToTheNextSupervisor(t *testing.T) {
	p := layered(t)
	ended := func(name string) (s observation) {
		s.Labels = map[string]string{labelPart: name}
		s.settings = map[string]string{labelRestart: "on-failure"}
		s.details.State.Status = "exited"
		s.details.State.FinishedAt = time.Now().Add(-time.Minute)
		s.stopTyped = p.events.stops.of(name)
		return s
	}
	typeCommands(t, p, "stop app")
	got := p.judge([]observation{ended("app"), ended("cache")})
	if jobs := p.DoneJobs(); got[0].Phase != service.Suspended || len(jobs) > 0 {
		t.Errorf("the jobs are %v, and app is %+v", jobs, got[0])
	}
}

func TestMigrationEndsWithItsJobs(t *testing.T) {
	p := layered(t)
	p.RecallJobs([]string{"cache"})
	if p.Migrated() {
		t.Error("nothing awaits that job")
	}
	p.RecallJobs([]string{"migrate"})
	if !p.Migrated() {
		t.Error("the job is done")
	}
	delete(p.config.Services, "app")
	if p.Migrated() {
		t.Error("without a job, nothing tells of the end")
	}
}

func TestStartByAPersonKeepsItsOrderAndItsFailure(t *testing.T) {
	listContainers(t, "app", "migrate")
	p := layered(t)
	p.RecallJobs([]string{"migrate"})
	p.Postpone(t.Context())
	typeCommands(t, p, "stop, start")
	sighted := func(name, status string, code int) (s observation) {
		s.Labels = map[string]string{labelPart: name, labelService: "shop"}
		s.details.State.Status = status
		s.details.State.ExitCode = code
		s.history = p.events.of(name)
		s.asked = p.events.wasAsked(name)
		return s
	}
	if got := p.judge([]observation{sighted("app", "created", 0), sighted("migrate", "created", 0)}); got[0].Phase != service.Removed {
		t.Errorf("before Compose has begun the migration: %+v", got[0])
	}
	if got := p.judge([]observation{sighted("migrate", "exited", 1)}); got[0].Phase != service.Aborted {
		t.Errorf("after its failure: %+v", got[0])
	}
	if p.Postpone(t.Context()); !sighted("app", "created", 0).isPostponed() {
		t.Error("the command counts in the next run")
	}
}
