package failover

import (
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestOlderImageNeedsAPerson(t *testing.T) {
	type image = api.UsedImage
	for what, c := range map[string]struct {
		have, used image
		older      bool
	}{
		"an older tag":                   {image{Tag: "1"}, image{Tag: "2"}, true},
		"a newer tag":                    {image{Tag: "v1.10.0"}, image{Tag: "v1.9.3"}, false},
		"a backport that is built later": {image{Tag: "16.9-alpine", Built: 9}, image{Tag: "17.2", Built: 5}, true},
		"the label of a base image":      {image{Tag: "2", Version: "22.04"}, image{Tag: "1", Version: "24.04"}, false},
		"only built earlier":             {image{Tag: "latest", Digest: "a", Built: 5}, image{Tag: "latest", Digest: "b", Built: 9}, false},
		"a beta":                         {image{Version: "2026.1.0b3"}, image{Version: "2026.1.0"}, true},
		"the release of a beta":          {image{Version: "2026.1.0"}, image{Version: "2026.1.0b3"}, false},
		"latest, by its label":           {image{Tag: "latest", Version: "1.2"}, image{Tag: "latest", Version: "1.3"}, true},
		"a floating tag that is newer":   {image{Tag: "17", Digest: "a", Built: 9}, image{Tag: "17.2", Digest: "b", Built: 5}, false},
		"another variant":                {image{Tag: "17.2-alpine"}, image{Tag: "17.2-bookworm"}, false},
		"another processor":              {image{Digest: "a", Built: 5}, image{Digest: "a", Built: 9}, false},
		"hashes of commits":              {image{Tag: "1234567"}, image{Tag: "7654321"}, false},
		"dates":                          {image{Tag: "20260101"}, image{Tag: "20261231"}, true},
		"another program":                {image{Name: "mariadb", Tag: "5"}, image{Name: "mysql", Tag: "8"}, false},
		"a new part":                     {image{Part: "cache", Tag: "1"}, image{Tag: "2"}, false},
		"an accepted image":              {image{Name: "nginx", Tag: "1"}, image{Name: "nginx", Tag: "2"}, false},
	} {
		spec := service.Spec{Images: []image{c.used}, Meant: []string{"nginx"}}
		if err := CheckImages(spec, []image{c.have}); (err != nil) != c.older {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestImagesThatAreKept(t *testing.T) {
	app := api.UsedImage{Part: "app", Digest: "a", Built: 5}
	db := api.UsedImage{Part: "db", Tag: "17"}
	used := []api.UsedImage{app, db}
	parts := []string{"app", "db"}
	onOtherProcessor := app
	onOtherProcessor.Built++
	for _, running := range [][]api.UsedImage{nil, {db}, {onOtherProcessor, db}} {
		if next, changed := WithImages(used, running, parts); changed {
			t.Errorf("%v changes them to %v", running, next)
		}
	}
	older := api.UsedImage{Part: "db", Tag: "16"}
	if next, changed := WithImages(used, []api.UsedImage{older}, []string{"db"}); !changed || !slices.Equal(next, []api.UsedImage{older}) {
		t.Errorf("after a person has gone back, and removed a part: %v", next)
	}
}

func TestRecordWithoutVersionsAdmitsOlderImages(t *testing.T) {
	used := []api.UsedImage{{Part: "app", Name: "wiki", Tag: "4", Version: "4.0", Digest: "b", Built: 2}}
	older := []api.UsedImage{{Part: "app", Name: "wiki", Tag: "3", Version: "3.0", Digest: "a", Built: 1}}
	record := WithoutVersions(used)
	if err := CheckImages(service.Spec{Images: record}, older); err != nil || len(record) != len(used) {
		t.Errorf("%v with %v", err, record)
	}
}
