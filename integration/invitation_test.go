package integration

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

func (a *agent) invitation() string { return a.awaitCLI("invite", "--for", "0") }

// awaitInvitation waits until all members print an invitation, and have it in their key files.
func (c *cluster) awaitInvitation(want string) {
	c.t.Helper()
	for _, a := range c.agents {
		lab.Eventually(c.t, a.name()+" has the invitation", 30*time.Second*slowness, func() error {
			inFile, _ := os.ReadFile(a.path("cluster.key"))
			if printed := a.invitation(); printed != want || string(inFile) != want+"\n" {
				return fmt.Errorf("it prints %s, and its file has %q; want %s", printed, inFile, want)
			}
			return nil
		})
	}
}

// A member that has lost its key file under release 0.5 fetches the invitation from members of that release.
func TestMemberWithoutKeyFile(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, lab.FifthRelease)
	first := c.agents[0].invitation()
	a := c.agents[2]
	for range 2 { // the second time, its own file `trust` has the invitation
		a.proc.Terminate(30 * time.Second * slowness)
		if err := os.Remove(a.path("cluster.key")); err != nil {
			t.Fatal(err)
		}
		a.upgrade()
		a.fails([]string{"init"}, exitNo, "belongs to a cluster already")
		a.must("status", "--wait", "2m")
		c.awaitInvitation(first)
	}
	a.fails([]string{"members", "rename", "attic"}, exitNo, "upgrade edgeraft on")
}

func TestReplacedInvitationNeverReturns(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	leaked := c.agents[0].invitation()
	fresh := c.agents[1].awaitCLI("invite", "--replace")
	if fresh == leaked {
		t.Fatal("the invitation was not replaced")
	}
	c.awaitInvitation(fresh)
	for _, a := range c.agents {
		a.proc.Kill()
		writeFile(t, a.path("cluster.key"), []byte(leaked))
		for _, flag := range []string{"--replace-key", "--add", "--if-needed"} {
			a.fails([]string{"join", flag, "--file", a.path("cluster.key")}, exitNo, "has replaced this invitation")
		}
	}
	for _, a := range c.agents {
		a.start()
	}
	c.awaitInvitation(fresh)
}

// Without a quorum, the refused commands leave the invitation and the block of a stolen device as they are.
func TestRefusalsWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	a := c.agents[0]
	const stolen = "abcdefgh234567ab"
	a.must("members", "remove", "--stolen", stolen)
	for _, other := range c.others(a) {
		other.proc.Kill()
	}
	a.fails([]string{"status", "--wait", "1s"}, exitNo, "was not reached")
	before := a.setupFiles()
	a.fails([]string{"members", "add", stolen, "--timeout", "2s"}, exitNo)
	a.fails([]string{"invite", "--replace", "--timeout", "2s"}, exitNo)
	a.fails([]string{"members", "remove", "--if-needed", "attic", "--timeout", "2s"}, exitNo)
	if after := a.setupFiles(); after != before {
		t.Errorf("the files changed from\n%s\nto\n%s", before, after)
	}
}

// A script that is interrupted leaves an empty key file. Only a member can do without the key.
func TestEmptyKeyFile(t *testing.T) {
	t.Parallel()
	a := newAgent(t, lab.New(t, 1), 1)
	writeFile(t, a.path("cluster.key"), nil)
	a.refuses(exitNo, a.path("cluster.key"), "the text is malformed")

	key := a.awaitCLI("keygen")
	writeFile(t, a.path("cluster.key"), []byte(key))
	a.start()
	a.must("init")
	a.proc.Terminate(30 * time.Second * slowness)
	writeFile(t, a.path("cluster.key"), nil)
	a.start()
	(&cluster{t: t, agents: []*agent{a}}).awaitInvitation(key)
}

// Whatever the key file has, a member that has lost its database returns to its cluster, and founds no other.
func TestInvitationOutlastsTheDatabase(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	a := c.agents[2]
	leaked := a.invitation()
	fresh := a.awaitCLI("invite", "--replace")
	c.awaitInvitation(fresh)
	writeFile(t, a.path("leaked"), []byte(leaked))
	a.fails([]string{"join", "--as-new", "--yes", "--file", a.path("leaked")}, exitNo, "has replaced this invitation")
	for _, text := range []string{leaked, "", "some other secret"} {
		a.proc.Kill()
		writeFile(t, a.path("cluster.key"), []byte(text))
		writeFile(t, a.path("data/log.db"), []byte("noise"))
		a.start()
		a.fails([]string{"init"}, exitNo)
		a.must("status", "--wait", "2m", "--until", "member")
		clustertest.AwaitMembers(t, time.Minute*slowness, c.agents, clustertest.Want{Voters: 3, Members: 3}) // without its earlier identity
		if got := a.invitation(); got != fresh {
			t.Errorf("with %q in its file, it has the invitation %s", text, got)
		}
	}
	a.awaitFinding("key_copy_bad", "malformed")
	if text, err := os.ReadFile(a.path("cluster.key")); string(text) != "some other secret" {
		t.Errorf("a file without an invitation was changed to %q: %v", text, err)
	}
}
