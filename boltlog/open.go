package boltlog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/internal/sys/filelock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	databaseName = "log.db"

	// MaxFileSize is the largest size of the database in bytes. A save beyond it
	// fails. A 32-bit kernel cannot map much more.
	MaxFileSize = 256 << 20
	// DefaultRingSize is used if Options.RingSize is 0. With one entry per save, it
	// means a transaction every 63 saves, which is 5 % of the written bytes. A ring
	// four times as large would save 3 % more.
	DefaultRingSize = 256 << 10
	// DefaultPreallocation is used if Options.Preallocate is 0. It has room for the
	// ring, a log of 8 MiB, after which the agent takes a snapshot, and a state of
	// a few MiB, which is stored twice while a new snapshot replaces the old one.
	// Writing it takes a slow card two seconds, once.
	DefaultPreallocation = 16 << 20

	maxClusterName = 255

	// pageSize does not depend on the kernel's page size: a card may move to a
	// board with pages of 16 KiB, and larger pages mean larger writes.
	pageSize = 4096

	// lockTimeout limits the wait for bbolt's file lock. This process already
	// holds the lock of the directory, so only a foreign tool can hold bbolt's
	// lock.
	lockTimeout = 500 * time.Millisecond
)

// Options are the settings of Open.
type Options struct {
	// ClusterName is the name of the cluster, 1 to 255 bytes of UTF-8. It is stored
	// when the database is created, and compared at each later start. Only a device
	// that is Blank may get another name.
	ClusterName string
	// RingSize is the size of the ring in bytes, including the boot slot. It must
	// be 4 to 1024 whole pages of 4096 bytes. 0 means DefaultRingSize. An existing
	// database keeps its ring.
	RingSize int
	// Preallocate is the size of a new file in bytes, at least the ring and 64 KiB.
	// 0 means DefaultPreallocation. If the log needs more, the file grows, which
	// costs extra writes and is counted in Stats.Growths.
	Preallocate int
	// AfterBoot makes Identity.Boot greater than this number. It is for storage that has forgotten boots.
	AfterBoot uint64
	// Renew, if not nil, is asked whether the Unused device with this ID gets a new key pair and ID.
	Renew func(raft.NodeID) bool

	tap tap
	now func() time.Time // nil: time.Now
}

// minFile is the least size of a file in bytes, without the ring.
const minFile = 64 << 10

// complete fills in defaults and checks the options. The error is ErrOptions.
func (o *Options) complete() error {
	if n := len(o.ClusterName); n == 0 || n > maxClusterName || !utf8.ValidString(o.ClusterName) {
		return fmt.Errorf("%w: the cluster's name must have 1 to %d bytes of UTF-8", ErrOptions, maxClusterName)
	}
	if o.RingSize == 0 {
		o.RingSize = DefaultRingSize
	}
	if o.Preallocate == 0 {
		o.Preallocate = DefaultPreallocation
	}
	if o.RingSize%pageSize != 0 || o.slots() < minSlots || o.slots() > maxSlots {
		return fmt.Errorf("%w: a ring of %d bytes; it must be %d to %d pages of %d", ErrOptions, o.RingSize, minSlots, maxSlots, pageSize)
	}
	if o.Preallocate%pageSize != 0 || o.Preallocate < o.RingSize+minFile || o.Preallocate > MaxFileSize {
		return fmt.Errorf("%w: a file of %d bytes; it must be pages of %d, and %d to %d bytes",
			ErrOptions, o.Preallocate, pageSize, o.RingSize+minFile, MaxFileSize)
	}
	return nil
}

func (o *Options) slots() int { return o.RingSize / sectorSize }

// Identity is the stored identity of the device.
type Identity struct {
	ID raft.NodeID // a hash of the public key
	// Key is the device's private key (X25519). It is created with the database, or after Options.Renew.
	Key [32]byte
	// Boot increases each time the database is opened, and is durable before Open
	// returns. So IDs that are derived from Boot are never used twice.
	Boot    uint64
	Cluster string // name of the cluster
	// Replaces has the earlier IDs of this device, from before it lost its storage,
	// oldest first. See Replace.
	Replaces []raft.NodeID
}

// Opened is the content of a database at the time of Open.
type Opened struct {
	Identity Identity
	Stored   raft.Stored
}

// Open opens the database in dir. If dir has no database and no identity file,
// Open creates the directory (0700) and the database (0600). It checks the whole
// file, so a longer log takes longer. The caller closes the Log.
func Open(dir string, opt Options) (*Log, Opened, error) {
	if err := opt.complete(); err != nil {
		return nil, Opened{}, fmt.Errorf("open the log in %s: %w", dir, err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return nil, Opened{}, fmt.Errorf("open the log in %s: %w", dir, explained(err))
	}
	l, opened, err := openLocked(dir, opt)
	if err != nil {
		return nil, Opened{}, fmt.Errorf("open the log in %s: %w", dir, errors.Join(explained(err), filelock.Close(lock)))
	}
	l.lock = lock
	return l, opened, nil
}

// lockDir creates dir if it does not exist, and locks it until the returned file
// is closed. The lock is on the directory and not on the database, so two agents
// cannot both create a database.
func lockDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := filelock.Try(f, ErrInUse); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func openLocked(dir string, opt Options) (*Log, Opened, error) {
	known, err := findDatabase(dir)
	if errors.Is(err, fs.ErrNotExist) {
		opt.Renew = nil
		var d device
		if d, err = newDevice(opt.ClusterName); err == nil {
			err = create(dir, d, opt)
		}
		if err != nil {
			return nil, Opened{}, fmt.Errorf("make the database: %w", err)
		}
	}
	if err != nil {
		return nil, Opened{}, err
	}
	f, err := os.OpenFile(filepath.Join(dir, databaseName), os.O_RDWR, 0)
	if err != nil {
		return nil, Opened{}, err
	}
	l := &Log{mu: make(mutex, 1), file: f, dir: dir, disk: newDisk(f, opt)}
	opened, err := l.begin(dir, opt, known)
	if err != nil {
		return nil, Opened{}, errors.Join(err, l.detach(err))
	}
	if !opt.renews(opened) {
		return l, opened, nil
	}
	err = l.renew(opened.Identity)
	if err := errors.Join(err, l.detach(err)); err != nil {
		return nil, Opened{}, fmt.Errorf("renew the identity: %w", err)
	}
	opt.Renew = nil
	return openLocked(dir, opt)
}

// findDatabase reads the identity file, and checks that the database exists. The
// error is fs.ErrNotExist if there is neither, and ErrLostDatabase if only the
// database is missing.
func findDatabase(dir string) (identityFile, error) {
	known, err := readIdentity(dir)
	if err != nil {
		return known, err
	}
	info, err := os.Stat(filepath.Join(dir, databaseName))
	switch {
	case known.exists && (errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 && info.Mode().IsRegular()):
		return known, fmt.Errorf("%w: its ID was %q", ErrLostDatabase, known.ID)
	case err == nil && !info.Mode().IsRegular():
		return known, fmt.Errorf("%w: %s is no file", ErrDamaged, databaseName)
	}
	return known, err
}
