package boltlog

import (
	"bytes"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/raft"
)

// Bytes with a valid checksum that this version cannot read come from another release.
func TestLaterFormatsAreNoDamage(t *testing.T) {
	for name, write := range map[string]func(*Log) error{
		"another record for the device": func(l *Log) error {
			return l.db.Update(func(tx *bolt.Tx) error { return putState(tx, keyDevice, []string{"later"}) })
		},
		"another version of a sector": func(l *Log) error {
			at := l.ring.offset(l.ring.next)
			b := l.ring.sectors(raft.HardState{}, nil)
			b[checksumLen]++
			order.PutUint32(b, crc32.Update(l.ring.seed, castagnoli, b[checksumLen:sectorHead]))
			return l.disk.write(b, at)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			opt := Options{ClusterName: "home", Preallocate: 1 << 20}
			l, _, err := Open(dir, opt)
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(write(l), l.detach(nil), l.lock.Close()); err != nil {
				t.Fatal(err)
			}
			before, _ := os.ReadFile(filepath.Join(dir, databaseName))
			if _, _, err := Open(dir, opt); !errors.Is(err, ErrVersion) || errors.Is(err, ErrDamaged) {
				t.Errorf("Open: %v", err)
			}
			if after, err := os.ReadFile(filepath.Join(dir, databaseName)); err != nil || !bytes.Equal(before, after) {
				t.Errorf("the database was changed: %v", err)
			}
		})
	}
}
