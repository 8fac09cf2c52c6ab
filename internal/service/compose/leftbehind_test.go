package compose

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// containerList is an engine with these containers, on which each tag has the image "tagged".
type containerList string

func (l containerList) RoundTrip(r *http.Request) (*http.Response, error) {
	body := string(l)
	if strings.HasPrefix(r.URL.Path, "/images/") {
		body = `{"Id": "tagged"}`
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// listContainers has the engine list a new container of edgeraft for each part, with the image "own".
func listContainers(t *testing.T, parts ...string) {
	usual := engine.Transport
	t.Cleanup(func() { engine.Transport = usual })
	var all []container
	for _, part := range parts {
		all = append(all, container{ID: part, State: "created", ImageID: "own", Labels: map[string]string{labelProject: "shop", labelService: "shop", labelPart: part}})
	}
	text, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	engine.Transport = containerList(text)
}

func TestWhichImagesAreHeld(t *testing.T) {
	listContainers(t, "app", "cache", "db")
	for what, c := range map[string]struct {
		ran    map[string]string
		held   []string
		behind bool // app
	}{
		"only a pull":                   {ran: map[string]string{"app": "own", "migrate": "own"}},
		"an image that has never run":   {ran: map[string]string{"app": "other", "db": "own"}, held: []string{"app"}},
		"a migration with the new one":  {ran: map[string]string{"app": "own", "migrate": "tagged"}, held: []string{"app"}, behind: true},
		"a migration with a second one": {ran: map[string]string{"app": "own", "migrate": "flyway"}},
	} {
		p := layered(t)
		err := p.HoldOtherImages(t.Context(), LastRun{IDs: c.ran})
		if held := p.Stopped().Parts; err != nil || !slices.Equal(held, c.held) {
			t.Errorf("%s: %v, %v", what, held, err)
		}
		for _, phase := range []service.Phase{service.Up, service.Ended, service.Suspended} {
			got, err := p.HoldLeftBehind(t.Context(), service.Condition{Part: "app", Phase: phase}, LastRun{IDs: c.ran})
			if err != nil || (got.Phase == service.Removed) != (c.behind && phase != service.Up) {
				t.Errorf("%s, in phase %d: %+v, %v", what, phase, got, err)
			}
		}
	}
}

func TestTagsTellWhoIsLeftBehind(t *testing.T) {
	listContainers(t, "app")
	for what, c := range map[string]struct {
		accepted, app, job, jobID string // accepted is the job's image in the configuration
		behind                    bool
	}{
		"up -d migrate with a new tag":  {"shop:3", "3", "4", "other", true},
		"up -d --no-deps app":           {"shop:3", "4", "3", "tagged", false},
		"up -d for both":                {"shop:3", "4", "4", "own", false},
		"a job that is meant to differ": {"shop:4", "3", "4", "other", false},
	} {
		p := layered(t)
		for name, reference := range map[string]string{"app": "shop:3", "migrate": c.accepted} {
			part := p.config.Services[name]
			part.Image = reference
			p.config.Services[name] = part
		}
		got, err := p.HoldLeftBehind(t.Context(), service.Condition{Part: "app", Phase: service.Ended}, LastRun{
			Images: []api.UsedImage{{Part: "app", Name: "shop", Tag: c.app}, {Part: "migrate", Name: "shop", Tag: c.job}},
			IDs:    map[string]string{"app": "own", "migrate": c.jobID},
		})
		if err != nil || (got.Phase == service.Removed) != c.behind {
			t.Errorf("%s: %+v, %v", what, got, err)
		}
	}
}

// failingEngine answers the questions under one path with a status, and leaves the others to another engine.
type failingEngine struct {
	http.RoundTripper
	path   string
	status int
}

func (e failingEngine) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasPrefix(r.URL.Path, e.path) {
		return &http.Response{StatusCode: e.status, Body: http.NoBody}, nil
	}
	return e.RoundTripper.RoundTrip(r)
}

func TestNoAnswerLetsNoOldImageStart(t *testing.T) {
	listContainers(t, "app")
	working := engine.Transport
	ran := LastRun{IDs: map[string]string{"app": "own", "migrate": "tagged"}}
	for _, failing := range []failingEngine{
		{working, "/containers/", http.StatusInternalServerError},
		{working, "/images/", http.StatusInternalServerError},
		{working, "/images/", http.StatusNotFound}, // a removed tag is an answer
	} {
		engine.Transport = failing
		refuses := failing.status != http.StatusNotFound
		p := layered(t)
		if err := p.HoldOtherImages(t.Context(), ran); (err != nil) != refuses {
			t.Errorf("a start after %d for %s: %v", failing.status, failing.path, err)
		}
		if _, err := p.HoldLeftBehind(t.Context(), service.Condition{Part: "app", Phase: service.Ended}, ran); (err != nil) != refuses {
			t.Errorf("a restart after %d for %s: %v", failing.status, failing.path, err)
		}
	}
}
