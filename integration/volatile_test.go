package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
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

// bootWithOverlay stops an agent, and gives it the data directory of a boot with Bullseye's overlay, whose upper
// layer is missing from the mount table.
func (a *agent) bootWithOverlay() {
	a.proc.Kill()
	data := filepath.Join(a.dir, "data")
	unmount := func() { _ = syscall.Unmount(data, syscall.MNT_DETACH) }
	unmount()
	a.t.Cleanup(unmount)
	shellIn(a.t, a.t.TempDir(), `mkdir m; mount -t tmpfs x m; mkdir m/upper m/work
		mount -t overlay -o "lowerdir=`+data+`,upperdir=$PWD/m/upper,workdir=$PWD/m/work" overlay `+data+`; umount -l m`)
	a.env = append(a.env, "EDGERAFT_VOLATILE_STORAGE=demote")
}

func TestNoWriteIsAcknowledgedFromMemory(t *testing.T) {
	t.Parallel()
	cluster := newFolders(t, 3)
	a, b, c := cluster.agents[0], cluster.agents[1], cluster.agents[2]
	a.must("put", "k", "old")
	b.proc.Kill()
	c.bootWithOverlay()
	c.start()
	c.awaitFinding("storage_volatile")
	if _, err := a.cli("", "put", "--timeout", "5s", "lost", "with the power"); err == nil {
		t.Error("one card and one overlay have acknowledged a write")
	}

	b.start()
	for _, value := range []string{"first", "second", "third"} {
		a.awaitCLI("put", "k", value)
		lab.Eventually(t, "the device is a learner with the "+value+" value", time.Minute*slowness, func() error {
			st, err := c.status()
			if err != nil || slices.ContainsFunc(st.Members, func(m api.Member) bool { return m.Self == (m.Role == "voter") }) {
				return fmt.Errorf("%+v: %w", st.Members, err)
			}
			got, _ := c.cli("", "get", "--stale", "k")
			return lacking(got, value)
		})
		c.bootWithOverlay()
		c.start()
	}
	c.awaitFinding("storage_volatile")
	if st, err := a.status(); err != nil || strings.Contains(fmt.Sprint(st.Findings), "copy") {
		t.Errorf("it is taken for a clone: %+v: %v", st.Findings, err)
	}
	var st api.Status
	lab.Eventually(t, "the agent answers, which starts again after such a boot", time.Minute*slowness, func() (err error) {
		st, err = c.status()
		return err
	})
	if st.Storage.Card.Kind != "memory" {
		t.Errorf("its memory is taken for a card: %+v", st.Storage.Card)
	}
}
