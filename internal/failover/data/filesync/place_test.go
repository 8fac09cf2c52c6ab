package filesync

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Replacing a file keeps the old version unless the new one has the same content.
func TestReplaceKeepsUnseenChanges(t *testing.T) {
	for _, tt := range []struct {
		differs, changed bool
		kept             map[string]string
	}{
		{false, false, map[string]string{}},
		{true, false, map[string]string{"x": "-rw-r--r-- old"}},
		{false, true, map[string]string{"x": "-rw-r--r-- newer"}},
	} {
		d := newDevice(t, newFake())
		d.write("x", "old")
		root, err := os.OpenRoot(d.dir)
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		found, err := d.scanner.scan(root)
		if err != nil {
			t.Fatal(err)
		}
		p, err := newPlacer(root, found)
		if err != nil {
			t.Fatal(err)
		}
		if tt.changed {
			d.write("x", "newer")
		}
		d.write(newFile, "new")
		e := found.tree["x"]
		if tt.differs {
			e.Chunks = nil
		}
		if err := p.replace("x", e); err != nil {
			t.Fatal(err)
		}
		d.expect("replaced", false, map[string]string{"x": "-rw-r--r-- new"})
		if got := d.content(true); !maps.Equal(got, tt.kept) {
			t.Errorf("%+v: kept %q", tt, got)
		}
	}
}

// Root and the owner of the folder may take turns to run the program.
func TestOwnFilesBelongToTheOwner(t *testing.T) {
	testenv.Root(t)
	const owner = 12345
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	if err := os.Chown(b.dir, owner, owner); err != nil {
		t.Fatal(err)
	}
	a.write("folder/x", "a")
	b.write("folder/x", "b")
	if err := os.Chown(filepath.Join(a.dir, "folder"), owner, owner); err != nil {
		t.Fatal(err)
	}
	a.sync()
	b.sync()
	seen := 0
	err := filepath.WalkDir(filepath.Join(b.dir, ownDir), func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && info.Sys().(*syscall.Stat_t).Uid != owner && e.Name() != "x" {
			t.Errorf("%s does not belong to the owner of the folder", name)
		}
		seen++
		return err
	})
	if err != nil || seen != 6 {
		t.Errorf("%d files and folders, %v", seen, err)
	}
}
