package install

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestOnlyNewKeysAreRefused(t *testing.T) {
	const plain, hooked = `{"services":{"app":{}}}`, `{"services":{"app":{"pre_start":[{}]}}}`
	project, err := compose.New(service.Spec{}, []byte(hooked))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		defined, previous string // sums; the files have "now"
		stored, meant     string
		refused           bool
	}{
		"a new service":               {refused: true},
		"with --accept":               {meant: "services.app.pre_start"},
		"a repeated add":              {defined: "now", previous: "now", stored: hooked},
		"another edit":                {defined: "old", previous: "old", stored: hooked},
		"a new standby":               {defined: "now"},
		"--fetch or --follow":         {defined: "now", previous: "old", stored: plain},
		"an edit adds the key":        {defined: "old", previous: "old", stored: plain, refused: true},
		"an included file adds it":    {defined: "now", previous: "now", stored: plain, refused: true},
		"a new standby with its file": {defined: "old", refused: true},
	} {
		d := draft{resolvedBefore: []byte(c.stored)}
		d.Spec = service.Spec{ComposeSum: "now", Meant: []string{c.meant}}
		if c.defined != "" {
			d.defined = &service.Spec{ComposeSum: c.defined}
		}
		if c.previous != "" {
			d.previous = &failover.Accepted{Spec: service.Spec{ComposeSum: c.previous}}
		}
		if err := d.refuseKeys(project); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
