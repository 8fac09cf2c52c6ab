package boltlog

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDeprecatedNames(t *testing.T) {
	dir := t.TempDir()
	options := Options{ClusterName: "test"}
	log, _, err := Open(dir, options)
	if err != nil {
		t.Fatal(err)
	}
	stats := log.Stats()
	if room := log.Room(); room.FileBytes != stats.FileBytes || room.FreeBytes != stats.FreeBytes {
		t.Errorf("Room is %+v, Stats is %+v", room, stats)
	}
	if start := log.Spending().Start; start.LogBytes != stats.Start.Bytes || start.Syncs == 0 {
		t.Errorf("Spending has %+v, Stats has %+v", start, stats.Start)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	if err := StartOver(dir, options); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, LeftName)); err != nil {
		t.Errorf("StartOver did not keep the database: %v", err)
	}
}
