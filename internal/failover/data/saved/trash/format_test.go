package trash

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
)

func TestStoredFormat(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	check(os.CopyFS(dir, os.DirFS("testdata/format3")))
	stored, err := Open(dir, dir, nil)
	check(err)
	defer stored.Close()
	file := File{Point: 7, Path: 0xab, Sum: 0xcd, First: 1, Size: 5000, Used: 4096}
	if got := stored.Files(); !slices.Equal(got, []File{file}) {
		t.Errorf("the files are %+v", got)
	}
	want := Plan{Stage: Recovering, Recover: []Move{{Path: []byte("0/\xff"), File: file}}}
	if got, err := stored.LoadPlan(); !reflect.DeepEqual(got, want) {
		t.Errorf("the plan is %+v: %v", got, err)
	}
	if check(stored.Expire(8)); len(stored.Files()) == 0 {
		t.Error("a file has expired that the plan has yet to recover")
	}
	content, err := os.ReadFile(stored.planPath())
	check(err)
	check(os.WriteFile(stored.planPath(), bytes.Replace(content, []byte("5000"), []byte("5001"), 1), 0o600))
	if got, err := stored.LoadPlan(); !errors.Is(err, journal.ErrDamaged) {
		t.Errorf("a damaged plan gives %+v, %v", got, err)
	}
}
