package vip

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func mustFind(t *testing.T, text, want string) *Address {
	t.Helper()
	a, err := Find(text)
	if err != nil || a.String() != want {
		t.Fatalf("Find(%q) = %v, %v; want %s", text, a, err, want)
	}
	return a
}

// addLink adds an interface, and waits for its carrier.
func addLink(t *testing.T, name, address string) {
	t.Helper()
	run(t, "ip link add "+name+" up type veth peer name "+name+"-peer")
	run(t, "ip link set "+name+"-peer up")
	run(t, "ip addr add "+address+" dev "+name)
	for end := time.Now().Add(time.Minute); !strings.Contains(run(t, "ip link show "+name), "state UP"); {
		if time.Now().After(end) {
			t.Fatalf("%s has no carrier", name)
		}
	}
}

func TestOwnAddressesAndLeftovers(t *testing.T) {
	network(t)
	for form, own := range map[string]bool{
		"10.9.0.10/24 brd + valid_lft 60 preferred_lft 60":         true, // a lease near its end
		"10.9.0.11/24 noprefixroute valid_lft 60 preferred_lft 60": true,
		"10.9.0.12/24 valid_lft 86400 preferred_lft 86400":         true,
		"fd09::10/64 valid_lft 60 preferred_lft 60":                true,
		"10.9.0.13/24 valid_lft 60 preferred_lft 60":               false, // of an earlier release
		"fd09::11/64 nodad valid_lft 60 preferred_lft 60":          false,
	} {
		run(t, "ip addr add "+form+" dev eth0")
		ip, _, _ := strings.Cut(form, "/")
		if IsVirtual(netip.MustParseAddr(ip)) == own {
			t.Errorf("%s is virtual: %t", form, own)
		}
		if _, err := Find(ip); errors.Is(err, ErrInvalid) != own {
			t.Errorf("%s: Find: %v", form, err)
		}
		if err := Remove(ip); err != nil || has(t, ip) != own {
			t.Errorf("%s: present after Remove: %v, %v", form, has(t, ip), err)
		}
	}
}

func TestHeldAddressIsFoundAndIsNoSource(t *testing.T) {
	network(t)
	for text, want := range map[string]string{"10.9.0.5": "10.9.0.5/24%eth0", " fd09::5%eth0\r": "fd09::5/64%eth0"} {
		if err := mustFind(t, text, want).Hold(MaxLifetime); err != nil {
			t.Fatal(err)
		}
		mustFind(t, text, want)
	}
	if route := run(t, "ip route get fd09::4"); !strings.Contains(route, "src fd09::1 ") {
		t.Errorf("the virtual IP is a source: %s", route)
	}
}

func TestAddressFollowsTheNetwork(t *testing.T) {
	network(t)
	a := mustFind(t, "10.9.0.5", "10.9.0.5/24%eth0")
	expect := func(when, link string, changes bool) {
		t.Helper()
		changed, err := a.Locate()
		if err := errors.Join(err, a.Drop(), a.Hold(time.Minute)); err != nil || changed != changes || a.link.Name != link {
			t.Fatalf("%s: %s, changed: %v, %v", when, a, changed, err)
		}
	}
	run(t, "ip link del eth0")
	addLink(t, "eth0", "10.9.0.1/24")
	expect("with a new adapter", "eth0", true)
	run(t, "ip link set eth0 down")
	expect("with the only link down", "eth0", false)
	addLink(t, "wlan0", "10.9.0.3/24")
	expect("with Wi-Fi", "wlan0", true)
	run(t, "ip link set eth0 up")
	expect("with both", "wlan0", false)
}
