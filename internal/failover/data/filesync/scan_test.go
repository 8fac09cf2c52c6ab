package filesync

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// The first change after a long rest waits for quietFor like every other one. Otherwise the cluster
// would get half of a file that a program is writing.
func TestAChangeAfterARestIsNotCopiedHalf(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		dir := t.TempDir()
		root, err := os.OpenRoot(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		s := scanner{quiet: quietFor, names: newOwners()}
		look := func() error {
			found, err := s.scan(root)
			if err == nil {
				s.done = found.stamps // as after a complete pass
			}
			return err
		}
		write := func(text string) {
			if err := os.WriteFile(filepath.Join(dir, "app.conf"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("old")
		for range 2 * restlessFor / lookEvery {
			if err := look(); err != nil && !errors.Is(err, errUnchanged) {
				t.Fatal(err)
			}
			<-time.After(lookEvery)
		}
		write("half of the new")
		if err := look(); !errors.Is(err, errUnchanged) {
			t.Errorf("a file that has just changed is copied: %v", err)
		}
		<-time.After(quietFor)
		if err := look(); err != nil {
			t.Errorf("after %v: %v", quietFor, err)
		}
	})
}

// A folder with thousands of files, such as that of Node-RED, keeps its settings.
func TestTheFirstFilesAreThoseOnTop(t *testing.T) {
	dir := t.TempDir()
	write := func(name string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, sub := range []string{"a/b", "node_modules", "z"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for i := range MaxEntries {
		write("a/b/" + strconv.Itoa(i))
		write("node_modules/" + strconv.Itoa(i))
	}
	write("z/settings.js")
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	s := scanner{names: newOwners()}
	found, err := s.scan(root)
	if err != nil {
		t.Fatal(err)
	}
	if !found.tree["z/settings.js"].exists() || found.tree["node_modules"].exists() || len(found.tree) != MaxEntries {
		t.Errorf("the copy has %d entries, with settings.js: %v", len(found.tree), found.tree["z/settings.js"].exists())
	}
}
