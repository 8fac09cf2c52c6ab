package integration

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Release 0.5 would add other idempotency keys at the restore, and later apply a repetition that the others skip.
func TestNoMemberMissesTheLevelOfARestore(t *testing.T) {
	t.Parallel()
	other := newAgent(t, lab.New(t, 1), 1)
	other.release = lab.ReleaseBinary(t, lab.SixthRelease) // a backup of a new cluster would need a higher level
	other.start()
	other.must("init")
	other.awaitCLI("put", "door", "shut")
	if _, err := other.client.WithKey(client.Key{Text: "own"}).Put(t.Context(), "door", []byte("open"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	file := other.path("state.backup")
	other.must("backup", file)
	restore := []string{"restore", "--yes", file}

	c := upgradedCluster(t)
	one := c.agents[0]
	back := c.agents[2]
	one.awaitCLI("members", "transfer", one.name())
	one.run("present", "here", "all have told their level")
	one.awaitCLI("get", "here")
	back.proc.Kill()
	one.fails(restore, exitNo, "no word from "+back.name())
	back.start()
	one.awaitCLI(restore...)
	back.proc.Kill()

	c.expectNoDowngrade(t, back, lab.FifthRelease, "the identity file")
	back.upgrade()
	back.awaitCLI("get", "door")
}
