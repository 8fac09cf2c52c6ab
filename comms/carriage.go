package comms

import "github.com/edgeraft/edgeraft/raft"

// deliveryMode is the way in which a Raft message travels over the link with addresses.
type deliveryMode uint8

const (
	// A message that is sentOnce travels outside of the flow, and is not repeated.
	sentOnce deliveryMode = iota
	// A message that is sentInOrder travels in laneRaft.
	sentInOrder
	// A message that is sentUnordered travels in laneUnordered if that lane takes it now, and is otherwise sent once.
	sentUnordered
	// A heartbeat that is sentOvertaking passes the messages that wait in laneRaft.
	sentOvertaking
)

// flowState has the facts that decide on the deliveryMode of a message, besides the message itself.
type flowState struct {
	// long means that the message needs more than one packet.
	long bool
	// repeats means that laneRaft takes short messages.
	repeats bool
	// paced means that laneRaft has messages that pass through the window.
	paced bool
	// stuck means that the messages of laneRaft have waited for so long that the follower could start an election.
	stuck bool
}

// deliveryModeOf decides how a message travels to a device that takes pieces.
func deliveryModeOf(m raft.Message, f flowState) deliveryMode {
	switch {
	case f.long:
		return sentInOrder
	case isHeartbeat(m) && f.stuck:
		return sentOvertaking
	// Outside of the lane, even a message that nobody awaits would overtake the entries that wait for the window.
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

// needsOrder reports whether a message must not overtake earlier messages. A follower rejects entries and heartbeats
// that arrive before earlier entries, and then gets all of them again. It also drops a piece of a snapshot that comes
// early, and a leader treats each answer to a piece as the newest answer.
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
