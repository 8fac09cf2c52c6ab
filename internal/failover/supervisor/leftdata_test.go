package supervisor

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/service"
)

var lostPlaces = []places.Decision{
	{Verdict: places.Take, Place: places.Place{Path: "/srv/a", Content: places.Content{Newest: "/srv/a/db"}}},
	{Verdict: places.Strands, Why: "its volume has no name", Place: places.Place{Target: "/app/db", Content: places.Content{Newest: "/d/volumes/3f/_data/x"}}},
}

func TestWarningOfLeftData(t *testing.T) {
	for meant, want := range map[string]string{
		"/srv/ab":        "data in /srv/a, /app/db stays behind",
		"/app":           "--data /srv/a   or, if that is meant: --accept /srv/a",
		"/srv":           "its volume has no name sudo edgeraft service add hub --accept /app/db",
		"/srv/a/db /app": "[]",
	} {
		spec := service.Spec{Name: "hub", Meant: strings.Fields(meant)}
		left := loadLeftData(t.TempDir() + "/left.json")
		left.update(spec, lostPlaces)
		if got := fmt.Sprint(left.warnings(spec, nil)); !strings.Contains(got, want) {
			t.Errorf("with --accept %s: %s", meant, got)
		}
	}
}

func TestWarningOfLeftDataOutlastsAFailover(t *testing.T) {
	path := t.TempDir() + "/left.json"
	spec := service.Spec{Name: "hub"}
	holder := loadLeftData(path)
	holder.update(spec, lostPlaces)

	rebooted := loadLeftData(path)
	name := func() string { return "attic" }
	if got := fmt.Sprint(rebooted.warnings(spec, name)); !strings.Contains(got, "/srv/a, /app/db has stayed") || !strings.Contains(got, "service move hub attic") {
		t.Errorf("after the failover: %s", got)
	}
	spec.Data = []string{"/srv/a"}
	spec.Meant = []string{"/app/db"}
	if got := rebooted.warnings(spec, name); got != nil {
		t.Errorf("after --data and --accept: %v", got)
	}
}

func TestPlaceOfAUnitIsReportedWhileItExists(t *testing.T) {
	spec := service.Spec{Name: "hub"}
	folder := t.TempDir()
	left := loadLeftData(t.TempDir() + "/left.json")
	left.update(spec, []places.Decision{{Verdict: places.Take, Place: places.Place{Path: folder}}})
	if left.update(spec, nil); left.warnings(spec, nil) == nil {
		t.Error("the warning ends when the program closes its file")
	}
	if err := os.Remove(folder); err != nil {
		t.Fatal(err)
	}
	if left.update(spec, nil); left.warnings(spec, nil) != nil {
		t.Error("the warning outlasts the folder")
	}
}
