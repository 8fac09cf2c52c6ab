// Package raft implements the Raft consensus algorithm as a deterministic state
// machine, without goroutine, clock, lock, logger or I/O. The same inputs give
// the same outputs, byte for byte, so each failure in the simulator can be
// replayed from its seed.
//
// Inputs are time (Core.Tick), messages (Core.Step) and random numbers
// (Config.Random). Core.Ready returns all pending work. The caller (package
// raft/server, or a simulator) saves, sends and applies, and reports finished
// saves with Core.Saved. Saves run in parallel to all other work. The Core
// withholds messages that promise durability (votes, append answers) until the
// save that covers them is reported, so a caller cannot get the order wrong. All
// other messages are sent at once (thesis §10.2.1).
//
// # Lost messages
//
// The Core makes up for any lost message, but only at the pace of heartbeats. It
// knows neither the round trip nor whether a link loses packets. So it marks the
// messages that a caller may be waiting for (Message.Awaited), and a transport
// such as package comms repeats those sooner. After a gap in a connection, devices
// exchange a heartbeat at once (gap.go).
//
// # Lost writes
//
// Raft assumes that storage keeps what it has flushed. If a member has lost entries
// all the same, the leader sends them again (progress.go). Until then, an election
// may lose those that no quorum of the others has. A device that has applied such
// an entry refuses the new leader's requests (append.go).
//
// # Slow disks
//
// An SD card may take ten seconds for one write. So a follower reports two
// indexes: how much of the log it has received (AppendResponse.Received), and
// how much it has stored (Match). Only Match counts for a commit. With Received
// the leader can continue to send, so clients of a device with a slow card do
// not wait for that card.
//
// A leader counts itself only for entries on its own disk. While its disk is
// stuck, it commits through the other members, up to Config.MaxUnsavedBytes. A
// leader with uncommitted entries that commits nothing steps down (StallTicks),
// and so does a leader that hears no majority. Otherwise its heartbeats would
// keep a useless leader in office. If a voter has stored the whole log, the
// leader asks that voter to campaign at once. But a leader stays, and serves
// reads, while stalled disks and dead voters leave no quorum that could elect
// another one (stall.go).
//
// The caller may have a leader hold back new commands for a moment, so that every
// member stores them with one flush (Core.Gather).
//
// # Full disks
//
// A device without room for commands reports it (AppendResponse.Short). A leader
// then transfers leadership to a voter that has room. If no voter has room, the
// leader refuses commands. A follower does not acknowledge entries that do not
// fit, but still votes (Core.SavedState). It applies committed entries, so its
// own clients notice nothing: a snapshot replaces the entries that it cannot
// store (Core.replaceLog). While a majority of disks is full, no leader steps
// down for lack of commits. As soon as there is room, the device works normally
// again.
//
// # Bounds
//
// Requests and bytes in flight to each member are limited. After a loss, the
// leader sends one request at a time, and doubles the window with each answer.
// Forwarded proposals are repeated with back-off. The log in memory is limited.
// Well before the limit, a snapshot of the App replaces it, and a short part of
// the log stays for members that were away for a moment. A snapshot is sent in
// pieces that fit into a message, with a window that follows the speed of the
// link, so heartbeats are never late. A leader keeps at most two snapshots: the
// newest, and the oldest one that it still sends. It also keeps the entries that
// the receiver needs next, and lets large commands wait for it (catchup.go).
//
// # Membership
//
// One member changes at a time. A change is in force as soon as it is appended.
// A leader may append one only after it has committed an entry of its own term.
// A new device is a learner until it has nearly caught up (NextVoterChange). To
// replace a dead voter, the new voter is promoted first. So a cluster of three
// voters has four for a moment, and never two, of which both would be needed.
//
// A blank device joins the cluster of the first leader that contacts it. The
// cluster ID is stored in the same write as the term. From then on, messages of
// other clusters are dropped and counted.
//
// # Sources
//
// Section numbers refer to D. Ongaro, "Consensus: Bridging Theory and Practice",
// Stanford 2014 ("the thesis"). Each rule of the thesis has its own file:
// election.go, append.go, progress.go, commit.go, membership.go, read.go,
// transfer.go, snapshot.go. The file proposal.go forwards proposals, and role.go
// has the roles and all transitions between them.
//
// A Core is not safe for concurrent use.
package raft
