package doctor

import (
	"errors"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestJudgePeer(t *testing.T) {
	door := lookUpPeer(t.Context(), "127.0.0.1:7521")
	probed := func(address string, roundTrip int64) *api.Probes {
		return &api.Probes{Members: []api.Probe{{Address: address, RoundTripUS: roundTrip}}}
	}
	for name, c := range map[string]struct {
		peer   peer
		probes *api.Probes
		want   Level
	}{
		"no address":      {peer{err: errors.New("no such host")}, nil, Warning},
		"no agent":        {door, nil, Note},
		"answers":         {door, probed(door.text, 1), OK},
		"another answers": {door, probed("127.0.0.1:7522", 1), Note},
		"fell silent":     {door, probed(door.text, 0), Warning},
		"never heard":     {door, &api.Probes{}, Warning},
	} {
		if got := judgePeer(c.peer, c.probes); got.Level != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
