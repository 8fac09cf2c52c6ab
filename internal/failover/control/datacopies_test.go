package control

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestStranded(t *testing.T) {
	// Each letter is a device, and a leaves.
	for _, c := range []struct {
		name                           string
		current, holder, standbys, off string
		recovered, want                bool
	}{
		{name: "a current standby remains", current: "ab", holder: "a", standbys: "b"},
		{name: "the standby is outdated", current: "a", holder: "a", standbys: "b", want: true},
		{name: "the last device", current: "a", holder: "a"},
		{name: "a device that is off may have the service", current: "a", holder: "a", off: "c", want: true},
		{name: "a current device that is off", current: "ac", holder: "a", standbys: "b", off: "c"},
		{name: "the other current device has left the service", current: "ab", standbys: "ac", want: true},
		{name: "the other current device is no member", current: "az", standbys: "ab", want: true},
		{name: "a standby leaves", current: "ab", holder: "b", standbys: "ac"},
		{name: "an outdated device leaves", current: "b", standbys: "ac"},
		{name: "no data", holder: "a", standbys: "b"},
		{name: "after recover", current: "a", standbys: "ab", recovered: true},
	} {
		var s api.Service
		var members []api.Member
		for _, id := range []string{"a", "b", "c"} {
			m := api.Member{ID: id, Name: id}
			if !strings.Contains(c.off, id) {
				m.State = api.MemberAlive
			}
			members = append(members, m)
			if strings.Contains(c.standbys, id) {
				s.Standbys = append(s.Standbys, api.Standby{Device: id})
			}
		}
		set := api.DataSet{Current: strings.Split(c.current, ""), Holder: c.holder, Recovered: c.recovered}
		if k := DataCopiesOf(s, set, members, "a"); k.Stranded() != c.want {
			t.Errorf("%s: stranded is %t: %+v", c.name, k.Stranded(), k)
		}
	}
}
