package store

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

func TestEmptiedFolderIsNoEdit(t *testing.T) {
	a := newAuthor(t, "one", "two")
	a.handOver()
	check(t, errors.Join(os.RemoveAll(a.folder), os.Mkdir(a.folder, 0o755)))
	a.reopen()
	if name := a.state.EditName(a.folders.Abs); name != "" {
		t.Errorf("%s counts as edited", name)
	}
	check(t, os.WriteFile(a.folder+"/mine", nil, 0o644))
	check(t, a.Verify(t.Context()))
	if a.state.Reason != packstore.Edited {
		t.Errorf("a new file would be saved as %q", a.state.Reason)
	}
}

func TestOneOfSeveralFoldersMayBeEmptiedAfterAStop(t *testing.T) {
	for _, stopped := range []bool{true, false} {
		dirs := []string{t.TempDir(), t.TempDir()}
		config := Config{Layout: tree.Layout{Dirs: dirs}, Dir: t.TempDir() + "/private"}
		check(t, errors.Join(os.WriteFile(dirs[0]+"/settings", nil, 0o644), os.WriteFile(dirs[1]+"/db", nil, 0o644)))
		s, err := Open(t.Context(), config)
		check(t, err)
		check(t, s.Adopt(t.Context(), "id"))
		check(t, s.BecomePrimary(t.Context(), s.Copy().Version.Next(1)))
		if stopped {
			check(t, s.NoteEnd(time.Time{}))
		}
		s.Close()
		check(t, os.Remove(dirs[1]+"/db"))
		s, err = Open(t.Context(), config)
		check(t, err)
		if s.Copy().Whole != stopped {
			t.Errorf("stopped in order: %v, but the copy is %+v", stopped, s.Copy())
		}
		s.Close()
	}
}
