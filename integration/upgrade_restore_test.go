package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Release 0.5 would add other idempotency keys at the restore, and later apply a repetition that the others skip.
func TestNoMemberMissesTheLevelOfARestore(t *testing.T) {
	t.Parallel()
	other := newAgent(t, lab.New(t, 1), 1)
	other.start()
	other.must("init")
	other.awaitCLI("put", "door", "shut")
	if _, err := other.client.WithKey(client.Key{Text: "own"}).Put(t.Context(), "door", []byte("open"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	file := other.path("state.backup")
	other.must("backup", file)
	restore := []string{"restore", "--yes", file}

	c := releasedCluster(t, "")
	one := c.agents[0]
	back := c.agents[2]
	one.awaitCLI("members", "transfer", one.name())
	one.awaitCLI("queue", "put", "jobs", "all have told their level")
	back.proc.Kill()
	one.fails(restore, exitNo, back.name()+" has not confirmed its version")
	back.start()
	one.awaitCLI(restore...)
	back.proc.Kill()

	back.release = lab.ReleaseBinary(t, lab.FifthRelease)
	back.proc = c.net.Start(back.i, lab.Command{Name: "the earlier release", Args: back.commandLine("run"), Env: back.env})
	if err := back.proc.Wait(30 * time.Second * slowness); err == nil || !strings.Contains(back.proc.Log(), "the identity file") {
		t.Fatalf("the earlier release ended with: %v", err)
	}
	back.upgrade()
	back.awaitCLI("get", "door")
}
