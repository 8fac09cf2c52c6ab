package agent_test

import (
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestStateIsReadAfterAStartWithoutALeader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	key, at := agent.NewKey(), addresses(t, 3)
	var configs []agent.Config
	var devices []*device
	for i := range at {
		configs = append(configs, agent.Config{Dir: testenv.ShortDir(t), Key: key, Devices: 3, Peers: at, Settings: map[string]string{"udp.listen": at[i]}})
		devices = append(devices, start(t, configs[i]))
	}
	devices[0].propose(t, "ann", "1")
	if err := devices[0].Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	devices[0].propose(t, "bob", "2")
	for _, d := range devices {
		d.stop()
	}
	door := start(t, configs[0])
	var got []string
	if err := door.ReadStale(t.Context(), func() { got = slices.Clone(door.app.list) }); err != nil || !slices.Equal(got, []string{"ann", "bob"}) {
		t.Fatalf("the state is %q, %v", got, err)
	}
}
