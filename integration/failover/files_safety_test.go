package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A program with two folders gets the files of a backup. When a file outgrows the limit, the program
// starts only on the device that has this file.
func TestFilesAreRestoredAndNeverLeftBehind(t *testing.T) {
	t.Parallel()
	c := harness.NewFolders(t, 2)
	one, two := c.Agents[0], c.Agents[1]
	work := t.TempDir()
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, a := range c.Agents {
		for _, sub := range []string{"/etc", "/data"} {
			if err := os.Mkdir(c.Dirs[a]+sub, 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--files", c.Dirs[a] + "/etc", "--files", c.Dirs[a] + "/data", "app", "--", "sh", "-c",
			`echo $(cat "$0/etc/conf") $(wc -c < "$0/data/db") >> "$1/runs"; until rm "$1/crash" 2>/dev/null; do sleep 0.2; done`, c.Dirs[a], work}
	}
	runs := filepath.Join(work, "runs")
	write(c.Dirs[one]+"/etc/conf", "good")
	write(c.Dirs[one]+"/data/db", "old")
	runSync(c, one)
	harness.AwaitText(t, runs, "good 3\n")
	runSync(c, two)
	one.Must("backup", work+"/backup")
	write(c.Dirs[one]+"/etc/conf", "mistake")
	one.Must("restore", "--yes", work+"/backup")
	c.AwaitFindingOnAll("files_restored", "/etc")
	write(work+"/crash", "")
	harness.AwaitText(t, runs, "good 3\ngood 3\n")

	write(c.Dirs[one]+"/data/db", strings.Repeat("x", 9_000_000))
	c.AwaitFindingOnAll("files_behind", "/data/db")
	one.Must("locks", "move", "app", two.Name())
	harness.AwaitText(t, runs, "good 3\ngood 3\ngood 9000000\n")
}

// Wrappers of the last release and of today hand a folder to each other.
func TestFilesMoveBetweenReleases(t *testing.T) {
	t.Parallel()
	old := []string{lab.ReleaseBinary(t, lab.PreviousRelease)}
	c := harness.NewFolders(t, 2)
	want := ""
	for i, wrapper := range [][]string{old, harness.Program, old, old, harness.Program, harness.Program, old} {
		a := c.Agents[i%2]
		file := filepath.Join(c.Dirs[a], "runs")
		args := append(slices.Clone(wrapper), "lock", "--files", c.Dirs[a], "app", "--", "sh", "-c", fmt.Sprintf("echo %d >> %s", i, file))
		if err := c.Net.Start(a.Number, lab.Command{Name: "a wrapper", Env: a.Env, Args: args}).Wait(60 * time.Second * harness.Slowness); err != nil {
			t.Fatal(err)
		}
		want += fmt.Sprintln(i)
		harness.AwaitText(t, file, want)
	}
}
