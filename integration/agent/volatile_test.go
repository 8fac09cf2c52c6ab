package agent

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
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A voter restarts under an overlay in memory, as raspi-config sets it up.
func TestOverlayInMemoryCostsTheVote(t *testing.T) {
	t.Parallel()
	c := harness.NewFolders(t, 2)
	a := c.Agents[1]
	a.Proc.Kill()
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
	data := filepath.Join(a.Dir, "data")
	mount("overlay", data, fmt.Sprintf("lowerdir=%s,upperdir=%[2]s/upper,workdir=%[2]s/work", data, memory))
	a.Env = append(a.Env, "EDGERAFT_VOLATILE_STORAGE=demote")
	a.Start()
	c.AwaitFindingOnAll("storage_volatile", a.Name())
	lab.Eventually(t, "the device has no vote", 60*time.Second*harness.Slowness, func() error {
		st, err := a.Status()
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
func bootWithOverlay(a *harness.Agent) {
	a.Proc.Kill()
	data := filepath.Join(a.Dir, "data")
	unmount := func() { _ = syscall.Unmount(data, syscall.MNT_DETACH) }
	unmount()
	a.T.Cleanup(unmount)
	harness.ShellIn(a.T, a.T.TempDir(), `mkdir m; mount -t tmpfs x m; mkdir m/upper m/work
		mount -t overlay -o "lowerdir=`+data+`,upperdir=$PWD/m/upper,workdir=$PWD/m/work" overlay `+data+`; umount -l m`)
	a.Env = append(a.Env, "EDGERAFT_VOLATILE_STORAGE=demote")
}

func TestNoWriteIsAcknowledgedFromMemory(t *testing.T) {
	t.Parallel()
	cluster := harness.NewFolders(t, 3)
	a, b, c := cluster.Agents[0], cluster.Agents[1], cluster.Agents[2]
	a.Must("put", "k", "old")
	b.Proc.Kill()
	bootWithOverlay(c)
	c.Start()
	c.AwaitFinding("storage_volatile")
	if _, err := a.CLI("", "put", "--timeout", "5s", "lost", "with the power"); err == nil {
		t.Error("one card and one overlay have acknowledged a write")
	}

	b.Start()
	for _, value := range []string{"first", "second", "third"} {
		a.AwaitCLI("put", "k", value)
		lab.Eventually(t, "the device is a learner with the "+value+" value", time.Minute*harness.Slowness, func() error {
			st, err := c.Status()
			if err != nil || slices.ContainsFunc(st.Members, func(m api.Member) bool { return m.Self == (m.Role == "voter") }) {
				return fmt.Errorf("%+v: %w", st.Members, err)
			}
			got, _ := c.CLI("", "get", "--stale", "k")
			return harness.Lacking(got, value)
		})
		bootWithOverlay(c)
		c.Start()
	}
	c.AwaitFinding("storage_volatile")
	if st, err := a.Status(); err != nil || strings.Contains(fmt.Sprint(st.Findings), "copy") {
		t.Errorf("it is taken for a clone: %+v: %v", st.Findings, err)
	}
	var st api.Status
	lab.Eventually(t, "the agent answers, which starts again after such a boot", time.Minute*harness.Slowness, func() (err error) {
		st, err = c.Status()
		return err
	})
	if st.Storage.Card.Kind != "memory" {
		t.Errorf("its memory is taken for a card: %+v", st.Storage.Card)
	}
}
