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
//	put for later ─> Scheduled ── a take or an advance at that time ─> Waiting
//	any ── its deadline passes before an attempt begins ─> Failed
//
// Only done and drop remove a job. Each step is one entry of the log.
//
// # Order
//
// A worker gets the oldest waiting job, but only if the workers of all older running jobs have been heard since that
// job became ready, and since the worker took its lock (offer.go). So the successor of a dead worker waits for the end
// of its lock. Calls of workers are not in the log. Each agent has a Witness, which reports them when somebody waits.
//
// # Blame
//
// The end of a lock counts against a job only if its worker was heard with the job in hand. A worker that has not done
// its last job may be broken. Its repeated failures count only if it is the one that has last done any job, and the
// other workers have failed the same job (blame.go).
//
// # Batches
//
// One Put may store many jobs, and one Take may hand out many (batch.go). The jobs of a take share a receipt, and a
// report on the first counts for all. Done also names the last, so that it finds them after the end of the lock. A
// batch that is not done counts against no job and no worker. Only a job that was never handed out joins a batch, so
// the rules on blame meet each of those jobs alone.
//
// # Times
//
// Cluster time may lag, but never runs ahead. So it proves that a job is not early. That a job is not late is proven
// by its worker's agent, with package stamp, when the job is sent and again when it begins.
//
// # Repeated and late commands
//
// A lock has at most one job or batch of a queue, and a further take changes nothing. So a worker that has missed an answer
// just asks again. A take gives the job a receipt, which is the index of its entry. Done, fail and return name the
// receipt, so a late one cannot touch a later attempt. The receipt outlasts the lock: work that is finished during
// an outage counts, unless another worker has taken the job since. Put, retry and drop need an idempotency key.
//
// # Room
//
// A queue grows only while it is smaller than the room that is left in the state, and while that room is more than
// ReservedBytes. So one queue gets half of the state at most, and leaves room for others. No later step needs room.
//
// All limits and pauses are constants of the format. Commands need lock.LevelQueues. The rules on order, blame and
// times come with lock.LevelWorkers. Below it, a worker gets the oldest waiting job, and every failure counts.
// Batches come with lock.LevelBatches.
//
// # The code around this package
//
//	app/queue_put.go                     put
//	app/handle_batch.go                  the values of a batch
//	app/queue_take.go                    take
//	app/queue_attempt.go                 the reports of a worker
//	app/queue_api.go                     list, retry and drop
//	app/queue_tend.go                    what the agent proposes by itself
//	app/queue_outbox.go                  a put through the outbox
//	app/queue_forward.go                 from the outbox to the cluster
//	app/stamp                            deadlines
//	app/lock/session.go                  sessions
//	app/client/held/work.go              the loop of a worker
//	internal/failover/runner/worker.go   runs the command of `edgeraft queue work`
package queue
