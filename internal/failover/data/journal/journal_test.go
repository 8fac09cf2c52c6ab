package journal

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const versions = 4

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// written returns a journal with two removals in each version, and the beginning of one more.
func written(t *testing.T) (j *Journal, file *os.File, ends []int64) {
	file, err := os.Create(t.TempDir() + "/journal")
	check(t, err)
	t.Cleanup(func() { _ = file.Close() })
	j = new(Journal)
	check(t, j.Load(file, 7))
	for n := range 2*versions + 1 {
		check(t, j.Add(tree.Op{Verb: tree.Remove, Path: fmt.Sprint("0/", n)}))
		check(t, j.endBatch())
		if n%2 == 1 {
			check(t, j.Commit(Commit{Sums: tree.Sums{Content: uint64(n/2 + 1)}}))
			ends = append(ends, j.Committed())
		}
	}
	return j, file, ends
}

func expectVersions(t *testing.T, j *Journal, want int) {
	t.Helper()
	ops := 0
	check(t, j.Replay(func(op tree.Op) error {
		if op.Path != fmt.Sprint("0/", ops) {
			t.Fatalf("operation %d is %+v", ops, op)
		}
		ops++
		return nil
	}))
	if ops != 2*want || j.Last().Sums.Content != uint64(want) {
		t.Fatalf("%d operations up to %+v, want %d versions", ops, j.Last(), want)
	}
}

func TestTornEndLeavesWholeVersions(t *testing.T) {
	j, file, ends := written(t)
	if !j.MidVersion() {
		t.Error("the last operation is not noticed")
	}
	for size := j.out.End; size >= 0; size -= 61 {
		check(t, file.Truncate(size))
		check(t, j.Load(file, 7))
		whole, _ := slices.BinarySearch(ends, size+1)
		expectVersions(t, j, whole)
	}
}

func TestDamageIsNoTornEnd(t *testing.T) {
	j, file, ends := written(t)
	content, err := os.ReadFile(file.Name())
	check(t, err)
	for at, b := range content[:ends[versions-1]] {
		if b == 0 || at%3 != 0 { // zeros may be padding
			continue
		}
		_, err := file.WriteAt([]byte{b ^ 4}, int64(at))
		check(t, err)
		if err := j.Load(file, 7); !errors.Is(err, ErrDamaged) {
			t.Fatalf("after a flip of byte %d: %v", at, err)
		}
		_, err = file.WriteAt([]byte{b}, int64(at))
		check(t, err)
	}
}

func TestResetVoidsAllFrames(t *testing.T) {
	j, file, _ := written(t)
	check(t, j.Reset(8, 1<<20))
	expectVersions(t, j, 0)
	check(t, j.Load(file, 8))
	expectVersions(t, j, 0)
}
