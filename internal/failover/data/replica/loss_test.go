package replica

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

func TestChangeByAnUnknownWriterIsNotAdvisedForARestore(t *testing.T) {
	for name, c := range map[string]struct {
		edit string
		swap origin.Swap
	}{
		"a viewer's checkpoint":    {edit: "/srv/ha/main.db"},
		"a stray container":        {edit: "/srv/ha/state.json and other files"},
		"a start without the disk": {swap: origin.Swap{Folder: "/srv/ha"}},
	} {
		v := view{
			notes:  origin.Notes{Tag: new(uint64), Swap: c.swap},
			points: []store.Point{{Summary: packstore.Summary{Number: 7, Kept: true, Reason: packstore.Edited, Edit: c.edit}}},
		}
		got := v.losses("ha", true)
		if len(got) != 1 || !strings.HasPrefix(got[0].Next, "sudo edgeraft data export ha --id ") || !strings.Contains(got[0].Text, "data restore ha --id ") {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
