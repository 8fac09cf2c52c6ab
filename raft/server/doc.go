// Package server runs a raft.Core with a real network, disk and clock. One loop
// owns the core, one goroutine writes to the log, and one goroutine reports
// changes to the Monitor. No slow call runs in the loop, so a disk that takes
// ten seconds for a sync stops no heartbeat. The core withholds messages that
// promise durability until the write that covers them is reported.
//
// After a failed write the Server stops. It neither votes nor acknowledges
// again, and Run returns the error. The process can then be restarted, and reads
// what is really stored. A failed fsync must never be retried (Rebello et al.,
// ATC 2020).
//
// # Group commit
//
// Saves that arrive during a write share the next one. If flushes are slow and
// clients write again as soon as they have their answer, the leader also waits
// for them after a commit, for at most half a flush and at most 20 ms. Each write
// then takes one flush instead of two. Votes never wait, and neither does a
// client that writes alone (gather.go).
//
// # Time
//
// Time is counted in ticks of the monotonic clock. The loop sleeps until the
// next tick with work, so an idle device wakes a few times a second. Time in
// which the process did not run does not count as silence of other members.
// No decision depends on a wall clock.
package server
