package agent

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/comms"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

// AddressesName is the file in the data directory with the last addresses of the other devices.
const AddressesName = "addresses"

const (
	// maxAddresses is how many bytes of the file are read.
	maxAddresses = 64 << 10
	// addressesFirst is the time from the start, or from a change of this device's own addresses,
	// to the first save. It is short, because the power may fail on the first day.
	addressesFirst = 10 * time.Second
	// addressesEvery is the time between two checks for new addresses.
	addressesEvery = time.Minute
	// addressesPause is the shortest time between two writes. It spares the card in a network in
	// which addresses change to and fro.
	addressesPause = 10 * time.Minute
	// addressesStale is the time after which this device asks a silent member for a sign of life.
	// Followers do not send each other anything else.
	addressesStale = 5 * time.Minute
)

// addressTask keeps the file of addresses up to date. The addresses are hints: without them, or
// with wrong ones, discovery takes longer.
type addressTask struct {
	device *device
	moved  wakeup.Signal // the addresses of this device have changed

	path    string
	saved   comms.Book // the content of the file
	savedAt time.Time  // zero before the first save
}

func (t *addressTask) run(ctx context.Context) error {
	d := t.device
	if d.comms.udp == nil {
		return nil
	}
	t.load()
	timer := time.NewTimer(addressesFirst)
	defer timer.Stop()
	moved := time.Now() // or started
	for {
		select {
		case <-ctx.Done():
			if !d.hurried.Load() {
				t.save()
			}
			return nil
		case <-t.moved:
			moved = time.Now()
			timer.Reset(addressesFirst)
			continue
		case <-timer.C:
		}
		timer.Reset(addressesEvery)
		if !d.comms.Refresh(d.trust.Members(), min(addressesStale, time.Since(moved))) {
			timer.Reset(addressesFirst) // there was no device to ask yet
		}
		if time.Since(t.savedAt) >= addressesPause {
			t.save()
		}
	}
}

// load reads the file, and has comms try each address.
func (t *addressTask) load() {
	d := t.device
	t.path = filepath.Join(d.cfg.DataDir, AddressesName)
	text, err := smallfile.Read(t.path, maxAddresses)
	if err == nil {
		t.saved, err = comms.ParseBook(text)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.log.Warn("the saved addresses of the other devices cannot be read; discovery searches for them", "file", t.path, "error", err)
	}
	d.comms.Restore(t.saved)
}

// save writes the file if an address has changed.
func (t *addressTask) save() {
	d := t.device
	members := d.trust.Members() // none before there is a cluster
	next, changed := t.saved.With(d.comms.Peers(), func(id raft.NodeID) bool { return len(members) == 0 || slices.Contains(members, id) })
	if !changed {
		return
	}
	t.savedAt = time.Now()
	if err := smallfile.Replace(t.path, next.Encode()); err != nil {
		d.log.Warn("the addresses of the other devices cannot be saved; after a restart discovery searches for them", "file", t.path, "error", err)
		return
	}
	t.saved = next
}
