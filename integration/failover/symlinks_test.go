package failover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A user owns a home, and points root's commands at a folder that only root may read.
func TestRootFollowsNoLinkOfAUser(t *testing.T) {
	t.Parallel()
	const refusal = "another user could have placed"
	a := harness.NewFolders(t, 1).Agents[0]
	top := t.TempDir()
	t.Cleanup(func() {
		text, _ := os.ReadFile(top + "/secret/marker")
		if names, _ := filepath.Glob(top + "/secret/*"); len(names) != 1 || string(text) != "root's\n" {
			t.Errorf("the folder of root has %q, and the marker %q", names, text)
		}
	})
	harness.ShellIn(t, top, `mkdir -p home/cfg home/data disk; mkdir -m 700 secret; echo "root's" >secret/marker; echo own >home/cfg/own
		ln -s ../secret home/dir; ln -s ../secret home/.data.edgeraft; ln -s ../secret/marker home/file
		chown -hR 4711 home; ln -s ../disk home/roots`)
	home := top + "/home/"

	a.Expect(2, refusal, "sync", home+"dir")
	a.Expect(2, refusal, "lock", "--data", home+"dir", "l", "--", "true")
	a.Expect(2, refusal, "lock", "--data", home+"data", "l", "--", "true") // its journal
	a.Expect(1, refusal, "backup", "--overwrite", home+"file")
	a.Expect(1, refusal, "backup", home+"dir/new")
	a.Expect(1, refusal, "restore", "--check", home+"file")
	a.Expect(1, refusal, "data", "import", "l", home+"file")

	a.Must("backup", home+"roots/backup")
	a.Must("restore", "--check", top+"/disk/backup")
	a.Must("lock", "--data", home+"roots", "--data-state", home+"journal", "l", "--", "true")

	sync := a.Run("sync", home+"cfg")
	lab.Eventually(t, "the folder is shared", time.Minute*harness.Slowness, func() error {
		_, err := os.Stat(home + "cfg/.edgeraft")
		return err
	})
	harness.ShellIn(t, home, `mv cfg old; ln -s ../secret new; chown -h 4711 new; mv new cfg`)
	lab.Eventually(t, "sync refuses the link", time.Minute*harness.Slowness, func() error {
		return harness.Lacking(sync.Log(), refusal)
	})
	if backup := a.Must("backup", "-"); strings.Contains(backup, "marker") {
		t.Error("the shared state has root's file")
	}
}
