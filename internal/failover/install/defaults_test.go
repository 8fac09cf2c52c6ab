package install

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestOnlyANewServiceWaitsByDefault(t *testing.T) {
	t.Parallel()
	stored := &service.Spec{Name: "wiki", Units: []string{"wiki.service"}}
	for name, c := range map[string]struct {
		defined *service.Spec
		given   *string
		want    string
	}{
		"a new service":           {nil, nil, api.OnStopWait},
		"a new service that asks": {nil, new("move"), ""},
		"a stored definition":     {stored, nil, ""},
		"an empty value":          {stored, new(""), api.OnStopWait},
	} {
		w := newWorld(t)
		w.spec = c.defined
		if d, err := w.device.draft(t.Context(), "wiki", Options{OnStop: c.given}); err != nil || d.Spec.OnStop != c.want {
			t.Errorf("%s: %+v, %v", name, d, err)
		}
	}
}

func TestFreezeIsTheDefaultWithoutHardware(t *testing.T) {
	root := failover.Root(t.TempDir())
	freezer := root.Path("/sys/fs/cgroup/system.slice/cgroup.freeze")
	if err := errors.Join(os.MkdirAll(filepath.Dir(freezer), 0o755), os.WriteFile(freezer, nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		change  func(*draft, *failover.Survey)
		root    failover.Root
		freezes bool
		note    string
	}{
		"a new service":       {func(*draft, *failover.Survey) {}, root, true, "--freeze=false"},
		"an old kernel":       {func(*draft, *failover.Survey) {}, root + "/none", false, "Linux 5.2"},
		"no data":             {func(d *draft, _ *failover.Survey) { d.Spec.Data = nil }, root, false, ""},
		"--freeze=false":      {func(d *draft, _ *failover.Survey) { d.namesFreeze = true }, root, false, ""},
		"a stored definition": {func(d *draft, _ *failover.Survey) { d.defined = &d.Spec }, root, false, ""},
		"its first folder":    {func(d *draft, _ *failover.Survey) { d.defined = new(service.Spec) }, root, false, "add: --freeze"},
		"a named stick":       {func(_ *draft, s *failover.Survey) { s.Devices = []string{"/dev/ttyUSB0"} }, root, false, "/dev/ttyUSB0"},
		"an open device":      {func(d *draft, _ *failover.Survey) { d.observed[0].Hardware = []string{"/dev/gpiochip0"} }, root, false, "/dev/gpiochip0"},
		"privileged":          {func(_ *draft, s *failover.Survey) { s.Privileged = true }, root, false, "privileged"},
	} {
		d := new(draft)
		d.Spec.Data = []string{"/srv/data"}
		d.observed = make([]places.Part, 1)
		var survey failover.Survey
		c.change(d, &survey)
		d.chooseFreeze(t.Context(), c.root, []failover.Survey{survey})
		if notes := strings.Join(d.notes, " "); d.Spec.Freeze != c.freezes || !strings.Contains(notes, c.note) || (notes == "") != (c.note == "") {
			t.Errorf("%s: %t, %q", name, d.Spec.Freeze, notes)
		}
	}
}
