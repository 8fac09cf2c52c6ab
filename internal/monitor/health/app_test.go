package health

import "github.com/edgeraft/edgeraft/app/api"

func apps(of ...*App) *Facts {
	return facts(func(f *Facts) {
		f.Traits = f.Traits[:len(of)]
		for i, app := range of {
			f.Traits[i].App = app
		}
	})
}

func init() {
	summed := func(s StateSum, stable bool) *App { return &App{Version: 1, Sums: [2]StateSum{1: s}, Stable: stable} }
	one := summed(StateSum{5, 9, 1}, true)
	cases = append(cases, []struct {
		code  string
		facts *Facts
		says  string
	}{
		{"states_differ", apps(one, summed(StateSum{9, 9, 2}, true)), "attic from cellar"},
		{"fine", apps(one, summed(StateSum{10, 10, 2}, true)), "fine"},
		{"fine", apps(one, summed(StateSum{9, 9, 2}, false)), "fine"},
		{"programs_differ", apps(one, one, nil), "but not on shed"},
		{"snapshot_refused", facts(device(func(d *Device) { d.SnapshotRefused = true })), "cannot catch up"},
		{"state_unstorable", facts(device(func(d *Device) { d.Unstorable = "state.Next is part of a cycle" })), "cannot store its state"},
		{"backup_limit", facts(status(func(s *api.Status) { s.State.App = &api.AppState{Bytes: 25 << 20} })), "25 MiB of 32 MiB"},
		{"program_stopped", down(Offline{Stopped: "the App panicked at index 7"}), "index 7"},
	}...)
}
