package supervisor

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
)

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
	for _, w := range append(refusedFolders(spec), (&leftData{places: []leftPlace{{Label: "/srv/a"}}}).warnings(spec, nil)...) {
		if !strings.Contains(w.Next, "--on-stop wait") {
			t.Error(w.Next)
		}
	}
}
