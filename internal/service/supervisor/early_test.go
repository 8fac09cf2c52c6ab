package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/service/compose"
)

func TestFateOfContainersOutsideOfARun(t *testing.T) {
	created := compose.HandMade{State: "created"}
	running := compose.HandMade{State: "running", PID: 7}
	for what, c := range map[string]struct {
		outsideRun
		want fate
	}{
		"up -d on a standby":       {outsideRun{made: []compose.HandMade{running}}, replaced},
		"nothing on the holder":    {outsideRun{ours: true}, untouched},
		"up -d after service stop": {outsideRun{made: []compose.HandMade{created, running}, ours: true, stopped: true}, continued},
		"a start that has failed":  {outsideRun{made: []compose.HandMade{{State: "exited"}}, ours: true, stopped: true}, continued},
		"create after a stop":      {outsideRun{made: []compose.HandMade{created}, ours: true, stopped: true}, untouched},
		"create between two runs":  {outsideRun{made: []compose.HandMade{created}, ours: true}, continued},
		"no run comes":             {outsideRun{made: []compose.HandMade{running}, ours: true, waited: earlyFor}, replaced},
	} {
		if got := c.fate(); got != c.want {
			t.Errorf("%s: %d, want %d", what, got, c.want)
		}
	}
}

// The thaw is the only event that a guard gets from a run whose containers are all annexed.
func TestLeaseIsWrittenBeforeTheThaw(t *testing.T) {
	w := newRig(t).workload
	unwritable := filepath.Join(string(w.slice), "cgroup.freeze")
	if err := errors.Join(os.Remove(unwritable), os.Mkdir(unwritable, 0o755)); err != nil {
		t.Fatal(err)
	}
	until := held.Now() + 60_000
	r, _, _ := w.newRun(until)
	if err := r.open(7); err == nil || w.gate.Deadline() != until || w.gate.Passable() {
		t.Errorf("at the thaw, the lease ends at %d, and the gate is passable: %t (%v)", w.gate.Deadline(), w.gate.Passable(), err)
	}
}
