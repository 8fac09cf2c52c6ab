package app

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/lock"
)

// lane is the kind of slot that a call takes. The lanes are separate, so that no other call keeps a holder from
// renewing its lock. At the main socket, requests and waiters share their slots.
type lane int

const (
	requestLane lane = iota
	renewalLane      // renewals and releases of locks
	waiterLane       // calls that wait for a lock
	streamLane       // watches, objects, and workers that wait for a job
	lanes
)

// laneContents names what fills a lane of a limited socket.
var laneContents = [lanes]string{
	requestLane: "requests in flight",
	renewalLane: "renewals in flight",
	waiterLane:  "calls that wait for a lock",
	streamLane:  "watchers, objects and waiting workers",
}

// takeSlot takes a slot at the socket of the request, or returns the refusal.
func (req *request) takeSlot(l lane) (free func(), err error) {
	if l == waiterLane && lock.IsSession(req.name) { // nobody waits for a session
		l = requestLane
	}
	slots := req.socket.slots[l]
	if slot := slots.tryTake(req.caller(), 1); slot != nil {
		return slot.free, nil
	}
	grant := req.grant()
	switch {
	case grant == nil && l == streamLane:
		return nil, tooMany("%d watchers are connected, which is the limit; end one first", slots.limit)
	case grant == nil:
		return nil, tooMany("%d requests are in flight, which is the limit; try again, more slowly", slots.limit)
	}
	full := fmt.Sprintf("the grant %s has %d %s, which is its limit", grant.Name, slots.limit, laneContents[l])
	// Such calls end by themselves, so the refusal needs no person and is not shown in the status.
	if l == requestLane || l == renewalLane {
		return nil, tooMany("%s; try again, more slowly", full)
	}
	err = tooMany("%s; end some, or give programs grants of their own", full)
	req.refusals.note("slots", err, "sudo edgeraft access list")
	return nil, err
}

// acquire takes a slot if one is free.
func acquire(slots chan struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	default:
		return false
	}
}

func release(slots chan struct{}) { <-slots }
