package reconcile

import "testing"

// `systemctl restart postgresql` queues the start of its instance behind other jobs.
func TestQueuedJobHidesNoCommandForAGatedUnit(t *testing.T) {
	t.Parallel()
	for _, role := range []Role{Down, Paused} {
		f := Facts{Role: role, Token: 1, OnStopWait: true, Parts: []Part{{Key: "db", Name: "db", Unit: true, State: Changing}}}
		plan := Decide(f, Memory{HolderToken: 1, Notes: map[string]Note{"db": {Hold: WasStopped, LastStart: LastStart{StopExplained: true}}}})
		if len(plan.Listen) == 0 {
			t.Errorf("in the role %d, nobody listens", role)
		}
		f.Commands = []Command{{Wish: WishStart, Parts: []string{"db"}}}
		if held := Decide(f, plan.Memory).Memory.Held(); len(held) > 0 {
			t.Errorf("in the role %d, the start is lost", role)
		}
	}
}
