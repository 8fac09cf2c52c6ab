package failover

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

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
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
	c := harness.NewFolders(t, 3)
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--data", c.Dirs[a], "album", "--", "sleep", "1000"}
	}
	holder := c.Agents[0]
	standby := c.Agents[1]
	for _, a := range c.Agents[:2] {
		c.Dirs[a] = filepath.Join(lab.NewCard(t, t.TempDir(), 256).Dir, "album")
		check(os.Mkdir(c.Dirs[a], 0o755))
	}
	content := make([]byte, photos*photoBytes)
	_, _ = rand.Read(content)
	check(os.WriteFile(c.Dirs[holder]+"/index", []byte("index"), 0o644))
	check(os.Mkdir(c.Dirs[holder]+"/photos", 0o755))
	for i := range photos {
		check(os.WriteFile(fmt.Sprint(c.Dirs[holder], "/photos/", i), content[i*photoBytes:][:photoBytes], 0o644))
	}
	runSync(c, holder)
	awaitHolder(c, "album", 0, holder)
	runSync(c, standby)
	_, token := awaitHolder(c, "album", 0, holder, standby)

	// A rename takes all photos at once. After a snapshot amid their removal, the last few could go to the packs, not the trash.
	removed := filepath.Join(c.Dirs[holder], "../removed")
	check(os.Rename(c.Dirs[holder]+"/photos", removed))
	check(os.RemoveAll(removed))
	lab.Eventually(t, "the standby has the photos in its trash", time.Minute*harness.Slowness, func() error {
		if list := holder.Must("data", "list", "album"); !strings.Contains(list, "60 MiB of removed files") {
			return errors.New(list)
		}
		return nil
	})
	states := savedStates(holder, "album")
	before := states[slices.IndexFunc(states, func(s replica.Saved) bool { return s.Reason == packstore.Deletion })]
	holder.Must("data", "verify", "album")

	trash := filepath.Join(c.Dirs[standby], "../.album.edgeraft/trash")
	check(os.Rename(trash, trash+".away"))
	if _, err := holder.CLI("", "data", "verify", "album"); !strings.Contains(fmt.Sprint(err), c.Dirs[standby]+"/photos/") {
		t.Errorf("without the trash, verify says: %v", err)
	}
	prints(holder, "to get the other files", "data", "restore", "--yes", "album", "--id", fmt.Sprint(before.ID))
	check(os.Rename(trash+".away", trash))
	holder.Must("data", "verify", "album")

	holder.Must("data", "restore", "--yes", "album", "--id", fmt.Sprint(before.ID))
	awaitHolder(c, "album", token, holder, standby)
	for _, a := range c.Agents[:2] {
		for i := range photos {
			if got, err := os.ReadFile(fmt.Sprint(c.Dirs[a], "/photos/", i)); !bytes.Equal(got, content[i*photoBytes:][:photoBytes]) {
				t.Fatalf("%s lacks photo %d: %v", a, i, err)
			}
		}
	}
}
