package agent

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/discovery"
	"github.com/edgeraft/edgeraft/internal/sys/ifaddr"
)

// ownIPFor is how long the result of a look at the interfaces is used, because an idle agent collects its status all the time.
const ownIPFor = 30 * time.Second

// ownIP is the address under which people find this device. A peer often sees another one, such as its IPv6 address.
type ownIP struct {
	mu     sync.Mutex
	text   string
	readAt time.Time
}

// forget makes the next get look again.
func (o *ownIP) forget() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.readAt = time.Time{}
}

func (o *ownIP) get(read func() []netip.Addr) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.readAt) < ownIPFor {
		return o.text
	}
	o.readAt = time.Now()
	o.text = ""
	if all := read(); len(all) > 0 {
		o.text = all[0].String()
	}
	return o.text
}

// listensAt returns the address of udp.listen, or all of this device if that names none. IPv4 comes first.
func (a *agent) listensAt() []netip.Addr {
	listen, err := netip.ParseAddrPort(a.cfg.UDP.Listen)
	if err != nil || listen.Addr().IsUnspecified() {
		return a.platform.Addresses(a.cfg.UDP.Interfaces)
	}
	return []netip.Addr{listen.Addr()}
}

// ownAddresses leaves out virtual IPs, which lead to another device after a failover, or nowhere.
func ownAddresses(interfaces []string) []netip.Addr {
	return slices.DeleteFunc(discovery.Addresses(interfaces), ifaddr.IsVirtual)
}
