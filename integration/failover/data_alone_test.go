package failover

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestSavedStateExportsWithoutFolderAndPeers(t *testing.T) {
	t.Parallel()
	c := newBusyDatabase(t)
	standby := c.keepers[1]
	var id string
	lab.Eventually(t, "a state stands alone", time.Minute*harness.Slowness, func() error {
		states := c.list()
		if len(states) == 0 || !states[0].StandsAlone() {
			return fmt.Errorf("%+v", states)
		}
		id = fmt.Sprint(states[0].ID)
		return nil
	})
	want := standby.Must("data", "export", "busy", "--id", id, "-")
	c.voter.Proc.Kill()
	c.holder.Proc.Kill()
	c.Proc[c.holder].Kill()
	if err := os.RemoveAll(c.Dirs[standby]); err != nil {
		t.Fatal(err)
	}
	if got := standby.Must("data", "export", "busy", "--id", id, "-"); got != want || len(got) < 10<<20 {
		t.Errorf("the archive has %d bytes, and differs from the first one of %d", len(got), len(want))
	}
}
