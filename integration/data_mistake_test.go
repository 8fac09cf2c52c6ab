package integration

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
)

// The photos take more than the cards have free beyond their reserve.
func TestRemovedPhotosComeBack(t *testing.T) {
	t.Parallel()
	const photos, photoBytes = 60, 1 << 20
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c := newFolders(t, 3)
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--data", c.dirs[a], "album", "--", "sleep", "1000"}
	}
	holder := c.agents[0]
	standby := c.agents[1]
	for _, a := range c.agents[:2] {
		c.dirs[a] = filepath.Join(lab.NewCard(t, t.TempDir(), 256).Dir, "album")
		check(os.Mkdir(c.dirs[a], 0o755))
	}
	content := make([]byte, photos*photoBytes)
	_, _ = rand.Read(content)
	check(os.WriteFile(c.dirs[holder]+"/index", []byte("index"), 0o644))
	check(os.Mkdir(c.dirs[holder]+"/photos", 0o755))
	for i := range photos {
		check(os.WriteFile(fmt.Sprint(c.dirs[holder], "/photos/", i), content[i*photoBytes:][:photoBytes], 0o644))
	}
	c.run(holder)
	c.awaitHolder("album", 0, holder)
	c.run(standby)
	_, token := c.awaitHolder("album", 0, holder, standby)

	// A rename takes all photos at once. After a snapshot amid their removal, the last few could go to the packs, not the trash.
	removed := filepath.Join(c.dirs[holder], "../removed")
	check(os.Rename(c.dirs[holder]+"/photos", removed))
	check(os.RemoveAll(removed))
	lab.Eventually(t, "the standby has the photos in its trash", time.Minute*slowness, func() error {
		if list := holder.must("data", "list", "album"); !strings.Contains(list, "60 MiB of removed files") {
			return errors.New(list)
		}
		return nil
	})
	states := holder.savedStates("album")
	before := states[slices.IndexFunc(states, func(s replica.Saved) bool { return s.Reason == history.Deletion })]
	holder.must("data", "verify", "album")

	trash := filepath.Join(c.dirs[standby], "../.album.edgeraft/trash")
	check(os.Rename(trash, trash+".away"))
	if _, err := holder.cli("", "data", "verify", "album"); !strings.Contains(fmt.Sprint(err), c.dirs[standby]+"/photos/") {
		t.Errorf("without the trash, verify says: %v", err)
	}
	holder.prints("to get the other files", "data", "restore", "--yes", "album", "--id", fmt.Sprint(before.ID))
	check(os.Rename(trash+".away", trash))
	holder.must("data", "verify", "album")

	holder.must("data", "restore", "--yes", "album", "--id", fmt.Sprint(before.ID))
	c.awaitHolder("album", token, holder, standby)
	for _, a := range c.agents[:2] {
		for i := range photos {
			if got, err := os.ReadFile(fmt.Sprint(c.dirs[a], "/photos/", i)); !bytes.Equal(got, content[i*photoBytes:][:photoBytes]) {
				t.Fatalf("%s lacks photo %d: %v", a, i, err)
			}
		}
	}
}
