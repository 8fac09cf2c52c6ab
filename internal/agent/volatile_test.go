package agent

import (
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/config"
)

func TestVolatileStorageCoversDataFolders(t *testing.T) {
	for setting, want := range map[string][]string{
		"demote": {api.WarningDataVolatile, api.WarningDataWear},
		"allow":  {api.WarningDataWear},
	} {
		t.Run(setting, func(t *testing.T) {
			s := newServices(&agent{cfg: config.Config{VolatileStorage: setting}})
			s.programs.Changed = func() {}
			warnings := []api.ServiceWarning{{Code: api.WarningDataVolatile, Text: "in memory"}, {Code: api.WarningDataWear, Text: "worn"}}
			_, err := s.programs.Report("x", 1, 1, api.ProgramReport{State: api.ProgramStandby, Data: &api.DataReport{Warnings: warnings}})
			must(t, err)
			var got []string
			for _, w := range s.programReports()["x"].Data.Warnings {
				got = append(got, w.Code)
			}
			if !slices.Equal(got, want) {
				t.Errorf("the warnings are %q, want %q", got, want)
			}
			if stored := s.programs.Reports()["x"].Data.Warnings; len(stored) != 2 || stored[0].Code != api.WarningDataVolatile {
				t.Errorf("the stored warnings have changed to %+v", stored)
			}
		})
	}
}
