package comms

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"sort"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	bookVersion = 1
	// maxStored is the most addresses of one device in a Book.
	maxStored = 4
)

// Book has the last addresses of other devices. It is stored for the next start. Its addresses
// are only candidates.
type Book []Entry

// Entry has the addresses of one device.
type Entry struct {
	ID raft.NodeID `json:"id"`
	// Addrs are 1 to 4 sources of packets from the device, the newest first.
	Addrs []netip.AddrPort `json:"addresses"`
}

type bookFile struct {
	Version int  `json:"version"`
	Devices Book `json:"devices"`
}

// Encode returns the book as JSON.
func (b Book) Encode() []byte {
	text, err := json.MarshalIndent(bookFile{bookVersion, b}, "", "\t")
	if err != nil {
		panic("comms: addresses did not encode: " + err.Error())
	}
	return append(text, '\n')
}

// ParseBook reads a book. It ignores entries beyond the limits. Restore ignores invalid ones.
func ParseBook(text []byte) (Book, error) {
	var f bookFile
	if err := json.Unmarshal(text, &f); err != nil {
		return nil, fmt.Errorf("not a list of addresses: %w", err)
	}
	if f.Version != bookVersion {
		return nil, fmt.Errorf("a list of addresses of version %d instead of %d", f.Version, bookVersion)
	}
	b := f.Devices[:min(len(f.Devices), maxPeers)]
	for i, e := range b {
		b[i].Addrs = e.Addrs[:min(len(e.Addrs), maxStored)]
	}
	return b, nil
}

// Restore uses the addresses of a stored book like seeds, the newest address of each device first.
// Announcements can be forged, so they do not replace them.
func (c *Comms) Restore(b Book) {
	var stored seed
	for i := range maxStored {
		for _, e := range b {
			if i < len(e.Addrs) {
				if a, ok := usableAddr(e.Addrs[i]); ok {
					stored.addrs = append(stored.addrs, a)
				}
			}
		}
	}
	c.seeds.mu.Lock()
	defer c.seeds.mu.Unlock()
	c.seeds.list = append(c.seeds.list, &stored)
}

// With returns the book with the present addresses of these peers, ordered by ID. It removes
// the devices for which keep returns false. A device without an address keeps its old entry.
// With reports whether an address is new or a device was removed. Otherwise the book need not
// be written again.
func (b Book) With(peers []Peer, keep func(raft.NodeID) bool) (next Book, changed bool) {
	for _, e := range b {
		if keep(e.ID) {
			next = append(next, Entry{e.ID, slices.Clone(e.Addrs)})
		}
	}
	changed = len(next) != len(b)
	for _, p := range peers {
		if !p.Addr.IsValid() || !keep(p.ID) {
			continue
		}
		i := slices.IndexFunc(next, func(e Entry) bool { return e.ID == p.ID })
		if i < 0 {
			if len(next) == maxPeers {
				continue
			}
			i = len(next)
			next = append(next, Entry{ID: p.ID})
		}
		if e := &next[i]; !slices.Contains(e.Addrs, p.Addr) {
			e.Addrs = slices.Insert(e.Addrs, 0, p.Addr)
			e.Addrs = e.Addrs[:min(len(e.Addrs), maxStored)]
			changed = true
		}
	}
	sort.Slice(next, func(i, j int) bool { return next[i].ID < next[j].ID })
	return next, changed
}
