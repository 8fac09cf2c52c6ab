// Package comms carries Raft messages between devices over one or more links, such as UDP
// and MQTT. A Link only carries packets. Comms stores the devices and their addresses. It
// chooses a link for every message, cuts large messages into fragments, encrypts packets,
// and measures round trips.
//
// Messages may be lost, repeated, reordered and delayed. A message that a caller may be waiting for
// (raft.Message.Awaited) travels in a flow, which repeats it after about one round trip. So do
// long messages and posts. Any other message is sent once.
//
// # Flows
//
// On the link with addresses, a device sends these messages to another device as pieces, which
// that device acknowledges. The sender repeats a piece as soon as later ones have arrived without
// it. If an ack is overdue, it repeats one piece, and doubles the pause up to 200 ms.
//
// A window limits the pieces in flight to what the path delivers in one and a half round trips
// plus 15 ms. Pieces leave in bursts that are spread over the round trip, each with one system
// call on a BatchLink. After 3 s without an acknowledgement the sender drops the messages of the
// flow. If most pieces in batches are lost, they leave one by one for a while.
//
// A Raft message that fits into one piece is short. It leaves at once, and only its repetitions
// wait for the window. Its ack waits up to 4 ms for a short message in the other direction, usually
// the answer, and shares that packet. After a flow has timed out, the device gets short messages
// only once, until it is heard again. The same holds while round trips take more than half of
// Config.AnswerTimeout, as on a congested link, except for one message at a time that measures them.
//
// A flow has four lanes, in the order of their priority: short messages that need no order, other
// Raft messages, posts up to 16 KiB, and longer posts. All but the first deliver in order. So entries
// stay behind a lost entry, because the follower would reject them otherwise, while votes
// wait for no other message (carriage.go).
//
// The decisions are in window.go, outflow.go and inflow.go, and outflow_test.go runs them on a
// simulated path. udpcomms/batch.go sends many packets in one system call, and package
// internal/sys/bulk has the buffers of relayed calls.
//
// Devices offer flows to each other at the start of each session (offer.go). Until its offer has
// arrived, a device gets short messages only once. It gets long messages as fragments, in bursts with
// fixed pauses, and requests the missing ones. Links without addresses carry fragments too. They lose
// no single packets, so they carry neither acks nor repetitions.
//
// # Choice of a link
//
// A link to a device counts as broken if the device does not answer a request within
// Config.AnswerTimeout. It counts as working again after the answer to a probe, because a packet
// from the device proves only one direction. Comms uses the first working link in the order of
// Config.Links. Messages go over all links while no link is known to work, or if no packet has
// arrived from the device lately. Raft ignores duplicates, but a missing heartbeat can cause an
// election.
//
// An answer goes over the links on which the device sent its last messages. So the choice of
// one device applies to both directions.
//
// Links that are not in use are probed about twice a minute. Broken links are probed
// immediately, and then with growing pauses.
//
// # Addresses
//
// On a link with addresses, the source of the first packet of a session is the address of
// the device. A later packet from another address causes a challenge to that address. The
// device counts as moved when the answer comes from there. A link-local address does not
// replace a better one that still works.
//
// Addresses from discovery, configuration and other devices are candidates. Messages go to
// all candidates until the first packet of the device arrives, and again if the device no
// longer answers. Devices ask each other for missing addresses. Followers do so from time to
// time, so they can reach each other when the leader fails. Loopback addresses are sent over
// the loopback only, and link-local addresses over the same link only.
//
// # Cost
//
// An idle Comms has one blocked goroutine for each link, and one timer that fires every few
// seconds. A goroutine for a device runs only while packets to the device wait, and a timer
// only while pieces in either direction wait for their acknowledgement.
package comms
