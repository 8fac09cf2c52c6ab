package install

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/compat/wording"
)

func TestLeftoversAreToldByTheirCause(t *testing.T) {
	const released = "the cluster has no such service; if its failover was ended, type ..."
	for b, refused := range map[api.Standby]bool{
		{Cause: api.CauseUndefined, Reason: "gibberish"}: true,
		{Cause: api.CauseOther, Reason: released}:        false,
		{Reason: released}:                               true,
	} {
		services := []api.Service{{Standbys: []api.Standby{b}}}
		wording.CompleteServices(services)
		if err := refuseLeftovers("wiki", services[0].Standbys); (err != nil) != refused {
			t.Errorf("%+v: %v", b, err)
		}
	}
}
