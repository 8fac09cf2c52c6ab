package compose

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/execwatch"
)

// typed returns the process of a command line, which may begin with variables.
func typed(dir, line string) execwatch.Process {
	p := execwatch.Process{Seen: time.Now(), Dir: dir, Args: strings.Fields(line)}
	for strings.Contains(p.Args[0], "=") {
		p.Env = append(p.Env, p.Args[0])
		p.Args = p.Args[1:]
	}
	return p
}

func TestStoppedParts(t *testing.T) {
	top := t.TempDir()
	for _, file := range []string{"shop/compose.yaml", "shop/data/page", "shop/tools/docker-compose.yml", "other/compose.yaml"} {
		path := filepath.Join(top, file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("shop", filepath.Join(top, "link")); err != nil {
		t.Fatal(err)
	}
	p, web, db := sightings(t, "", "")
	p.spec.Compose = filepath.Join(top, "link/compose.yaml")
	web.ID = "db12345678"
	web.Names = []string{"/shop-web-1"}
	db.Names = []string{"/database"}
	for _, c := range []struct{ dir, line, want string }{
		{"shop", "docker compose stop", "db web"},
		{"shop", "/usr/bin/docker-compose stop web", "web"},
		{"shop", "/usr/libexec/docker/cli-plugins/docker-compose compose stop -t 30 db", "db"},
		{"shop", "docker --log-level debug compose --profile all --env-file stop stop --timeout=3", "db web"},
		{"shop", "docker compose stop unknown", ""},
		{"shop", "docker compose --dry-run stop", ""},
		{"shop", "docker compose stop --help", ""},
		{"shop", "docker compose exec web stop", ""},
		{"shop", "docker compose --profile stop ps", ""},
		{"shop", "docker compose", ""},
		{"shop", "docker", ""},
		{"shop", "docker compose -p other stop", ""},
		{"shop", "docker compose -f ../other/compose.yaml stop", ""},
		{"shop", "docker compose --file " + service.ComposeFile("shop") + " --project-name shop stop", ""},
		{"shop/data", "docker compose stop", "db web"},
		{"shop/tools", "docker compose stop", ""},
		{"other", "docker compose stop", ""},
		{"", "docker compose stop", ""},
		{"", "docker compose -pshop stop -t0", "db web"},
		{"", "COMPOSE_PROJECT_NAME=shop docker compose stop", "db web"},
		{"", "docker compose -f shop/compose.yaml -f=other/compose.yaml stop", "db web"},
		{"", "COMPOSE_FILE=shop/compose.yaml:extra.yaml docker compose stop", "db web"},
		{"", "docker compose --project-directory shop stop", "db web"},
		{"", "docker stop shop-web-1 -t 5 database", "db web"},
		{"", "docker container stop -s INT /database", "db"},
		{"", "docker stop db12", "web"},
		{"shop", "docker stop db", ""},
		{"shop", "docker stop", ""},
		{"", "docker start database", ""},
	} {
		var parts []string
		if line, stops := parseStopLine(typed(filepath.Join(top, c.dir), c.line)); stops {
			parts = p.stoppedParts(line, []container{web.container, db.container})
		}
		if got := strings.Join(parts, " "); got != c.want {
			t.Errorf("%s in %q stops %q, want %q", c.line, c.dir, got, c.want)
		}
	}
}

func TestStopOfAContainerThatHasEnded(t *testing.T) {
	const started, day = time.Hour, 24 * time.Hour
	for what, c := range map[string]struct {
		settings     string
		ended, typed time.Duration
		want         service.Phase
	}{
		"after its crash":             {`"restart":"always"`, 2 * started, day, service.Suspended},
		"just before its crash":       {`"restart":"always"`, day + time.Second, day, service.Suspended},
		"interrupted, long before it": {`"restart":"always"`, day, 2 * started, service.Ended},
		"before its start":            {`"restart":"always"`, started + time.Second, started - time.Second, service.Ended},
		"a job that is done":          {`"restart":"no"`, 2 * started, day, service.Done},
	} {
		p, web, _ := sightings(t, c.settings, "")
		zero := time.Now()
		web.details.State.Status = "exited"
		web.details.State.StartedAt = zero.Add(started)
		web.details.State.FinishedAt = zero.Add(c.ended)
		web.stopTyped = zero.Add(c.typed)
		if got, _ := p.phase(web); got != c.want {
			t.Errorf("%s: phase %d, want %d", what, got, c.want)
		}
	}
}

func noteStop(t *testing.T, p *Project, part string, ago time.Duration) {
	t.Helper()
	line, _ := parseStopLine(typed("/", "docker compose -p shop stop "+part))
	line.process.Seen = time.Now().Add(-ago)
	if !p.NoteStop(t.Context(), line) {
		t.Fatalf("the stop of %s was not noted", part)
	}
}

func TestTakeStop(t *testing.T) {
	p, _, _ := sightings(t, `"restart":"always"`, `"restart":"unless-stopped"`)
	takes := func(when string, want, lasts bool) {
		t.Helper()
		if stop, found := p.TakeStop(); found != want || (found && stop.Lasts != lasts) {
			t.Errorf("%s: %+v, %v", when, stop, found)
		}
	}
	noteStop(t, p, "web", 0)
	takes("a part that starts at boot", true, false)
	takes("again", false, false)
	noteStop(t, p, "db", 0)
	noteStop(t, p, "web", 0)
	p.events.stops.noteStart(time.Now().Add(-time.Second))
	takes("two commands, and late news of a start", true, true)
	noteStop(t, p, "db", time.Second)
	p.events.stops.noteStart(time.Now())
	takes("after a start", false, false)
	noteStop(t, p, "db", stopTime)
	takes("long after", false, false)
}

func TestStopEndsAStart(t *testing.T) {
	p, _, _ := sightings(t, "", "")
	starting, release := p.events.stops.until(t.Context())
	defer release()
	if starting.Err() != nil {
		t.Fatal("the start has ended by itself")
	}
	noteStop(t, p, "db", 0)
	if cause := context.Cause(starting); !errors.Is(cause, ErrStopped) {
		t.Errorf("during a start: %v", cause)
	}
	if err := p.Start(t.Context()); !errors.Is(err, ErrStopped) {
		t.Errorf("just before a start: %v", err)
	}
}
