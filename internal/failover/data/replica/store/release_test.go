package store

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// listing is what the program of a release has printed for `data list --json`.
type listing struct {
	Copies []struct {
		takeover.Copy
		Name string `json:"device_name"`
	}
	History []struct {
		Point
		ID     uint64
		Device string `json:"device_name"`
	}
}

// The program of the release has written the copies, and has exported their saved states: scripts/make-fixtures.sh.
func TestCopiesOfReleaseOpenWhole(t *testing.T) {
	testenv.Root(t) // for the owners of the files
	for _, release := range []string{release04, "d15b1d6", "c382c5f8", release07} {
		t.Run(release, func(t *testing.T) { openCopiesOf(t, release) })
	}
}

func openCopiesOf(t *testing.T, release string) {
	root := t.TempDir()
	check(t, exec.Command("tar", "-xzf", filepath.Join("testdata", release, "copies.tar.gz"), "-C", root).Run())
	text, err := os.ReadFile(root + "/list.json")
	check(t, err)
	var listed listing
	check(t, json.Unmarshal(text, &listed))
	if len(listed.History) < 3 {
		t.Fatalf("the fixture has only the states %+v", listed.History)
	}
	newest, err := os.ReadFile(root + "/b/files/list")
	check(t, err)

	testenv.BubbleAt(t, listed.Copies[0].Time.Add(time.Minute), time.Hour, func(t *testing.T) { // restore points expire
		stores := map[string]*Store{}
		for _, c := range listed.Copies {
			s := openMoved(t, filepath.Join(root, c.Name))
			stores[c.Name] = s
			if got := s.Copy(); got.ID != c.ID || got.Version != c.Version || !got.Whole || s.Notes().DamagedFile != "" {
				t.Errorf("the copy of %s is %+v with %+v, want %+v", c.Name, got, s.Notes(), c.Copy)
			}
			if got, err := os.ReadFile(filepath.Join(root, c.Name, "files/list")); !bytes.Equal(got, newest) {
				t.Errorf("%s lacks the last version: %v", c.Name, err)
			}
		}
		for _, saved := range listed.History {
			past, err := stores[saved.Device].states.OpenSnapshot(t.Context(), saved.Number)
			check(t, err)
			want := archivedFiles(t, fmt.Sprintf("%s/%d.tar", root, saved.ID))
			if got := savedFiles(t, past); !maps.Equal(got, want) || past.Kept != saved.Kept || past.Reason != saved.Reason {
				t.Errorf("the state %+v is %+v with %.200q, want %.200q", saved, past.Summary, got, want)
			}
			past.Close()
		}
	})
}

// openMoved opens a copy whose folder has got another path and inode.
func openMoved(t *testing.T, dir string) *Store {
	c := Config{Layout: tree.Layout{Dirs: []string{dir + "/files"}, Owners: tree.ByName}, Dir: dir + "/private", Reserve: 1 << 20}
	folders, err := tree.Open(c.Layout)
	check(t, err)
	defer folders.Close()
	moved := privateDir(t, c.Dir)
	moved.Config = c
	moved.folders = folders
	check(t, moved.loadState())
	moved.state.Folders, err = marksOf(folders)
	check(t, err)
	check(t, moved.saveState())
	s, err := Open(t.Context(), c)
	check(t, err)
	t.Cleanup(s.Close)
	return s
}

// savedFiles and archivedFiles return the content of each file and link, by its last name.
func savedFiles(t *testing.T, past *saved.SnapshotReader) map[string]string {
	files := map[string]string{}
	for p, e := range past.CompleteFiles.All() {
		var content strings.Builder
		var block tree.Block
		for n := range tree.Blocks(e.Size) {
			check(t, past.Read(p, n, &block))
			content.Write(block.Within(n, e.Size))
		}
		if e.Kind != tree.Dir {
			files[path.Base(p)] = content.String() + e.Target
		}
	}
	return files
}

func archivedFiles(t *testing.T, name string) map[string]string {
	archive, err := os.ReadFile(name)
	check(t, err)
	files := map[string]string{}
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		check(t, err)
		content, err := io.ReadAll(r)
		check(t, err)
		if h.Typeflag != tar.TypeDir {
			files[path.Base(h.Name)] = string(content) + h.Linkname
		}
	}
}
