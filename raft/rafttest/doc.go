// Package rafttest simulates clusters to test package raft. It runs real Cores
// on a virtual network, with virtual disks and virtual time, in one goroutine.
// The seed determines every event, so each failure can be replayed from its
// seed:
//
//	go test ./raft/rafttest -run Sim -seed 17 -events 500
//	go test ./raft/rafttest -run Sim -seeds 100000
//
// Cluster is the simulator (cluster.go, node.go, network.go, disk.go, clock.go).
// It has clients (client.go) and an App. The state of the App is a digest of all
// applied entries, and its snapshots have this digest (snapshot.go). Invariants
// are checked after every event (invariants*.go, clustertime.go).
//
// A campaign runs a Cluster in three phases (campaign.go). The first phase has
// random faults (faults.go, fulldisk.go, forgetful.go), renames (rename.go), and
// sequences of faults that are rare by chance (hunt.go). In the second phase, the
// cluster must recover and become idle (converge.go). In the third phase there
// are trials, each with one lasting fault (trial.go). Some runs have rare
// heartbeats with a roll call, or reports that a connection is back (gap.go). In
// some runs the App is the key/value state with idempotency keys and TTLs, and
// the results of its clients are checked (app.go, clerk.go).
//
// The scripts in raft/testdata control a Cluster step by step (script*.go):
//
//	go test ./raft/rafttest -run Scripts [-update]
//
// There are other campaigns for foundings (founding_campaign.go), for locks
// (locks_campaign.go), for replicated objects (objects_campaign.go), for queues
// (queues_campaign.go), for subscriptions (subscriptions_campaign.go), and for
// recoveries from a lost majority (rescue_campaign.go). The last one has two
// clusters on one network, each with its own invariants.
//
// The simulator must find the planted bugs in planted/ (planted*_test.go):
//
//	go test ./raft/rafttest -run Planted -v [-bug NAME]
//
// CheckComms and CheckLog test the transport and the log of a program.
//
// This package is only for tests.
package rafttest
