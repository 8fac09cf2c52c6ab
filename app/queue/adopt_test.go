package queue

import "testing"

func TestRestoreKnowsWhichJobsItHasRemoved(t *testing.T) {
	d := deviceWithWorkerRules(t)
	h := d.session()
	ids := map[string]uint64{"done": d.put("done").ID}
	d.end(Done, d.take(h))
	ids["kept"] = d.put("kept").ID
	backup := d.locks.Snapshot()
	ids["removed"] = d.put("removed").ID
	for range 2 * maxRemovedRanges {
		d.must(d.adopt(backup))
		ids["later"] = d.put("later").ID
	}
	d.do(Command{Kind: Drop})
	for value, id := range ids {
		d.equal(d.restarted().queues.MayBeRemoved(Command{Queue: "q", Value: []byte(value)}, id), value == "removed")
	}
	d.equal(d.restarted().queues.Idle(), d.queues.Idle())
}

func TestRestoredJobKeepsTheRestOfItsWait(t *testing.T) {
	source := deviceWithWorkerRules(t)
	source.now = 1_000_000
	source.putWith("a", Command{After: 5000})
	source.take(source.session())
	d := deviceWithWorkerRules(t)
	d.must(d.locks.Adopt(source.locks.Snapshot(), source.now+2000, d.entry(nil)))
	_, next := d.queues.Overdue(d.now)
	// The backup was made 2 s into the delay of 5 s. One millisecond is added, because cluster time is rounded down.
	d.equal(next, d.now+3001)
	d.equal(d.restarted().queues.Summaries()[0].Workers, 0)
}
