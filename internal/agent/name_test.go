package agent

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/raft"
)

func TestCheckRename(t *testing.T) {
	const id = "aaaaaaaaaaaaaaaa"
	for _, c := range []struct {
		name, prefer string
		allowed      bool
	}{
		{"shed", "", true}, {"shed", id, true}, {"shed", "cellar", true}, {"shed", "shed", true},
		{"shed", "attic", false}, {"cellar", "", false}, {"bbbbbbbb", "", false},
	} {
		s := api.Status{
			Members:  []api.Member{{ID: id, Name: "attic"}, {ID: "bbbbbbbbbbbbbbbb", Name: "cellar"}},
			Services: []api.Service{{Name: "web", Spec: &api.ServiceSpec{Prefer: c.prefer}}},
		}
		if err := checkRename(s, id, c.name); (err == nil) != c.allowed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestANewNameOutlastsTheDatabase(t *testing.T) {
	d := &device{cfg: config.Config{Name: "raspberrypi", DataDir: t.TempDir()}, self: "aaaaaaaaaaaaaaaa"}
	named := func(name string) *raft.Configuration {
		return &raft.Configuration{Members: []raft.Member{{ID: d.self, Name: name}}}
	}
	d.noteRename(named("raspberrypi"), named("attic"))
	if got := nameAsNewMember(d.cfg); got != "attic" {
		t.Errorf("it joins as %q", got)
	}
	d.cfg.NameIsSet = true
	if got := nameAsNewMember(d.cfg); got != "raspberrypi" {
		t.Errorf("despite the setting, it joins as %q", got)
	}
}
