package replication

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

func TestOnlyAFolderEmptiedWithoutAProcessIsVacant(t *testing.T) {
	for what, c := range map[string]struct {
		runs, startedBefore bool
		empty               func(dir string) error
		vacant              bool
	}{
		"rm during a stop":          {empty: func(dir string) error { return os.RemoveAll(dir + "/sub") }, vacant: true},
		"mv during a stop":          {empty: func(dir string) error { return os.Rename(dir, dir+".bak") }, vacant: true},
		"rm in a subfolder":         {empty: func(dir string) error { return errors.Join(os.Remove(dir+"/sub/a/job"), os.Remove(dir+"/sub/b/job")) }, vacant: true},
		"a spool":                   {runs: true, empty: func(dir string) error { return os.RemoveAll(dir + "/sub") }},
		"a container not yet known": {startedBefore: true, empty: func(dir string) error { return os.RemoveAll(dir + "/sub") }},
	} {
		t.Run(what, func(t *testing.T) {
			kept, emptied := filepath.Join(t.TempDir(), "kept"), filepath.Join(t.TempDir(), "emptied")
			fill(t, kept+"/db", emptied+"/sub/a/job", emptied+"/sub/b/job", emptied+"/x.log")
			var runs atomic.Bool
			runs.Store(c.runs)
			asked := make(chan struct{}, 1)
			v := WatchVacancies(tree.Layout{Dirs: []string{kept, emptied}, Exclude: []string{"*.log"}}, func() bool {
				defer func() { asked <- struct{}{} }()
				return runs.Load()
			})
			defer v.Close()
			before := time.Now()
			if err := c.empty(emptied); err != nil {
				t.Fatal(err)
			}
			<-asked // an event has caused the look
			runs.Store(true)
			fill(t, emptied+"/fresh")
			started := time.Now
			if c.startedBefore {
				started = func() time.Time { return before }
			}
			if got := v.Between(before, started); slices.Equal(got, []string{emptied}) != c.vacant || (!c.vacant && got != nil) {
				t.Errorf("the vacant folders are %q", got)
			}
			if got := v.Between(time.Now(), time.Now); got != nil {
				t.Errorf("later, the vacant folders are %q", got)
			}
		})
	}
}

func TestSpoolIsNotListedForEachFile(t *testing.T) {
	dir := t.TempDir()
	var jobs []string
	for i := range 2 * witnessAt {
		jobs = append(jobs, fmt.Sprintf("%s/%04d", dir, i))
	}
	fill(t, jobs...)
	v := &Vacancies{layout: tree.Layout{Dirs: []string{dir}}, runs: func() bool { return true }, folders: make([]vacancy, 1)}
	witnesses := map[string]bool{}
	for _, job := range jobs {
		v.look()
		witnesses[v.folders[0].witness] = true
		if err := os.Remove(job); err != nil {
			t.Fatal(err)
		}
	}
	if len(witnesses) != 2 {
		t.Errorf("it was listed %d times", len(witnesses))
	}
}

func fill(t *testing.T, files ...string) {
	t.Helper()
	for _, file := range files {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
