package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// allowVolatile lets an agent treat a tmpfs like a disk.
const allowVolatile = "EDGERAFT_VOLATILE_STORAGE=allow"

// A voter restarts under an overlay in memory, as raspi-config sets it up.
func TestOverlayInMemoryCostsTheVote(t *testing.T) {
	t.Parallel()
	c := newFolders(t, 2)
	a := c.agents[1]
	a.proc.Kill()
	mount := func(kind, dir, options string) {
		if err := syscall.Mount("edgeraft-test", dir, kind, 0, options); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	}
	memory := t.TempDir()
	mount("tmpfs", memory, "")
	for _, sub := range []string{"/upper", "/work"} {
		if err := os.Mkdir(memory+sub, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	data := filepath.Join(a.dir, "data")
	mount("overlay", data, fmt.Sprintf("lowerdir=%s,upperdir=%[2]s/upper,workdir=%[2]s/work", data, memory))
	a.env = append(a.env, "EDGERAFT_VOLATILE_STORAGE=demote")
	a.start()
	c.awaitFindingOnAll("storage_volatile", a.name())
	lab.Eventually(t, "the device has no vote", 60*time.Second*slowness, func() error {
		st, err := a.status()
		for _, m := range st.Members {
			if m.Self == (m.Role == "voter") {
				return fmt.Errorf("%s is a %s", m.Name, m.Role)
			}
		}
		return err
	})
}
