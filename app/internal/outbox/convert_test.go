package outbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// writeDatabase writes an outbox in the format of release 0.7, and returns the values of its jobs. The tests of package
// agent convert the files that the releases themselves have written.
func writeDatabase(t *testing.T, dir string, batches, size int) (values []string) {
	db, err := bolt.Open(filepath.Join(dir, databaseName), 0o600, &bolt.Options{PageSize: 4096, NoFreelistSync: true})
	must(t, err)
	err = db.Update(func(tx *bolt.Tx) error {
		put := func(bucket string, key []byte, value any) {
			b, err := tx.CreateBucketIfNotExists([]byte(bucket))
			must(t, err)
			body, err := wire.Marshal(value)
			must(t, err)
			body = append([]byte{1}, body...)
			must(t, b.Put(key, binary.BigEndian.AppendUint32(body, crc32.ChecksumIEEE(slices.Concat(key, body)))))
		}
		put("keys", make([]byte, 8), map[int]any{1: digestOf([]byte("forwarded")), 2: 7})
		for i := range uint64(batches) {
			key := fmt.Append(nil, "job ", i)
			values = append(values, fmt.Sprintf("%-*s", size, key), "second")
			command := batchOf(t, values[2*i:]...).Command
			put("jobs", binary.BigEndian.AppendUint64([]byte("q\x00"), 26+i), Job{Command: command, Series: []byte("s"), Key: key, More: 1})
			put("keys", binary.BigEndian.AppendUint64(nil, 1+i), map[int]any{1: digestOf(key), 2: 9})
		}
		put("lines", []byte("q"), map[int]any{1: 25, 2: 25 + batches, 3: 2 * batches})
		return nil
	})
	must(t, errors.Join(err, db.Close(), smallfile.SyncDir(dir)))
	return values
}

func TestConvertedJobsKeepTheirKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeDatabase(t, dir, 3, 10)
	b := reboot(t, openIn(t, dir))
	plan := new(Planner).Plan(jobsOf(t, b), func(string) bool { return false })
	if plan.Key != "outbox/73/1a/0+" || len(plan.Jobs) != 3 || b.State().Backlogs[0].Jobs() != 6 || b.Damaged() != "" {
		t.Errorf("the plan is %+v, beside %q", plan, b.Damaged())
	}
	if known, err := b.Accepted("job 1", 9); !known {
		t.Errorf("a repeated put is new: %v", err)
	}
	if _, err := b.Drop("q"); err != nil || b.Knows("job 1") || !b.Knows("forwarded") {
		t.Errorf("%d keys are known after the drop: %v", len(b.keys.inOrder), err)
	}
	if _, err := os.Stat(filepath.Join(dir, databaseName)); err == nil {
		t.Error("the database is still there")
	}
}

func TestJobsFromTheTimeOfADowngradeFollowTheOthers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, openIn(t, dir).Add(batchOf(t, "before")))
	want := append([]string{"before"}, writeDatabase(t, dir, 3, 10)...)
	if got := valuesOf(jobsOf(t, openIn(t, dir))); !slices.Equal(got, want) {
		t.Errorf("the outbox has %q", got)
	}
}

func TestADamagedDatabaseIsKept(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		file   string
		damage func([]byte) []byte
		left   int
	}{
		"one job":               {databaseName, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("job 1 "), []byte("job 7 ")) }, 2},
		"both headers":          {databaseName, func(b []byte) []byte { clear(b[:8192]); return b }, 0},
		"set aside in the past": {setAsideName, bytes.Clone, 0},
	} {
		dir := t.TempDir()
		writeDatabase(t, dir, 3, 10)
		content, err := os.ReadFile(filepath.Join(dir, databaseName))
		must(t, errors.Join(err, os.Remove(filepath.Join(dir, databaseName))))
		must(t, os.WriteFile(filepath.Join(dir, c.file), c.damage(content), 0o600))
		b := openIn(t, dir)
		must(t, os.Remove(b.Damaged())) // The finding gives this advice.
		b = openIn(t, dir)
		kept, err := filepath.Glob(filepath.Join(dir, databaseName+".kept-*"))
		if left := len(jobsOf(t, b)); left != c.left || len(kept) != 1 || b.Damaged() != "" {
			t.Errorf("%s: %d jobs are left beside %q and %q: %v", name, left, kept, b.Damaged(), err)
		}
	}
}
