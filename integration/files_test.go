package integration

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

var (
	syncEdits   = flag.Int("sync-edits", 30, "random changes of TestSyncedFolders")
	syncDevices = flag.Int("sync-devices", 3, "devices of TestSyncedFolders")
)

// folders is a cluster in which each device has a folder and a program that synchronises it.
type folders struct {
	*cluster
	dirs map[*agent]string
	args func(*agent) []string
	proc map[*agent]*lab.Process
}

func newFolders(t *testing.T, devices int) *folders {
	net := lab.New(t, devices)
	c := &folders{cluster: &cluster{t: t, net: net}, dirs: map[*agent]string{}, proc: map[*agent]*lab.Process{}}
	for i := range devices {
		a := newAgent(t, net, i+1, "EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s")
		c.agents = append(c.agents, a)
		c.dirs[a] = t.TempDir()
	}
	one := c.agents[0]
	one.start()
	invitation := clustertest.Init(t, one).Key
	for _, a := range c.agents[1:] {
		a.start()
		clustertest.Join(t, a, invitation)
	}
	c.awaitMembers()
	return c
}

func (c *folders) run(a *agent) {
	c.proc[a] = c.net.Start(a.i, lab.Command{Name: "the files of " + a.name(), Env: a.env, Args: append(slices.Clone(program), c.args(a)...)})
}

// content returns all files of a device's folder by path. If aside is true, it returns the replaced
// versions instead.
func (c *folders) content(a *agent, aside bool) map[string]string {
	all := map[string]string{}
	start := c.dirs[a]
	if aside {
		start = filepath.Join(start, ".edgeraft", "aside")
	}
	_ = filepath.WalkDir(start, func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil // the file was replaced meanwhile; the caller tries again
		}
		if e.Name() == ".edgeraft" {
			return fs.SkipDir
		}
		if e.Type().IsRegular() {
			text, _ := os.ReadFile(name)
			all[strings.TrimPrefix(name, start+"/")] = string(text)
		}
		return nil
	})
	return all
}

// change writes or removes a random file.
func (c *folders) change(r *rand.Rand, a *agent, number int) {
	name := filepath.Join(c.dirs[a], fmt.Sprintf("folder-%d/file-%d", r.IntN(3), r.IntN(4)))
	if r.IntN(5) == 0 {
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			c.t.Fatal(err)
		}
		return
	}
	text := fmt.Sprintf("%d from %s%s", number, a.name(), strings.Repeat(".", r.IntN(50000)))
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
	c := newFolders(t, *syncDevices)
	c.args = func(a *agent) []string {
		return []string{"sync", c.dirs[a], "--name", "app", "--then", "echo ran > " + filepath.Join(a.dir, "then")}
	}
	for _, a := range c.agents {
		c.run(a)
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	pace := time.NewTicker(200 * time.Millisecond) // one save then has several changes
	defer pace.Stop()
	mend := func() {}
	for i := range *syncEdits {
		<-pace.C
		c.change(r, c.agents[r.IntN(len(c.agents))], i)
		if i%10 != 5 {
			continue
		}
		mend()
		switch a := c.agents[r.IntN(len(c.agents))]; r.IntN(3) {
		case 0:
			c.net.Isolate(a.i)
			mend = c.net.Heal
		case 1:
			a.proc.Kill()
			mend = a.start
		default:
			c.proc[a].Kill()
			mend = func() { c.run(a) }
		}
	}
	mend()
	for _, a := range c.agents {
		if err := os.WriteFile(filepath.Join(c.dirs[a], "last-of-"+a.name()), []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lab.Eventually(t, "all folders are alike", 120*time.Second*slowness, func() error {
		want := c.content(c.agents[0], false)
		for _, a := range c.agents {
			got := c.content(a, false)
			if want["last-of-"+a.name()] == "" || !maps.Equal(got, want) {
				return fmt.Errorf("%s has %d files, %s has %d", a.name(), len(got), c.agents[0].name(), len(want))
			}
		}
		return nil
	})
	for _, a := range c.agents {
		// The command runs only after the files are in place.
		lab.Eventually(t, "the command after a change runs on "+a.name(), 60*time.Second*slowness, func() error {
			_, err := os.Stat(filepath.Join(a.dir, "then"))
			return err
		})
		t.Logf("%s: %d files, %d versions that lost", a.name(), len(c.content(a, false)), len(c.content(a, true)))
	}
}

// awaitSaved waits until the cluster has stored a small file of the lock.
func (c *folders) awaitSaved(a *agent, name string) {
	c.t.Helper()
	sum := sha256.Sum256([]byte(c.content(a, false)[name]))
	key := ".edgeraft/files/lock/boiler/pieces/" + base64.RawURLEncoding.EncodeToString(sum[:])
	lab.Eventually(c.t, "the cluster has the file "+name, 60*time.Second*slowness, func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second*slowness)
		defer cancel()
		_, err := a.client.Get(ctx, key, client.GetOptions{})
		return err
	})
}

// When a device dies, the files of a program move to the next owner of its lock. Later writes on
// the dead device are kept aside there.
func TestLockedFiles(t *testing.T) {
	t.Parallel()
	c := newFolders(t, 3)
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--ttl", lockTTL.String(), "--files", c.dirs[a], "boiler", "--",
			"sh", "-c", `echo "$1" >> "$0/runs"; exec sleep 1000`, c.dirs[a], a.name()}
	}
	for _, a := range c.agents {
		c.run(a)
	}
	var runs []string
	// next waits until the program has run once more with the files of its last run, and until the
	// cluster has stored them.
	next := func() *agent {
		t.Helper()
		var owner *agent
		lab.Eventually(t, "the program runs with its files", 60*time.Second*slowness, func() error {
			for _, a := range c.agents {
				lines := strings.Fields(c.content(a, false)["runs"])
				if len(lines) == len(runs)+1 && slices.Equal(lines[:len(runs)], runs) && lines[len(runs)] == a.name() {
					owner = a
				}
			}
			if owner == nil {
				return fmt.Errorf("the program ran on %v", runs)
			}
			return nil
		})
		runs = append(runs, owner.name())
		c.awaitSaved(owner, "runs")
		return owner
	}
	first := next()
	first.proc.Kill()
	c.proc[first].Kill()
	next()
	late := filepath.Join(c.dirs[first], "runs")
	if err := os.WriteFile(late, []byte("a late write"), 0o644); err != nil {
		t.Fatal(err)
	}
	first.start()
	c.run(first)
	c.awaitMembers()
	first.must("locks", "move", "boiler", first.name())
	if owner := next(); owner != first {
		t.Errorf("the program runs on %s", owner.name())
	}
	if got := c.content(first, true); len(got) != 1 || !slices.Contains(slices.Collect(maps.Values(got)), "a late write") {
		t.Errorf("aside are %q", got)
	}
}
