package comms

import "github.com/edgeraft/edgeraft/raft"

// carriage is the way in which a Raft message travels over the link with addresses.
type carriage uint8

const (
	sentOnce       carriage = iota // outside of the flow
	sentInOrder                    // in laneRaft
	sentUnordered                  // in laneUnordered if that takes it now, and otherwise once
	sentOvertaking                 // a heartbeat that leaves laneRaft behind
)

// flowState is what decides on the carriage of a message, besides the message itself.
type flowState struct {
	long    bool // the message needs more than one packet
	repeats bool // laneRaft takes short messages
	paced   bool // it has messages that pass through the window
	stuck   bool // its messages have waited for so long that the follower could start an election
}

// carriageOf decides how a message travels to a device that takes pieces.
func carriageOf(m raft.Message, f flowState) carriage {
	switch {
	case f.long:
		return sentInOrder
	case isHeartbeat(m) && f.stuck:
		return sentOvertaking
	case needsOrder(m) && f.paced:
		return sentInOrder
	case !m.Awaited:
		return sentOnce
	case !needsOrder(m):
		return sentUnordered
	case f.repeats:
		return sentInOrder
	}
	return sentOnce
}

// needsOrder reports whether a message must not overtake earlier ones. A follower rejects entries and
// heartbeats that arrive before earlier entries, and then gets all of them again. It also drops a piece of
// a snapshot that comes early, and a leader takes each answer to a piece for the newest one.
func needsOrder(m raft.Message) bool {
	switch m.Body.(type) {
	case raft.AppendRequest, raft.SnapshotRequest, raft.SnapshotResponse:
		return true
	}
	return false
}

func isHeartbeat(m raft.Message) bool {
	request, ok := m.Body.(raft.AppendRequest)
	return ok && len(request.Entries) == 0
}

// overtaking returns a heartbeat that no follower rejects, because all logs agree before their first entry.
func overtaking(m raft.Message) raft.Message {
	heartbeat := m.Body.(raft.AppendRequest)
	heartbeat.PrevIndex = 0
	heartbeat.PrevTerm = 0
	m.Body = heartbeat
	return m
}
