package compose

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// imageStore is an engine that has an answer for each of its paths.
type imageStore map[string]any

func (s imageStore) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, ok := s[strings.TrimSuffix(r.URL.Path, "/json")]
	if !ok {
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
	}
	text, err := json.Marshal(answer)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(text))}, err
}

// blogImage has its version, which is one digit, as its ID.
func blogImage(version string) image {
	return image{
		ID: version, RepoDigests: []string{"mirror/blog@sha256:f", "blog@sha256:" + strings.Repeat(version, 64)},
		Config: runConfig{Labels: map[string]string{"org.opencontainers.image.version": version}},
	}
}

// blog returns a project whose app awaits a job. The arguments are versions, or "" for what is missing.
func blog(t *testing.T, tag, app, job string) (*Project, imageStore) {
	usual := engine.Transport
	t.Cleanup(func() { engine.Transport = usual })
	store := imageStore{"/images/1": blogImage("1"), "/images/2": blogImage("2"), "/images/3": blogImage("3")}
	engine.Transport = store
	if tag != "" {
		store["/images/blog"] = blogImage(tag)
	}
	var all []container
	for part, id := range map[string]string{"app": app, "job": job} {
		if id != "" {
			all = append(all, container{ID: part, ImageID: id, Labels: map[string]string{labelProject: "blog", labelPart: part, labelOneOff: "False", imageLabels + "version": id}})
			store["/containers/"+part] = details{Config: runConfig{Image: "blog", Labels: blogImage(id).Config.Labels}}
		}
	}
	store["/containers"] = all
	store["/events"] = event{}
	p, err := New(service.Spec{}, []byte(`{"name": "blog", "services": {"job": {"image": "blog"},
		"app": {"image": "blog", "depends_on": {"job": {"condition": "service_completed_successfully"}}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	return p, store
}

// The container of the app has version 2.
func TestWhichImagesStart(t *testing.T) {
	for what, c := range map[string]struct {
		occasion       reconcile.Occasion
		tag, job       string
		ranApp, ranJob string
		floor, gone    string
		want           string
	}{
		"a boot after a pull":          {reconcile.Return, "3", "2", "2", "2", "2", "", "2"},
		"a boot after a prune":         {reconcile.Return, "", "", "2", "2", "2", "", "2"},
		"a boot with an older tag":     {reconcile.Return, "1", "2", "2", "2", "2", "", "2"},
		"a build has replaced it":      {reconcile.Return, "3", "2", "2", "2", "2", "2", "2"},
		"a restart after a pull":       {reconcile.Request, "3", "2", "2", "2", "2", "", "3"},
		"a restart with an older tag":  {reconcile.Request, "1", "2", "2", "2", "2", "", "2"},
		"a restart without the image":  {reconcile.Request, "", "2", "2", "2", "2", "2", "2"},
		"a failover after a pull":      {reconcile.Arrival, "3", "2", "2", "2", "2", "", "3"},
		"a failover after a prune":     {reconcile.Arrival, "", "2", "2", "2", "2", "", "2"},
		"compose run has migrated":     {reconcile.Return, "4", "2", "3", "3", "", "", "4"},
		"the job has migrated":         {reconcile.Return, "3", "3", "3", "3", "", "", "3"},
		"a prune has taken the job":    {reconcile.Return, "3", "", "2", "2", "", "", "2"},
		"and also its image":           {reconcile.Return, "3", "", "2", "2", "", "2", "2"},
		"and also its tag":             {reconcile.Return, "", "", "2", "2", "", "2", "2"},
		"another device ran a new one": {reconcile.Return, "3", "2", "2", "2", "3", "", "3"},
	} {
		p, store := blog(t, c.tag, "2", c.job)
		delete(store, "/images/"+c.gone)
		m := reconcile.Memory{HolderToken: 1, Occasion: c.occasion, Notes: map[string]reconcile.Note{
			"app": {Container: "app", Image: reconcile.Image{ID: c.ranApp, Reference: "blog"}},
			"job": {Container: "job", Image: reconcile.Image{ID: c.ranJob, Reference: "blog"}, Done: true},
		}}
		m.Floors = []api.UsedImage{{Part: "app", Name: "blog", Version: c.floor}}
		parts, _ := p.Look(t.Context(), m.Notes)
		for i := range parts {
			parts[i].State = reconcile.Ended
		}
		plan := reconcile.Decide(reconcile.Facts{Parts: parts, HasData: true}, m)
		ids := map[string]string{}
		for _, part := range p.Parts() {
			next, err := p.nextImage(t.Context(), part, plan.KeptImages[part])
			if err != nil {
				t.Errorf("%s: %v", what, err)
			}
			ids[part] = next.ID
		}
		if ids["app"] != c.want || ids["job"] != c.want {
			t.Errorf("%s: %v", what, ids)
		}
	}
}

func TestWhichImagesArePulled(t *testing.T) {
	holder := blogImage("2").program("blog")
	for what, c := range map[string]struct {
		own    string
		holder profile.Program
		meant  []string
		want   int
	}{
		"a missing one":      {"", holder, nil, 1},
		"an older one":       {"1", holder, nil, 1},
		"the same":           {"2", holder, nil, 0},
		"a newer one":        {"3", holder, nil, 0},
		"an accepted one":    {"1", holder, []string{"blog"}, 0},
		"another tag":        {"", blogImage("2").program("blog:2"), nil, 0},
		"another repository": {"", profile.Program{Name: "other", Digest: holder.Digest}, nil, 0},
		"a local build":      {"", profile.Program{Name: "blog"}, nil, 0},
	} {
		p, _ := blog(t, c.own, "", "")
		runs := profile.Profile{Parts: []profile.Part{{Name: "app", Program: c.holder}, {Name: "job", Program: c.holder}}}
		wanted, err := p.Wanted(t.Context(), runs, service.Spec{Meant: c.meant})
		if err != nil || len(wanted) != c.want {
			t.Errorf("%s: %v, %v", what, wanted, err)
		}
	}
}

func TestLabelOfUbuntuIsNotTheMakers(t *testing.T) {
	for label, want := range map[string]string{"24.04": "", "1.5": "1.5"} {
		i := blogImage(label)
		i.Config.Labels["org.opencontainers.image.ref.name"] = "ubuntu"
		if got := i.version(); got != want {
			t.Errorf("%s gives %q", label, got)
		}
	}
}
