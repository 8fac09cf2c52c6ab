package boltlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/sys/filelock"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// File names of earlier databases that Replace and KeepCopy leave. The
// previous one has olderSuffix.
const (
	DamagedName = databaseName + ".damaged"
	LeftName    = databaseName + ".left"
	KeptName    = databaseName + ".before-recovery"

	olderSuffix = ".older"
)

// maxReplaces limits the number of earlier IDs in the identity file.
const maxReplaces = 8

// Replace turns a device into a new one. The new device has a new identity, which
// lists the earlier IDs, and an empty database. The old database, which must not
// be open, is renamed to keepAs and never changed again.
//
// A device that lost its vote or acknowledged entries (ErrDamaged or
// ErrLostDatabase from Open) must not continue under the same ID. Under the new
// ID it can take over its old place in the cluster. A device that leaves its
// cluster starts over in the same way.
//
// After a power cut during Replace, Open returns ErrLostDatabase, and Replace
// can be called again. It can also be called again after any error. After
// raft.ErrDiskFull, free some space first.
func Replace(dir, keepAs string, opt Options) error {
	if err := opt.complete(); err != nil {
		return fmt.Errorf("replace the database in %s: %w", dir, err)
	}
	return locked(dir, "replace the database in", func() error {
		err := replaceLocked(dir, keepAs, opt)
		if older := filepath.Join(dir, keepAs+olderSuffix); noSpace(err) && os.Remove(older) == nil {
			// The older of two databases is worth less than a working device.
			err = replaceLocked(dir, keepAs, opt)
		}
		return err
	})
}

func replaceLocked(dir, aside string, opt Options) error {
	known, err := readIdentity(dir)
	if err != nil {
		return err
	}
	d, err := newDevice(opt.ClusterName)
	if err != nil {
		return err
	}
	fresh := identityFile{ID: d.ID, Replaces: known.Replaces}
	if known.valid {
		fresh.Replaces = append(fresh.Replaces, known.ID)
	}
	if extra := len(fresh.Replaces) - maxReplaces; extra > 0 {
		fresh.Replaces = fresh.Replaces[extra:]
	}
	// The steps that need disk space come first. If there is none, nothing has
	// changed, and repeated attempts do not add unused IDs to Replaces.
	if err := prepare(dir, d, opt); err != nil {
		return err
	}
	if err := prepareIdentity(dir, fresh); err != nil {
		return errors.Join(err, os.Remove(filepath.Join(dir, databaseName+newSuffix)))
	}
	if err := putAside(dir, aside); err != nil {
		return err
	}
	// The identity file gets its name first. After a crash it shows that a device
	// existed and which ID it had, so the missing database does not look like a new
	// device. If this step fails, the database must not get its name, because it
	// would belong to another device than the identity file.
	if err := publish(filepath.Join(dir, identityName)); err != nil {
		return err
	}
	return publish(filepath.Join(dir, databaseName))
}

// putAside renames the database, if it exists.
func putAside(dir, as string) error {
	from, to := filepath.Join(dir, databaseName), filepath.Join(dir, as)
	if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := keepOlder(to); err != nil {
		return err
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return smallfile.SyncDir(dir)
}

// keepOlder renames an earlier file with the name of a new one.
func keepOlder(path string) error {
	err := os.Rename(path, path+olderSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// KeepCopy copies the database to KeptName and makes the copy durable. The
// database must not be open. An earlier copy is kept under the older name.
// KeepCopy returns the path of the copy.
func KeepCopy(dir string) (string, error) {
	kept := filepath.Join(dir, KeptName)
	return kept, locked(dir, "copy the database in", func() error {
		from, err := os.Open(filepath.Join(dir, databaseName))
		if err != nil {
			return err
		}
		defer from.Close()
		to, err := os.OpenFile(kept+newSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		_, err = io.Copy(to, from)
		if err = errors.Join(err, to.Close()); err != nil {
			return errors.Join(err, os.Remove(kept+newSuffix))
		}
		if err := keepOlder(kept); err != nil {
			return err
		}
		return publish(kept)
	})
}

// locked locks the directory and runs f.
func locked(dir, doing string, f func() error) error {
	lock, err := lockDir(dir)
	if err == nil {
		err = errors.Join(explained(f()), filelock.Close(lock))
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", doing, dir, err)
	}
	return nil
}
