package programs

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Release 0.5 would add other idempotency keys at the restore, and later apply a repetition that the others skip.
func TestNoMemberMissesTheLevelOfARestore(t *testing.T) {
	t.Parallel()
	other := harness.NewAgent(t, lab.New(t, 1), 1)
	other.Release = lab.ReleaseBinary(t, lab.SixthRelease) // a backup of a new cluster would need a higher level
	other.Start()
	other.Must("init")
	other.AwaitCLI("put", "door", "shut")
	if _, err := other.Client.WithKey(client.Key{Text: "own"}).Put(t.Context(), "door", []byte("open"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	file := other.Path("state.backup")
	other.Must("backup", file)
	restore := []string{"restore", "--yes", file}

	c := harness.UpgradedCluster(t)
	one := c.Agents[0]
	back := c.Agents[2]
	one.AwaitCLI("members", "transfer", one.Name())
	one.Run("present", "here", "all have told their level")
	one.AwaitCLI("get", "here")
	back.Proc.Kill()
	one.Fails(restore, harness.ExitNo, "no word from "+back.Name())
	back.Start()
	one.AwaitCLI(restore...)
	back.Proc.Kill()

	c.ExpectNoDowngrade(t, back, lab.FifthRelease, "the identity file")
	back.Upgrade()
	back.AwaitCLI("get", "door")
}
