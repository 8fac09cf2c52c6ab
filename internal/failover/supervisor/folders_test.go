package supervisor

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestWarningOfLostData(t *testing.T) {
	lost := []places.Decision{
		{Verdict: places.Take, Place: places.Place{Path: "/srv/a", Content: places.Content{Newest: "/srv/a/db"}}},
		{Verdict: places.Strands, Why: "its volume has no name", Place: places.Place{Target: "/app/db", Content: places.Content{Newest: "/d/volumes/3f/_data/x"}}},
	}
	for meant, want := range map[string]string{
		"/srv/ab":        "--data /srv/a   or, if that is meant: --accept /srv/a",
		"/srv":           "its volume has no name sudo edgeraft service add hub --accept /app/db",
		"/srv/a/db /app": "[]",
	} {
		if got := fmt.Sprint(lostData(service.Spec{Name: "hub", Meant: strings.Fields(meant)}, lost)); !strings.Contains(got, want) {
			t.Errorf("with --accept %s: %s", meant, got)
		}
	}
}

func TestWarningOfRefusedFolders(t *testing.T) {
	for want, spec := range map[string]service.Spec{
		"belongs to Docker":   {Data: []string{"/srv/a", "/var/lib/docker/volumes"}},
		"--data= --data auto": {Data: []string{"/var/log"}},
		"[]":                  {Data: []string{"/var/log", "/var/lib/docker/volumes/a/_data"}, Meant: []string{"/var/log"}},
	} {
		if got := fmt.Sprint(refusedFolders(spec)); !strings.Contains(got, want) {
			t.Errorf("%v: %s", spec.Data, got)
		}
	}
}

func TestWarningOfMisreadFolders(t *testing.T) {
	top := t.TempDir()
	if err := os.Mkdir(top+"/scans$", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		data []string
		want int
	}{
		{[]string{top + "/scans$$"}, 1},
		{[]string{top + "/scans$$", top + "/scans$"}, 0},
		{[]string{top + "/scans$"}, 0},
		{[]string{top + "/other$$"}, 0},
	} {
		if got := misreadFolders(service.Spec{Compose: "/srv/compose.yaml", Data: c.data}); len(got) != c.want {
			t.Errorf("%v: %v", c.data, got)
		}
	}
}

func TestAdviceForTheDataOfAUnitWaitsAfterAStop(t *testing.T) {
	spec := service.Spec{Name: "wiki", Units: []string{"wiki.service"}, Data: []string{"/var/log"}}
	for _, w := range append(refusedFolders(spec), lostData(spec, make([]places.Decision, 1))...) {
		if !strings.Contains(w.Next, "--on-stop wait") {
			t.Error(w.Next)
		}
	}
}
