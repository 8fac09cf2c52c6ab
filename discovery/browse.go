package discovery

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/grandcat/zeroconf"
)

// The pause between two questions doubles from firstPause to longestPause (RFC 6762 §5.2).
const (
	firstPause   = 4 * time.Second
	longestPause = time.Minute
)

// browser asks for devices on all links, and repeats the question after growing pauses. The responders
// hear the answers, which are sent by multicast, and the announcements that nobody asked for.
type browser struct {
	context.Context // ends with the browser, also after an error
	end             context.CancelFunc
}

func newBrowser(links []link) (*browser, error) {
	var interfaces []net.Interface
	for _, l := range links {
		interfaces = append(interfaces, l.Interface)
	}
	if err := query(interfaces); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		for pause := firstPause; ; pause = min(2*pause, longestPause) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause - rand.N(pause/4)): // devices that start together drift apart
			}
			if query(interfaces) != nil {
				return // the next browser reports the error
			}
		}
	}()
	return &browser{ctx, cancel}, nil
}

// query sends the question once. It fails if neither IP version works. Each version has its own
// resolver, because a resolver for both leaves its IPv4 socket open on a device without IPv6.
func query(interfaces []net.Interface) error {
	err4 := queryOver(zeroconf.IPv4, interfaces)
	err6 := queryOver(zeroconf.IPv6, interfaces)
	if err4 == nil || err6 == nil {
		return nil
	}
	return errors.Join(err4, err6)
}

// queryOver ends its resolver as soon as the question is sent. A resolver binds the wildcard address, and
// while it exists it takes the unicast queries away from avahi (RFC 6762 §15.1).
func queryOver(version zeroconf.IPType, interfaces []net.Interface) error {
	resolver, err := zeroconf.NewResolver(zeroconf.SelectIfaces(interfaces), zeroconf.SelectIPTraffic(version))
	if err != nil {
		return fmt.Errorf("open a socket for mDNS queries: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	entries := make(chan *zeroconf.ServiceEntry)
	err = resolver.Browse(ctx, serviceLabel+"._udp", domain, entries)
	cancel()
	for range entries { // the resolver ends only after it has delivered each entry
	}
	if err != nil {
		return fmt.Errorf("send an mDNS query: %w", err)
	}
	return nil
}
