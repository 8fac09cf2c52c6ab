package agent

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

func invitationOf(a *harness.Agent) string { return a.AwaitCLI("invite", "--for", "0") }

// awaitInvitationOnAll waits until all members print an invitation, and have it in their key files.
func awaitInvitationOnAll(c *harness.Cluster, want string) {
	c.T.Helper()
	for _, a := range c.Agents {
		lab.Eventually(c.T, a.Name()+" has the invitation", 30*time.Second*harness.Slowness, func() error {
			inFile, _ := os.ReadFile(a.Path("cluster.key"))
			if printed := invitationOf(a); printed != want || string(inFile) != want+"\n" {
				return fmt.Errorf("it prints %s, and its file has %q; want %s", printed, inFile, want)
			}
			return nil
		})
	}
}

// A member that has lost its key file still has the invitation, also after an upgrade.
func TestMemberWithoutKeyFile(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, lab.LastRelease)
	first := invitationOf(c.Agents[0])
	a := c.Agents[2]
	for range 2 { // the second time, its own file `trust` has the invitation
		a.Proc.Terminate(30 * time.Second * harness.Slowness)
		if err := os.Remove(a.Path("cluster.key")); err != nil {
			t.Fatal(err)
		}
		a.Upgrade()
		a.Fails([]string{"init"}, harness.ExitNo, "belongs to a cluster already")
		a.Must("status", "--wait", "2m")
		awaitInvitationOnAll(c, first)
	}
}

func TestReplacedInvitationNeverReturns(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	leaked := invitationOf(c.Agents[0])
	fresh := c.Agents[1].AwaitCLI("invite", "--replace")
	if fresh == leaked {
		t.Fatal("the invitation was not replaced")
	}
	awaitInvitationOnAll(c, fresh)
	for _, a := range c.Agents {
		a.Proc.Kill()
		writeFile(t, a.Path("cluster.key"), []byte(leaked))
		for _, flag := range []string{"--replace-key", "--if-needed"} {
			a.Fails([]string{"join", flag, "--file", a.Path("cluster.key")}, harness.ExitNo, "has replaced this invitation")
		}
	}
	for _, a := range c.Agents {
		a.Start()
	}
	awaitInvitationOnAll(c, fresh)
}

// Without a quorum, the refused commands leave the invitation and the block of a stolen device as they are.
func TestRefusalsWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	a := c.Agents[0]
	const stolen = "abcdefgh234567ab"
	a.Must("members", "remove", "--stolen", stolen)
	for _, other := range c.Others(a) {
		other.Proc.Kill()
	}
	a.Fails([]string{"status", "--wait", "1s"}, harness.ExitNo, "was not reached")
	before := setupFiles(a)
	a.Fails([]string{"members", "add", stolen, "--timeout", "2s"}, harness.ExitNo)
	a.Fails([]string{"invite", "--replace", "--timeout", "2s"}, harness.ExitNo)
	a.Fails([]string{"members", "remove", "--if-needed", "attic", "--timeout", "2s"}, harness.ExitNo)
	if after := setupFiles(a); after != before {
		t.Errorf("the files changed from\n%s\nto\n%s", before, after)
	}
}

// A script that is interrupted leaves an empty key file. Only a member can do without the key.
func TestEmptyKeyFile(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	writeFile(t, a.Path("cluster.key"), nil)
	refuses(a, harness.ExitNo, a.Path("cluster.key"), "the text is malformed")

	key := a.AwaitCLI("keygen")
	writeFile(t, a.Path("cluster.key"), []byte(key))
	a.Start()
	a.Must("init")
	a.Proc.Terminate(30 * time.Second * harness.Slowness)
	writeFile(t, a.Path("cluster.key"), nil)
	a.Start()
	awaitInvitationOnAll((&harness.Cluster{T: t, Agents: []*harness.Agent{a}}), key)
}

// Whatever the key file has, a member that has lost its database returns to its cluster, and founds no other.
func TestInvitationOutlastsTheDatabase(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	a := c.Agents[2]
	leaked := invitationOf(a)
	fresh := a.AwaitCLI("invite", "--replace")
	awaitInvitationOnAll(c, fresh)
	writeFile(t, a.Path("leaked"), []byte(leaked))
	a.Fails([]string{"join", "--as-new", "--yes", "--file", a.Path("leaked")}, harness.ExitNo, "has replaced this invitation")
	for _, text := range []string{leaked, "", "some other secret"} {
		a.Proc.Kill()
		writeFile(t, a.Path("cluster.key"), []byte(text))
		writeFile(t, a.Path("data/log.db"), []byte("noise"))
		a.Start()
		a.Fails([]string{"init"}, harness.ExitNo)
		a.Must("status", "--wait", "2m", "--until", "member")
		clustertest.AwaitMembers(t, time.Minute*harness.Slowness, c.Agents, clustertest.Want{Voters: 3, Members: 3}) // without its earlier identity
		if got := invitationOf(a); got != fresh {
			t.Errorf("with %q in its file, it has the invitation %s", text, got)
		}
	}
	a.AwaitFinding("key_copy_bad", "malformed")
	if text, err := os.ReadFile(a.Path("cluster.key")); string(text) != "some other secret" {
		t.Errorf("a file without an invitation was changed to %q: %v", text, err)
	}
}

// A follower shortens the time in the cluster's first hour, and the leader obeys.
func TestInviteForShortensTheTime(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	leader := harness.NewAgent(t, net, 1)
	follower := harness.NewAgent(t, net, 2)
	leader.Start()
	key := clustertest.Init(t, leader).Key
	clustertest.Join(t, follower, key)
	follower.Start()
	follower.Must("status", "--wait", "2m", "--until", "member")
	openFor := func(args ...string) time.Duration {
		var invitation api.Invitation
		if err := json.Unmarshal([]byte(follower.Must(append([]string{"invite", "--json"}, args...)...)), &invitation); err != nil {
			t.Fatal(err)
		}
		return time.Duration(invitation.OpenMS) * time.Millisecond
	}
	if got := openFor(); got <= 15*time.Minute {
		t.Errorf("a plain invite has shortened the first hour to %v", got)
	}
	openFor("--for", "14d")
	if got := openFor("--for", "1ms"); got > time.Millisecond {
		t.Errorf("devices may join for %v", got)
	}

	late := harness.NewAgent(t, net, 3)
	clustertest.Join(t, late, key)
	late.Start()
	leader.AwaitFinding("wants_to_join", late.Name())
	openFor()
	late.Must("status", "--wait", "2m", "--until", "member")
}
