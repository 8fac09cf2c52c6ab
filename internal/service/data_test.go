package service

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestStandbyNeedsCurrentData(t *testing.T) {
	following := api.DataProgress{State: api.DataFollowing, BehindMS: 1000}
	for _, c := range []struct {
		current  bool
		own      *api.DataReport
		progress api.DataProgress
		reason   string
	}{
		{true, &api.DataReport{}, following, ""},
		{true, nil, following, "it was started without --data"},
		{true, &api.DataReport{NotReady: "damaged"}, following, "damaged"},
		{false, &api.DataReport{}, following, "its copy of the data is not current"},
		{false, &api.DataReport{}, api.DataProgress{State: api.DataFirstCopy, Percent: 43, LeftMS: 240_000}, "first copy, 43 %, 4 min left"},
	} {
		device := func(id string, current bool, report api.ProgramReport) Device {
			return Device{ID: id, Name: id, Alive: true, Told: true, Current: map[string]bool{"ha": current}, Reports: map[string]api.ProgramReport{"ha": report}}
		}
		seen := &api.DataReport{Standbys: map[string]api.DataProgress{"b": c.progress}}
		all := new(Assessor).Assess(time.Now(), nil, []api.Lock{{Name: "ha", Owner: "a", Token: 5, State: api.LockHeld}}, []Device{
			device("a", true, api.ProgramReport{State: api.ServiceRunning, Token: 5, Data: seen}),
			device("b", c.current, api.ProgramReport{State: api.ProgramStandby, Data: c.own}),
		})
		if b := all[0].Standbys[0]; b.Reason != c.reason || b.Ready != (c.reason == "") {
			t.Errorf("%+v, want the reason %q", b, c.reason)
		}
	}
}

func TestDrainedCopyGoesBeforeAnOlderOne(t *testing.T) {
	device := func(id string, drained bool, own api.DataReport) Device {
		report := api.ProgramReport{State: api.ProgramStandby, Restart: true, Data: &own}
		return Device{ID: id, Name: id, Alive: true, Told: true, Drained: drained, Current: map[string]bool{"ha": drained}, Reports: map[string]api.ProgramReport{"ha": report}}
	}
	all := new(Assessor).Assess(time.Now(), nil, nil, []Device{device("a", true, api.DataReport{}), device("b", false, api.DataReport{NotReady: "not current"})})
	if want := "no device is ready; a drained device has the current data, so type: sudo edgeraft undrain a"; all[0].Detail != want {
		t.Error(all[0].Detail)
	}
}

func TestCurrentCopyAtHandGoesBeforeAnEmptiedOne(t *testing.T) {
	device := func(id, state string, own api.DataReport) Device {
		report := api.ProgramReport{State: state, Restart: true, Data: &own}
		return Device{ID: id, Name: id, Alive: true, Told: true, Current: map[string]bool{"ha": true}, Reports: map[string]api.ProgramReport{"ha": report}}
	}
	all := new(Assessor).Assess(time.Now(), nil, nil, []Device{
		device("a", api.ProgramStandby, api.DataReport{NotReady: "no whole copy"}), device("b", api.ProgramNotReady, api.DataReport{}),
	})
	if want := "no device is ready; make b ready, which has the current data"; all[0].Detail != want {
		t.Error(all[0].Detail)
	}
}

func TestADeviceThatHasLostItsCopyIsNotTheOneToStart(t *testing.T) {
	report := api.ProgramReport{State: api.ProgramStandby, Restart: true, Data: &api.DataReport{NotReady: "no whole copy"}}
	current := map[string]bool{"ha": true}
	all := new(Assessor).Assess(time.Now(), nil, nil, []Device{
		{ID: "a", Name: "a", Alive: true, Told: true, Current: current, Reports: map[string]api.ProgramReport{"ha": report}},
		{ID: "b", Name: "b", Current: current},
	})
	if !strings.Contains(all[0].Detail, "start b, which has the current data") {
		t.Error(all[0].Detail)
	}
}

func TestInvalidData(t *testing.T) {
	for _, s := range []Spec{
		{Data: []string{"relative"}},
		{Data: []string{"/a", "/a/b"}},
		{Data: []string{"/a"}, Exclude: []string{"["}},
		{Data: []string{"/a"}, MaxLossMS: -1},
		{Exclude: []string{"*.log"}},
	} {
		s.Name = "ha"
		s.Units = []string{"ha.service"}
		if Validate(s) == nil {
			t.Errorf("%+v is accepted", s)
		}
	}
}

func TestDefinitionWithFilesIsRefusedWithItsCure(t *testing.T) {
	err := RefuseFiles(Spec{Name: "wiki", Files: []string{"/srv/a", "/srv/my files"}})
	if want := "sudo edgeraft service add wiki --data /srv/a --data '/srv/my files' --on-stop wait"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
	if err := RefuseFiles(Spec{Name: "wiki", Data: []string{"/srv/a"}}); err != nil {
		t.Error(err)
	}
}
