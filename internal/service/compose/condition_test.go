package compose

import (
	"encoding/json"
	"maps"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

// sightings returns the containers web and db of a project, after their start. settings are those of web.
func sightings(t *testing.T, settings, dbSettings string) (p *Project, web, db observation) {
	t.Helper()
	confined, err := confine([]byte(`{"name":"shop","services":{"web":{`+settings+`},"db":{`+dbSettings+`}}}`), "shop")
	if err == nil {
		p, err = New(service.Spec{Name: "shop"}, confined)
	}
	if err != nil {
		t.Fatal(err)
	}
	one := func(name string) (s observation) {
		s.Labels = p.config.Services[name].Labels
		s.Labels[labelPart] = name
		s.settings = maps.Clone(s.Labels)
		s.details.State.Status = "running"
		return s
	}
	return p, one("web"), one("db")
}

func TestPhaseOfAContainer(t *testing.T) {
	const (
		soon    = `"State":{"Status":"exited","StartedAt":"2026-01-01T00:00:00Z","FinishedAt":"2026-01-01T00:00:05Z"}`
		late    = `"State":{"Status":"exited","StartedAt":"2026-01-01T00:00:00Z","FinishedAt":"2026-01-01T00:05:00Z"}`
		crashed = `"State":{"Status":"exited","ExitCode":1}`
		awaits  = `"depends_on":{"web":{"condition":"service_completed_successfully"}}`
	)
	for what, c := range map[string]struct {
		web, db, details string
		events           []string
		want             service.Phase
	}{
		"healthy":                      {details: `"State":{"Health":{"Status":"healthy"}}`, want: service.Up},
		"not checked yet":              {details: `"State":{"Health":{"Status":"starting"}}`, want: service.Changing},
		"unhealthy":                    {details: `"State":{"Health":{"Status":"unhealthy"}}`, want: service.Unhealthy},
		"unhealthy while it saves":     {details: `"State":{"Health":{"Status":"unhealthy"}}`, events: []string{"kill"}, want: service.Changing},
		"a signal that is no stop":     {details: `"Config":{"StopSignal":"SIGINT"}`, events: []string{"kill"}, want: service.Up},
		"a stop signal as a number":    {details: `"Config":{"StopSignal":"15"}`, events: []string{"kill"}, want: service.Changing},
		"paused":                       {details: `"State":{"Status":"paused"}`, want: service.Changing},
		"made, and not started":        {details: `"State":{"Status":"created"}`, want: service.Removed},
		"dead":                         {details: `"State":{"Status":"dead"}`, want: service.Removed},
		"crashed":                      {details: crashed, want: service.Ended},
		"a short job":                  {details: soon, want: service.Done},
		"a long job that is awaited":   {db: awaits, details: late, want: service.Done},
		"a long job that says so":      {web: `"restart":"no"`, details: late, want: service.Done},
		"a job that may be repeated":   {web: `"restart":"on-failure:3"`, details: late, want: service.Done},
		"a job that failed":            {db: awaits, details: crashed, want: service.Ended},
		"a late end":                   {details: late, want: service.Ended},
		"an early end with a policy":   {web: `"restart":"unless-stopped"`, details: soon, want: service.Ended},
		"the policy of deploy":         {web: `"restart":"no","deploy":{"restart_policy":{"condition":"any"}}`, details: soon, want: service.Ended},
		"an early end of a server":     {details: soon + `,"HostConfig":{"PortBindings":{"80/tcp":[]}}`, want: service.Ended},
		"an early end by a signal":     {details: soon, events: []string{"kill", "die"}, want: service.Ended},
		"an early end after a restart": {details: soon, events: []string{actionRestarted, "start"}, want: service.Ended},
		"stopped for a backup":         {web: `"restart":"always"`, details: crashed, events: []string{"kill", "die", "stop"}, want: service.Suspended},
		"a crash after a backup":       {details: crashed, events: []string{"kill", "die", "stop", "start", "die"}, want: service.Ended},
	} {
		p, web, db := sightings(t, c.web, c.db)
		if err := json.Unmarshal([]byte("{"+c.details+"}"), &web.details); err != nil {
			t.Fatal(err)
		}
		for _, action := range c.events {
			p.events.note("id", action, "15")
		}
		web.history = p.events.of("id")
		if got := p.judge([]observation{web, db}); len(got) != 2 || got[0].Phase != c.want || got[1].Phase != service.Up {
			t.Errorf("%s: %+v, want phase %d", what, got, c.want)
		}
	}
}

func TestProjectThatNeedsAWholeStart(t *testing.T) {
	p, web, db := sightings(t, "", "")
	web.details.State.Status = "exited"
	db.details.State.Status = "exited"
	if got := p.judge([]observation{web, db})[0]; got.Phase != service.Failed || got.Detail != "all containers have ended" {
		t.Errorf("%+v", got)
	}
}

func TestRemovedContainerWaitsUnlessItWasAJob(t *testing.T) {
	p, web, db := sightings(t, "", "")
	p.judge([]observation{web, db})
	if got := p.judge(nil); len(got) != 2 || got[0].Phase != service.Removed || got[1].Phase != service.Removed {
		t.Errorf("after docker compose down: %+v", got)
	}
	db.details.State.Status = "exited"
	db.details.State.StartedAt = time.Now()
	db.details.State.FinishedAt = time.Now()
	p.judge([]observation{web, db})
	if got := p.judge([]observation{web}); len(got) != 1 || got[0].Phase != service.Up {
		t.Errorf("after docker system prune: %+v", got)
	}
}

func TestContainerMadeByHandHasThePolicyOfItsFile(t *testing.T) {
	p, web, db := sightings(t, `"restart":"always"`, "")
	web.Labels = map[string]string{labelPart: "web"}
	got := p.judge([]observation{web, db})
	if got[0].Phase != service.Up || !got[0].ByHand || !got[0].Policy.Always || got[1].ByHand {
		t.Errorf("%+v", got)
	}
}

func TestFailedJobOfAPersonIsRepeatedOnlyByItsPolicy(t *testing.T) {
	for settings, want := range map[string]service.Phase{"": service.Aborted, `"restart":"no"`: service.Aborted, `"restart":"on-failure"`: service.Ended} {
		p, web, db := sightings(t, settings, `"depends_on":{"web":{"condition":"service_completed_successfully"}}`)
		web.Labels = map[string]string{labelPart: "web"}
		web.details.State.Status = "exited"
		web.details.State.ExitCode = 1
		if got := p.judge([]observation{web, db})[0]; got.Phase != want {
			t.Errorf("%s: %+v", settings, got)
		}
	}
}

func TestPolicyOfAContainer(t *testing.T) {
	for settings, want := range map[string]service.RestartPolicy{
		``:                   {Delay: minDelay},
		`"restart":"no"`:     {Delay: minDelay},
		`"restart":"always"`: {Restarts: true, Always: true, AtBoot: true, Delay: minDelay},
		`"deploy":{"restart_policy":{"delay":"5s"}}`:                          {Restarts: true, Always: true, AtBoot: true, Delay: 5 * time.Second},
		`"restart":"always","deploy":{"restart_policy":{"condition":"none"}}`: {Delay: minDelay},
	} {
		if _, web, _ := sightings(t, settings, ""); web.policy() != want {
			t.Errorf("%s: %+v, want %+v", settings, web.policy(), want)
		}
	}
}
