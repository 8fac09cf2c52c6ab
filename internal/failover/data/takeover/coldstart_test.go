package takeover

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestColdStart(t *testing.T) {
	set := api.DataSet{ID: "x", Device: "a", Current: []string{"a", "b", "c"}}
	standby := map[string]Peer{"b": {Copy: copyAt(5, 4)}}
	for name, c := range map[string]struct {
		start  ColdStart
		peers  map[string]Peer
		silent api.Member
		// want names the devices for which the takeover waits.
		want string
	}{
		"only standbys are back":       {peers: standby, want: "c"},
		"alone":                        {want: "b c"},
		"the time is over":             {start: ColdStart{Age: BootPatience}},
		"this device knows the holder": {start: ColdStart{KnowsHolder: true}},
		"a peer knows the holder":      {peers: map[string]Peer{"b": {KnowsHolder: true}}},
		"drained":                      {peers: standby, silent: api.Member{Drained: true}},
		"failed since the start":       {peers: standby, silent: api.Member{LastContactMS: new(int64(5000))}},
		"has sent its first packet":    {peers: standby, silent: api.Member{LastContactMS: new(int64(10))}, want: "c"},
		"its wrapper has ended":        {peers: standby, silent: api.Member{LastContactMS: new(int64(10)), State: api.MemberAlive}},
	} {
		c.silent.ID = "c"
		c.silent.Name = "c"
		c.start.Members = []api.Member{{ID: "a", Name: "a", Self: true}, c.silent, {ID: "b", Name: "b"}, {ID: "voter", Name: "voter"}}
		absent, _ := errors.AsType[Absence](c.start.Check(set, c.peers))
		if got := strings.Join(absent, " "); got != c.want {
			t.Errorf("%s: it waits for %q, want %q", name, got, c.want)
		}
	}
}
