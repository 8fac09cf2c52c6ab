package systemd

import "testing"

// A job that restarts the service and fails would otherwise run for ever.
func TestOnlyTheFirstRunOfABootMakesUpStarts(t *testing.T) {
	for _, last := range []outcome{neverBegan, skipped, failedEarly} {
		first := serviceRun{first: true, fresh: true}
		later := serviceRun{fresh: true}
		if !first.owes(last) || later.owes(last) {
			t.Errorf("outcome %d: the first run owes it: %t, a later one: %t", last, first.owes(last), later.owes(last))
		}
		if later.rearms(last) != (last == skipped) {
			t.Errorf("outcome %d: a later run starts its triggers: %t", last, later.rearms(last))
		}
	}
}
