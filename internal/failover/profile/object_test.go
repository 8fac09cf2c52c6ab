package profile

import (
	"fmt"
	"testing"
)

func TestNetworksAreCompared(t *testing.T) {
	with := func(driver, parent string, subnets ...string) Profile {
		return Profile{Parts: []Part{{Objects: []Object{{Kind: Network, Key: "lan", External: true, Driver: driver, Backing: parent, Subnets: subnets}}}}}
	}
	lan := with("macvlan", "eth0", "10.1.0.0/24", "fd00::/64")
	earlier := Profile{Parts: []Part{{}}}
	for _, c := range []struct {
		holder, standby Profile
		want            string
	}{
		{lan, with("macvlan", "eth0", "fd00::/64", "10.1.0.0/24"), ""},
		{lan, with("bridge", ""), fmt.Sprint("network:lan/driver", CannotStart)},
		{lan, with("macvlan", "eth0", "10.2.0.0/24"), fmt.Sprint("network:lan/subnet", CannotStart)},
		{with("ipvlan", "eth0"), with("ipvlan", "end0"), fmt.Sprint("network:lan/parent", Unequal)},
		{with("ipvlan", "eth0"), with("ipvlan", ""), fmt.Sprint("network:lan/parent", CannotStart)},
		{lan, earlier, ""},
		{earlier, lan, ""},
	} {
		found := Holder{Profile: c.holder}.Compare(c.standby, nil)
		var got string
		for _, d := range found {
			got += fmt.Sprint(d.Subject, d.Weight)
		}
		if got != c.want || len(found.Without([]string{"network:lan"})) > 0 {
			t.Errorf("got %v, want %s", found, c.want)
		}
	}
}
