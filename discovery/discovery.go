package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// pollEvery is the longest time between two reads of the interfaces, in case the kernel does not
	// report a change.
	pollEvery = 10 * time.Second
	// maxHeard limits the announcements that Run stores. If there are more, the list starts again, at
	// most once in floodPause. So a flood of forged announcements causes few calls of Found. Other
	// clusters get half of the room, so they do not displace the devices of this one.
	maxHeard   = 256
	floodPause = time.Second
	// forgetAfter is longer than two pauses between queries.
	forgetAfter = 3 * time.Minute
	// maxOthers limits the names of other clusters in Status.
	maxOthers = 4
)

// Config is the configuration of Run. Self, Port and Found are required.
type Config struct {
	Self raft.NodeID
	// Cluster is the name of the cluster. Run finds only devices with the same name. It compares the
	// names in lower case, with '-' for all characters other than letters and digits.
	Cluster string
	// Port is the UDP port of this device's transport, 1 to 65535.
	Port int
	// Interfaces lists the network interfaces to use. If it is empty, Run uses all interfaces that
	// are up, support multicast, and do not belong to containers or tunnels.
	Interfaces []string

	// Run calls the following functions from its own goroutine, one at a time. They must not block.

	// Found is called for each answer of a device, because its address may change.
	Found func(Peer)
	// Namesake, if not nil, is called with the source of another announcement of Self. That may be a copy of
	// this device, or its own second interface.
	Namesake func(netip.Addr)
	// Missing reports whether a device of the cluster is missing. nil means always. Only then, Run
	// repeats its queries. Otherwise it asks once at its start, and after each announcement that is new to it.
	Missing func() bool
	// Changed, if not nil, is called after a change of this device's interfaces or addresses.
	Changed func()
	// Report, if not nil, is called from time to time.
	Report func(Status)

	// Logger may be nil. It gets a line when discovery starts or stops working.
	Logger *slog.Logger
}

// Peer is a hint that a device may answer at an address. An IPv6 link-local address has a zone.
type Peer struct {
	ID   raft.NodeID
	Addr netip.AddrPort
}

// Status is the state of discovery.
type Status struct {
	// Interfaces lists the network interfaces in use.
	Interfaces []string
	// Peers is the number of other devices of the cluster that were heard.
	Peers int
	// Others lists at most 4 names of other clusters whose devices were heard. The names are
	// sorted. They come from unknown senders.
	Others []string
	// Err is the reason why this device cannot announce itself, or nil.
	Err error
}

var errNoInterface = errors.New("no network interface is up with multicast and an address: " +
	"connect one, name it in udp.interfaces, or configure peers by address")

// Run announces this device and searches for others. At the end of ctx it withdraws the
// announcement and returns nil. It returns an error only if cfg is invalid. It retries after
// network errors, and reports them in Status.
func Run(ctx context.Context, cfg Config) error {
	switch {
	case !cfg.Self.Valid():
		return fmt.Errorf("discovery: %q is not a node ID", cfg.Self)
	case cfg.Port < 1 || cfg.Port > 65535:
		return fmt.Errorf("discovery: announcing port %d: want 1 to 65535", cfg.Port)
	case cfg.Found == nil:
		return errors.New("discovery: Found is nil")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	s := &search{
		cfg: cfg, label: clusterLabel(cfg.Cluster), announced: make(chan announcement, maxHeard),
		noticed: make(chan sighting, maxHeard), known: map[checksum]bool{}, heard: map[announcement]time.Time{},
	}
	s.run(ctx)
	return nil
}

// search is the state of Run. Only the goroutine of Run uses it, except the channels.
type search struct {
	cfg        Config
	label      string
	links      []link
	responders []*responder // one per link; empty if this device is not announced
	noticed    chan sighting
	known      map[checksum]bool // the announcements that have caused a round; at most maxHeard

	browser   *browser // nil without links
	announced chan announcement
	backoff   backoff // zero while no device is missing

	heard   map[announcement]time.Time // when it was heard last; at most maxHeard
	cleared time.Time                  // when heard was full
	err     error
}

func (s *search) run(ctx context.Context) {
	defer s.retract()
	defer s.endSearch()
	changed := Watch(ctx)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case a := <-s.announced:
			s.handle(a, time.Now())
			continue
		case seen := <-s.noticed:
			s.notice(seen.sum)
			if seen.ownID && s.cfg.Namesake != nil {
				s.cfg.Namesake(seen.from)
			}
			continue
		case <-changed:
		case <-timer.C:
		}
		s.update(time.Now())
		wait := pollEvery
		if !s.backoff.next.IsZero() {
			wait = min(wait, time.Until(s.backoff.next))
		}
		timer.Reset(wait)
	}
}

// update does the work that is due.
func (s *search) update(now time.Time) {
	s.refresh()
	if len(s.links) == 0 || s.cfg.Missing != nil && !s.cfg.Missing() {
		s.backoff = backoff{}
	} else {
		s.search(now)
	}
	s.report(s.announce())
}

// search asks after growing pauses, and forgets the devices that do not answer any more.
func (s *search) search(now time.Time) {
	if s.backoff.due(now) {
		s.browser.request()
	}
	if old := now.Add(-forgetAfter); s.backoff.began.Before(old) {
		maps.DeleteFunc(s.heard, func(_ announcement, last time.Time) bool { return last.Before(old) })
	}
}

// notice browses for a device that is new or has changed. The answers to that round are known announcements,
// so the devices do not keep each other asking.
func (s *search) notice(sum checksum) {
	if s.known[sum] || s.browser == nil {
		return
	}
	if len(s.known) == maxHeard {
		clear(s.known)
	}
	s.known[sum] = true
	s.browser.request()
}

func (s *search) endSearch() {
	if s.browser != nil {
		s.browser.close()
		s.browser = nil
	}
	s.backoff = backoff{}
	clear(s.known)
}

// refresh reads the interfaces. After a change it withdraws the announcement, so announce opens new
// sockets with the new addresses, and the search starts again.
func (s *search) refresh() {
	links, err := readLinks(s.cfg.Interfaces)
	if err != nil || slices.EqualFunc(links, s.links, link.equal) {
		return // the next call repeats a failed read
	}
	s.cfg.Logger.Info("discovery: network interfaces changed", "interfaces", linkNames(links))
	s.retract()
	s.endSearch()
	s.links = links
	if len(links) > 0 {
		s.browser = newBrowser(links, s.announced, s.cfg.Logger)
		s.browser.request() // the others may know this device's announcement from its last start
	}
	if s.cfg.Changed != nil {
		s.cfg.Changed()
	}
}

// announce starts a responder on each link, unless they run already. It fails if no responder
// starts.
func (s *search) announce() error {
	if len(s.responders) > 0 {
		return nil
	}
	if len(s.links) == 0 {
		return errNoInterface
	}
	var errs []error
	for _, l := range s.links {
		r, err := newResponder(l, s.cfg.Self, s.label, s.cfg.Port, s.noticed)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		s.responders = append(s.responders, r)
	}
	if len(s.responders) == 0 {
		return errors.Join(errs...)
	}
	return nil
}

// retract withdraws the announcement.
func (s *search) retract() {
	for _, r := range s.responders {
		r.close()
	}
	s.responders = nil
}

// handle evaluates the announcement of a device.
func (s *search) handle(a announcement, now time.Time) {
	last, known := s.heard[a]
	if a.ID == s.cfg.Self || known && now.Sub(last) < multicastPause/2 {
		return // no device announces itself that often, but it does so over IPv4 and IPv6
	}
	if !known && a.cluster != s.label && len(s.heard) >= maxHeard/2 {
		return
	}
	if !known && len(s.heard) == maxHeard {
		if now.Sub(s.cleared) < floodPause {
			return
		}
		clear(s.heard)
		s.cleared = now
	}
	s.heard[a] = now
	if a.cluster == s.label {
		s.cfg.Found(a.Peer)
	}
}

// report passes the status on. It logs when discovery starts or stops working.
func (s *search) report(err error) {
	switch {
	case err == nil && s.err != nil:
		s.cfg.Logger.Info("discovery: works again", "interfaces", linkNames(s.links))
	case err != nil && s.err == nil:
		s.cfg.Logger.Warn("discovery: does not work, will be retried", "error", err)
	}
	s.err = err
	if s.cfg.Report == nil {
		return
	}
	peers, clusters := map[raft.NodeID]bool{}, map[string]bool{}
	for a := range s.heard {
		if a.cluster == s.label {
			peers[a.ID] = true
		} else {
			clusters[a.cluster] = true // this is normal, unless this device has a wrong cluster name
		}
	}
	others := slices.Sorted(maps.Keys(clusters))
	s.cfg.Report(Status{Interfaces: linkNames(s.links), Peers: len(peers), Others: others[:min(len(others), maxOthers)], Err: err})
}
