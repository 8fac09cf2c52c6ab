package vip

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/ifaddr"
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
		if ifaddr.IsVirtual(netip.MustParseAddr(ip)) == own {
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
		if err := mustFind(t, text, want).Hold(ifaddr.MaxLifetime); err != nil {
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

// A router restarts, and DHCP answers only after the virtual IP is back.
func TestDeviceKeepsWhatItOwns(t *testing.T) {
	for _, c := range []struct{ virtual, own, neighbour, show string }{
		{"10.9.0.5/24", "10.9.0.1/24", "10.9.0.2", "-4"},
		{"10.9.0.5/24%eth0", "10.9.0.1/24", "10.9.0.2", "-4"},
		{"fd09::5/64", "fd09::1/64 nodad", "fd09::2", "-6"},
		{"fd09::5/64%eth0", "fd09::1/64 nodad", "fd09::2", "-6"},
	} {
		t.Run(c.virtual, func(t *testing.T) {
			network(t)
			run(t, "sysctl net.ipv4.conf.all.promote_secondaries=0 net.ipv4.conf.eth0.promote_secondaries=0")
			a, err := Find(c.virtual)
			if err != nil {
				t.Fatal(err)
			}
			renew := func() {
				t.Helper()
				changed, err := a.Follow()
				if changed {
					err = a.Drop()
				}
				if err := errors.Join(err, a.Hold(time.Minute)); err != nil {
					t.Fatal(err)
				}
			}
			own, _, _ := strings.Cut(c.own, "/")
			expectOwn := func(when string) {
				t.Helper()
				if route := run(t, "ip route get "+c.neighbour); !has(t, own) || !strings.Contains(route, "src "+own+" ") {
					t.Errorf("%s, %s is not the source: %s", when, own, route)
				}
				if route := run(t, "ip "+c.show+" route show proto kernel match "+c.neighbour); route == "" || strings.Contains(route, "expires") {
					t.Errorf("%s, the device has lost its route: %q", when, route)
				}
				if route := run(t, "ip route get 224.0.0.251 oif eth0"); !strings.Contains(route, "src 10.9.0.1 ") {
					t.Errorf("%s, the virtual IP is the source of mDNS: %s", when, route)
				}
			}
			run(t, "ip "+c.show+" addr flush dev eth0 scope global")
			renew()
			if here := run(t, "ip addr show eth0"); strings.Contains(here, a.IP().String()+"/") || !has(t, a.IP().String()) {
				t.Errorf("the virtual IP does not wait on the loopback interface:\n%s", here)
			}
			run(t, "ip addr add "+c.own+" dev eth0")
			renew()
			expectOwn("after a long outage")
			run(t, "ip addr del "+strings.Fields(c.own)[0]+" dev eth0")
			if err := a.Hold(time.Minute); err != nil { // a renewal that has looked just before
				t.Fatal(err)
			}
			run(t, "ip addr add "+c.own+" dev eth0")
			renew()
			expectOwn("after an outage between two renewals")
			if err := a.Drop(); err != nil {
				t.Fatal(err)
			}
			expectOwn("after its end")
		})
	}
}

func TestNamedInterfaceReachesANetworkOfItsOwn(t *testing.T) {
	network(t)
	addLink(t, "eth1", "10.8.0.1/24")
	for text, neighbour := range map[string]string{"192.168.7.5/24%eth1": "192.168.7.9", "fd07::5/64%eth1": "fd07::9"} {
		a := mustFind(t, text, text)
		if err := errors.Join(a.Hold(time.Minute), a.Hold(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if route := run(t, "ip route get "+neighbour); !strings.Contains(route, "dev eth1") {
			t.Errorf("%s has no route: %s", text, route)
		}
		if err := a.Drop(); err != nil {
			t.Fatal(err)
		}
	}
	if routes := run(t, "ip -4 route"); strings.Contains(routes, "192.168.7") {
		t.Errorf("the route outlives the address: %s", routes)
	}
	if routes := run(t, "ip -6 route show fd07::/64"); !strings.Contains(routes, "expires") {
		t.Errorf("the route does not expire: %s", routes)
	}
}
