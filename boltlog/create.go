package boltlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/internal/identity"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

const (
	identityName = "identity"
	newSuffix    = ".new" // suffix of a file under construction; a file with it that a crash left is overwritten
)

// identityFile is the content of DIR/identity, which is stored with a version and
// a checksum. The fields exists and valid tell whether the file exists and is
// readable.
type identityFile struct {
	_        struct{} `cbor:",toarray"`
	ID       raft.NodeID
	Replaces []raft.NodeID // as in Identity

	exists, valid bool
	bar           Bar // 0: none
}

// readIdentity reads DIR/identity. An unreadable content is no error, because
// the database has the same data.
func readIdentity(dir string) (identityFile, error) {
	b, err := os.ReadFile(filepath.Join(dir, identityName))
	if errors.Is(err, fs.ErrNotExist) {
		return identityFile{}, nil
	}
	if err != nil {
		return identityFile{}, fmt.Errorf("read the identity: %w", err)
	}
	var id identityFile
	err = wire.DecodeStored(b, format, &id)
	for _, bar := range bars {
		if errors.Is(err, wire.ErrVersion) {
			err = wire.DecodeStored(b, byte(bar), &id)
			id.bar = bar
		}
	}
	if errors.Is(err, wire.ErrVersion) {
		return identityFile{}, unreadable("the identity file", err)
	}
	valid := err == nil && id.ID.Valid()
	if !valid {
		id = identityFile{}
	}
	id.exists, id.valid = true, valid
	return id, nil
}

func writeIdentity(dir string, f identityFile) error {
	if err := prepareIdentity(dir, f); err != nil {
		return err
	}
	return publish(filepath.Join(dir, identityName))
}

// prepareIdentity writes the identity file under its temporary name.
func prepareIdentity(dir string, f identityFile) error {
	b, err := wire.AppendStored(nil, f.format(), &f)
	if err != nil {
		return fmt.Errorf("write the identity: %w", err)
	}
	path := filepath.Join(dir, identityName) + newSuffix
	if err := os.WriteFile(path, b, 0o600); err != nil {
		return errors.Join(fmt.Errorf("write the identity: %w", err), discard(path))
	}
	return nil
}

// newDevice creates an identity: a key pair, and the ID that is derived from it.
func newDevice(cluster string) (device, error) {
	key := identity.New()
	public, err := identity.Public(key)
	return device{ID: identity.ID(public), Cluster: cluster, Key: key[:]}, err
}

// discard removes an unfinished file, if it exists.
func discard(path string) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// create creates the database of a new device, in a file with all blocks
// allocated. The file gets its final name after it is complete and durable, so a
// crash leaves no database or a complete one. The identity file is written
// later, when the database is opened. In the opposite order, a crash in between
// would look like a lost database.
func create(dir string, d device, opt Options) error {
	if err := prepare(dir, d, opt); err != nil {
		return err
	}
	return publish(filepath.Join(dir, databaseName))
}

// prepare creates the database under its temporary name.
func prepare(dir string, d device, opt Options) error {
	c := content{device: d}
	if err := c.newRing(opt); err != nil {
		return err
	}
	if err := syncAbove(dir); err != nil {
		return err
	}
	path := filepath.Join(dir, databaseName)
	if err := c.build(path+newSuffix, opt); err != nil {
		// On a full disk the unfinished file would take the room that the next
		// attempt needs.
		return errors.Join(err, discard(path+newSuffix))
	}
	return nil
}

// build writes the file of a new database. The zeros are written after bbolt's
// first pages and before its first transaction, because bbolt writes its first
// pages only into an empty file.
func (c *content) build(path string, opt Options) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	noCopyOnWrite(f)
	db, err := bolt.Open(path, 0o600, boltOptions(f))
	if err != nil {
		return errors.Join(err, closeAgain(f))
	}
	d := newDisk(f, opt)
	d.db, d.size = db, int64(opt.Preallocate)
	d.wrote(opt.Preallocate, 1)
	end, err := f.Seek(0, io.SeekEnd)
	if err == nil {
		err = zeros(f, end, d.size)
	}
	if err != nil {
		return errors.Join(err, db.Close())
	}
	err = d.update(func(tx *bolt.Tx) error { return errors.Join(c.put(tx, opt.slots()), d.putHistory(tx)) })
	return errors.Join(err, db.Close())
}

// publish makes path.new durable, renames it to path, and makes the new name
// durable.
func publish(path string) error {
	f, err := os.OpenFile(path+newSuffix, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(path+newSuffix, path); err != nil {
		return err
	}
	return smallfile.SyncDir(filepath.Dir(path))
}

// syncAbove makes the names of dir and of all directories above it durable. An
// earlier process may have created any of them and crashed before this call. A
// directory whose name is not durable is lost with all its content.
func syncAbove(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	for above := filepath.Dir(dir); above != dir; above = filepath.Dir(dir) {
		// A directory without read permission was not created by this user. Some
		// file systems have nothing to sync, and return EINVAL.
		if err := smallfile.SyncDir(above); err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EINVAL) {
			return err
		}
		dir = above
	}
	return nil
}
