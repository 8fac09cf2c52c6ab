package failover

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var (
	syncEdits   = flag.Int("sync-edits", 30, "random changes of TestSyncedFolders")
	syncDevices = flag.Int("sync-devices", 3, "devices of TestSyncedFolders")
)

// changeFolder writes or removes a random file.
func changeFolder(c *harness.Folders, r *rand.Rand, a *harness.Agent, number int) {
	name := filepath.Join(c.Dirs[a], fmt.Sprintf("folder-%d/file-%d", r.IntN(3), r.IntN(4)))
	if r.IntN(5) == 0 {
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			c.T.Fatal(err)
		}
		return
	}
	text := fmt.Sprintf("%d from %s%s", number, a.Name(), strings.Repeat(".", r.IntN(50000)))
	for range 3 { // another device may have removed the folder
		_ = os.MkdirAll(filepath.Dir(name), 0o755)
		if os.WriteFile(name, []byte(text), 0o644) == nil {
			return
		}
	}
}

// All devices change random files of a folder, while devices are killed and isolated. At the end
// all folders are equal.
func TestSyncedFolders(t *testing.T) {
	t.Parallel()
	c := harness.NewFolders(t, *syncDevices)
	c.Args = func(a *harness.Agent) []string {
		return []string{"sync", c.Dirs[a], "--name", "app", "--then", "echo ran > " + filepath.Join(a.Dir, "then")}
	}
	for _, a := range c.Agents {
		runSync(c, a)
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	pace := time.NewTicker(200 * time.Millisecond) // one save then has several changes
	defer pace.Stop()
	mend := func() {}
	for i := range *syncEdits {
		<-pace.C
		changeFolder(c, r, c.Agents[r.IntN(len(c.Agents))], i)
		if i%10 != 5 {
			continue
		}
		mend()
		switch a := c.Agents[r.IntN(len(c.Agents))]; r.IntN(3) {
		case 0:
			c.Net.Isolate(a.Number)
			mend = c.Net.Heal
		case 1:
			a.Proc.Kill()
			mend = a.Start
		default:
			c.Proc[a].Kill()
			mend = func() { runSync(c, a) }
		}
	}
	mend()
	for _, a := range c.Agents {
		if err := os.WriteFile(filepath.Join(c.Dirs[a], "last-of-"+a.Name()), []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lab.Eventually(t, "all folders are alike", 120*time.Second*harness.Slowness, func() error {
		want := folderContent(c, c.Agents[0], false)
		for _, a := range c.Agents {
			got := folderContent(c, a, false)
			if want["last-of-"+a.Name()] == "" || !maps.Equal(got, want) {
				return fmt.Errorf("%s has %d files, %s has %d", a.Name(), len(got), c.Agents[0].Name(), len(want))
			}
		}
		return nil
	})
	for _, a := range c.Agents {
		// The command runs only after the files are in place.
		lab.Eventually(t, "the command after a change runs on "+a.Name(), 60*time.Second*harness.Slowness, func() error {
			_, err := os.Stat(filepath.Join(a.Dir, "then"))
			return err
		})
		t.Logf("%s: %d files, %d versions aside", a.Name(), len(folderContent(c, a, false)), len(folderContent(c, a, true)))
	}
}

// The releases have stored these backups after `edgeraft lock --files`: scripts/make-fixtures.sh.
func TestFilesOfAnOldBackupAreExported(t *testing.T) {
	t.Parallel()
	var list strings.Builder
	for i := range 30000 {
		fmt.Fprintln(&list, i+1)
	}
	for _, release := range []string{lab.SecondRelease, lab.LastRelease} {
		a := harness.NewFolders(t, 1).Agents[0]
		a.Must("restore", "--yes", "../../internal/agent/testdata/"+release+"/files.backup")
		prints(a, "lock\tzigbee", "files")
		dir := filepath.Join(t.TempDir(), "new")
		a.Must("files", "export", "zigbee", dir)
		for name, want := range map[string]string{"devices/list": list.String(), "key": "secret\n"} {
			if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
				t.Errorf("%s: %s has %.20q: %v", release, name, got, err)
			}
		}
		if info, err := os.Stat(filepath.Join(dir, "key")); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: the key is %v: %v", release, info, err)
		}
		if top, err := os.ReadDir(dir); len(top) != 2 {
			t.Errorf("%s: the folder has %v: %v", release, top, err)
		}
		// The backups also have a report about a symbolic link that was left out.
		if status := a.Must("status", "--json"); strings.Contains(status, "files_") {
			t.Errorf("%s: the status is %s", release, status)
		}
	}
}

// foldersAfterFiles has run a program under --files of the last release on each device in turn. Its file names the device.
func foldersAfterFiles(t *testing.T, devices int) *harness.Folders {
	c := harness.NewFolders(t, devices)
	for _, a := range c.Agents {
		a.Release = lab.ReleaseBinary(t, lab.LastRelease)
		a.Must("lock", "--files", c.Dirs[a], "notes", "--", "sh", "-c", `echo "$1" >"$0/list"`, c.Dirs[a], a.Name())
		a.Release = ""
	}
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--data", c.Dirs[a], "notes", "--", "sleep", "1000"}
	}
	return c
}

func runRefused(c *harness.Folders, a *harness.Agent, reason string) {
	runSync(c, a)
	lab.Eventually(c.T, a.Name()+" refuses to begin", time.Minute*harness.Slowness, func() error { return harness.Lacking(c.Proc[a].Log(), reason) })
}

func awaitListOf(c *harness.Folders, author *harness.Agent, on ...*harness.Agent) {
	awaitHolder(c, "notes", 0, on...)
	for _, a := range on {
		lab.Eventually(c.T, a.Name()+" has the newest files", time.Minute*harness.Slowness, func() error {
			return harness.Lacking(folderContent(c, a, false)["list"], author.Name())
		})
	}
}

func TestOldFilesDoNotBecomeData(t *testing.T) {
	t.Parallel()
	c := foldersAfterFiles(t, 2)
	stale, last := c.Agents[0], c.Agents[1]
	runRefused(c, stale, fmt.Sprintf("%q ran it last", last.Name()))
	runSync(c, last)
	awaitListOf(c, last, stale, last)
}

// The steps of docs/reference/older-releases.md, while a device with old files waits to begin.
func TestExportedFilesBecomeData(t *testing.T) {
	t.Parallel()
	c := foldersAfterFiles(t, 3)
	stale, chosen, lost := c.Agents[0], c.Agents[1], c.Agents[2]
	lost.Proc.Kill()
	c.AwaitLeader(c.Others(lost))
	chosen.AwaitCLI("members", "remove", lost.Name())
	runRefused(c, stale, "has left the cluster")
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", `chmod 750 "$0" && find "$0" -mindepth 1 -delete`, c.Dirs[chosen]).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	chosen.Must("files", "export", "notes", c.Dirs[chosen])
	if info, err := os.Stat(c.Dirs[chosen]); err != nil || info.Mode().Perm() != 0o750 {
		t.Errorf("the folder is %v: %v", info, err)
	}
	runRefused(c, chosen, "edgeraft data use notes DEVICE")
	chosen.Must("data", "use", "--yes", "notes", chosen.Name())
	awaitListOf(c, lost, stale, chosen)
}
