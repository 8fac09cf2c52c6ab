package boltlog

import (
	"fmt"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// Unused reports whether a device has never taken part in a cluster or a founding, under this ID or an earlier one.
func Unused(id Identity, stored raft.Stored) bool { return Blank(stored) && len(id.Replaces) == 0 }

// renew gives an Unused device a new key pair and ID. Unlike Replace, it writes only a few pages. It leaves no
// identity file, and the next Open writes one from the database. So the two agree after a power cut at any time.
func (l *Log) renew(old Identity) error {
	fresh, err := newDevice(old.Cluster)
	if err != nil {
		return err
	}
	fresh.Boot = old.Boot
	if err := removeIdentityFile(l.dir); err != nil {
		return err
	}
	return l.seal(sealing{first: l.first, last: l.last, boot: &fresh})
}

// renews reports whether Open replaces the identity that it has found.
func (o *Options) renews(found Opened) bool {
	if o.Renew == nil || !Unused(found.Identity, found.Stored) {
		return false
	}
	return o.Renew(found.Identity.ID)
}

// ForgetEarlierIDs empties Identity.Replaces after Replace. It is for a copy, which must not take the place of
// its original. The database must not be open.
func ForgetEarlierIDs(dir string) error {
	return locked(dir, "forget the earlier IDs in", func() error { return removeIdentityFile(dir) })
}

func removeIdentityFile(dir string) error {
	if err := discard(filepath.Join(dir, identityName)); err != nil {
		return fmt.Errorf("remove the identity file: %w", err)
	}
	return smallfile.SyncDir(dir)
}
