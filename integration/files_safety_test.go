package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// awaitFindingOnAll waits until every device shows a finding with this text in it.
func (c *cluster) awaitFindingOnAll(code, text string) {
	c.t.Helper()
	for _, a := range c.agents {
		lab.Eventually(c.t, "the status shows "+code, 60*time.Second*slowness, func() error {
			st, err := a.status()
			if err == nil && !slices.ContainsFunc(st.Findings, func(f api.Finding) bool { return f.Code == code && strings.Contains(f.Text, text) }) {
				err = fmt.Errorf("%s has %+v", a.name(), st.Findings)
			}
			return err
		})
	}
}

// A program with two folders gets the files of a backup. When a file outgrows the limit, the program
// starts only on the device that has this file.
func TestFilesAreRestoredAndNeverLeftBehind(t *testing.T) {
	t.Parallel()
	c := newFolders(t, 2)
	one, two := c.agents[0], c.agents[1]
	work := t.TempDir()
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, a := range c.agents {
		for _, sub := range []string{"/etc", "/data"} {
			if err := os.Mkdir(c.dirs[a]+sub, 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--files", c.dirs[a] + "/etc", "--files", c.dirs[a] + "/data", "app", "--", "sh", "-c",
			`echo $(cat "$0/etc/conf") $(wc -c < "$0/data/db") >> "$1/runs"; until rm "$1/crash" 2>/dev/null; do sleep 0.2; done`, c.dirs[a], work}
	}
	runs := filepath.Join(work, "runs")
	write(c.dirs[one]+"/etc/conf", "good")
	write(c.dirs[one]+"/data/db", "old")
	c.run(one)
	awaitText(t, runs, "good 3\n")
	c.run(two)
	one.must("backup", work+"/backup")
	write(c.dirs[one]+"/etc/conf", "mistake")
	one.must("restore", "--yes", work+"/backup")
	c.awaitFindingOnAll("files_restored", "/etc")
	write(work+"/crash", "")
	awaitText(t, runs, "good 3\ngood 3\n")

	write(c.dirs[one]+"/data/db", strings.Repeat("x", 9_000_000))
	c.awaitFindingOnAll("files_behind", "/data/db")
	one.must("locks", "move", "app", two.name())
	awaitText(t, runs, "good 3\ngood 3\ngood 9000000\n")
}

// Wrappers of the last release and of today hand a folder to each other.
func TestFilesMoveBetweenReleases(t *testing.T) {
	t.Parallel()
	old := []string{lab.ReleaseBinary(t, lab.PreviousRelease)}
	c := newFolders(t, 2)
	want := ""
	for i, wrapper := range [][]string{old, program, old, old, program, program, old} {
		a := c.agents[i%2]
		file := filepath.Join(c.dirs[a], "runs")
		args := append(slices.Clone(wrapper), "lock", "--files", c.dirs[a], "app", "--", "sh", "-c", fmt.Sprintf("echo %d >> %s", i, file))
		if err := c.net.Start(a.i, lab.Command{Name: "a wrapper", Env: a.env, Args: args}).Wait(60 * time.Second * slowness); err != nil {
			t.Fatal(err)
		}
		want += fmt.Sprintln(i)
		awaitText(t, file, want)
	}
}
