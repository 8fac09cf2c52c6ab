// Package queue is the state machine of work queues. It keeps each job in a private key of package kv, so
// snapshots, backups and the limit of the state cover jobs. A worker is the holder of a lock, usually a session.
//
// # The life of a job
//
//	put ─> Waiting ── take ─> Running ── done ─> (gone)
//
//	Running ── return, or the lock ends ─> Waiting
//	Running ── fail ─> Paused ── a take after the pause ─> Waiting
//	Running ── fail, or the lock ends, at the last attempt ─> Failed ── retry ─> Waiting
//
// Only done and drop remove a job. Each step is one entry of the log, and nothing is written in between.
//
// # Repeated and late commands
//
// A lock has at most one job of a queue, and a further take changes nothing. So a worker that has missed an answer
// just asks again. A take gives the job a receipt, which is the index of its entry. Done, fail and return name the
// receipt, so a late one cannot touch a later attempt. The receipt outlasts the lock: work that is finished during
// an outage counts, unless another worker has taken the job since. Put, retry and drop need an idempotency key.
//
// # Room
//
// A queue grows only while it is smaller than the room that is left in the state, and while that room is more than
// ReservedBytes. So one queue gets half of the state at most, and leaves room for others. No later step needs room.
//
// All limits and pauses are constants of the format. Commands need lock.LevelQueues.
package queue
