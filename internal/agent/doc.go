// Package agent is the program that runs on a device. It creates the Raft core with its driver,
// the log, the transports, discovery, the state machines and the socket, and connects them.
//
// An agent is a list of tasks (agent.go), which start and stop together. Each larger task is in a file
// of its own. One of them is the device (device.go). It has tasks of its own, which need the
// invitation of the cluster.
//
// Run runs an agent as a service. Program runs an agent inside of another program. The functions
// named Offline change the files of a device on which no agent runs. They do the same as the
// requests of that name to the socket. A command of root first calls ActAsOwner.
//
// # Where things are
//
//	program*.go                  the state machine of a Go program that embeds the agent
//	level*.go                    which replicated commands the cluster may use
//	identity.go, twins.go        a new identity; two devices with one
//	second_cluster.go, name.go   when `init` refuses; the name of a member
//	reach.go, absence.go         which devices reach each other; whether the owner of a short lease is off
//	page.go                      when the web page is open
//	platform.go                  what the simulation in internal/test/agentsim replaces
//
// # Damaged storage
//
// A device whose database is damaged or gone must not continue under its old ID: it may have
// forgotten a vote, or an entry that it acknowledged. No person may be there to help. So the
// device keeps the damaged file, takes a new ID, joins as a learner, gets all data, and becomes a
// voter. Then the leader removes the old member, if that is silent.
//
// # Copies of a device
//
// Two devices with one identity would vote twice. So a member that starts announces the number
// of its boot and a random number. It takes no part in the cluster until the other members have
// answered that they know no other run of it, or an election timeout has passed. A copy with the
// same boot number hears of the other run in these answers. An older copy hears of it in the
// handshake. The copy stops, and writes the file "copied", with which the agent does not start
// again. Devices without a cluster compare their runs in the same way, so an image that contains
// an identity founds no two clusters.
//
// Three cases are not detected: a network in two parts, each with a majority and one of the
// copies; a copy of the only voter; and a copy that started more often than its original. In the
// last case the original is refused.
//
// # Stolen devices
//
// A stolen device is shut out beside the log, by package trust.
//
// # Two clusters with one name
//
// Two clusters of one name and key never mix. Their members exchange the cluster IDs when they
// find each other or start. Then both clusters report the other one.
//
// # Recovery
//
// Recover and startOver leave a device either unchanged or finished, wherever the power fails,
// and may be repeated (rescue_cut_test.go). The survivor keeps its log. One more entry makes it
// the only voter of a cluster with a new UUID, so the lost devices can never commit an entry with
// it (raft.Recover).
package agent
