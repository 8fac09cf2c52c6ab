// Package queue is the state machine of work queues. It keeps each job in a private key of package kv, so snapshots,
// backups and the limit of the state cover jobs. A worker is the holder of a lock, usually a session. An attempt lasts
// from the take of a job until its worker reports on it, or the worker's lock ends.
//
// # The life of a job
//
//	from                      by                                           to
//	(new)                     Put                                          Waiting
//	(new)                     Put with After                               Scheduled
//	Scheduled, Paused         a Take or an Advance, once the job is due    Waiting
//	Waiting                   Take                                         Running
//	Running                   Done                                         (gone)
//	Running                   Fail                                         Paused
//	Running                   Return, or the end of the lock               Waiting (see Lost attempts)
//	Running                   a failure that uses up the last attempt      Failed
//	Running                   Expire                                       Failed
//	any but Running           a Take or an Advance after the deadline      Failed
//	Failed, Paused            Retry                                        Waiting
//	any                       Drop                                         (gone)
//
// Only Done, Drop and the restore of a backup (App.Adopt) remove a job. The sections on batches and on late commands
// add further ways. Each step is one entry of the log, so time alone changes no job. A job in the state Failed is said
// to be set aside. The pause after a failure is 1 s, and doubles with each failure that has counted, up to 256 s.
//
// # Order
//
// A worker gets the oldest waiting job, but only if the workers of all older running jobs have been heard since that
// job became ready, and since the worker took its lock (offer.go). Otherwise a restarted worker would begin a newer job
// while the job of its dead predecessor waits for the end of the old lock.
//
// Calls of workers are not in the log. Each agent has a Witness, which reports a sign of life when an idle worker waits
// for one, and when a job has run for a second. A short job therefore costs only three entries: put, take and done.
//
// A paused job lets newer jobs pass, unless it was put with Ordered.
//
// # Blame
//
// A failure may be the fault of the job or of its worker, and only a failure that is blamed on the job uses up an
// attempt (blame.go). A failure counts against the job in three cases:
//
//   - The worker's last attempt succeeded.
//   - Neither the worker nor the job has failed before.
//   - The worker is the reference worker, and no other worker might still succeed with the job. The reference worker is
//     the one that has most recently done a job, or the oldest worker if none has done one.
//
// Two further rules keep failing workers from wasting attempts (offer.go):
//
//   - For a minute after its pause, a failed job is reserved for the workers that might still succeed with it.
//   - A worker that has failed two different jobs in a row counts as broken, and waits up to 4 s before each retry. It
//     still takes a job that has not failed at once, unless a worker that is not broken is idle.
//
// # Lost attempts
//
// The end of a lock is a failure only if the job is known to have begun, which means that its worker called its agent
// after the job was sent. The job then waits again without a pause. Ten times in all, a job simply waits again after a
// Return, or after a loss of its worker before it began. After that, a Return is a failure, and a loss gives the job
// the longest pause. A Return that says that the job has not run is always free.
//
// # Batches
//
// One Put may store many jobs, and one Take may hand out many (batch.go). The jobs of a take share a receipt, and a
// report on the first job counts for all. Done also names the last job, so that it finds the batch after the end of the
// lock. The agent proposes no Done that names only a part of a running batch, or a batch that it knows to have ended.
//
// A batch that is not done counts against no job and no worker, and its jobs wait again without a pause. Only a job
// that was never handed out joins a batch, so the next attempt at each of those jobs is a single one, to which the
// rules on blame apply. If a job of a running batch is dropped, the worker stops, and gets the other jobs again as a
// batch.
//
// # Subscriptions
//
// The entry of an opaque command also stores it as a job in each subscribed queue (subscription.go). If one of them has
// no room, the entry has no effect, and no watcher sees it. An Unsubscribe leaves those jobs in their queue. A queue has
// either commands or the jobs of puts, and never both.
//
// Commands have their own rules for order, blame and batches (front.go). A worker gets the first commands, and only while
// none is running or paused. No command is set aside. The commands of a batch that is not done come in smaller parts,
// and then alone, until one of them fails.
//
// # Times
//
// Cluster time may lag, but never runs ahead. So it proves that a job is not early. The agent of a job's worker proves
// that the job is not late, with package stamp, when the job is sent and again when it begins. An attempt that has
// begun may outlast the deadline. A Retry of a range of IDs lifts the deadlines of the jobs that were set aside. A
// Retry of all jobs in a state does not.
//
// A scheduled job takes its place in the order at its time, or at its commit if that is later. A deadline is a time on
// the uptime clock of the device that put the job, and the other devices track that clock with their own. So a deadline
// outlasts elections, and reboots of one device after the other. The ages of jobs leave out time without a quorum.
//
// # Repeated and late commands
//
// A lock has at most one job or batch of a queue, and a further Take changes nothing. So a worker that has missed an
// answer just asks again. A Take gives the job a receipt, which is the index of its entry. Done, Fail and Return name
// the receipt, so a late report cannot touch a later attempt. The receipt outlasts the lock: work that is finished
// during an outage counts, unless another worker has taken the job since. Likewise, a late Return of a job that never
// ran brings the job back from the state Failed. Put, Retry and Drop need an idempotency key.
//
// # Room
//
// A queue grows only while it is smaller than the room that is left in the state, and while that room is more than
// ReservedBytes. So one queue gets half of the state at most, and leaves room for others. No later step needs room, so
// a full state can always be drained.
//
// # Levels
//
// All limits and pauses are constants of the format, because every release must compute the same state from a log.
// levels.go has the level that each command needs, and the rules of the earlier levels.
//
// # The code around this package
//
//	app/queue_put.go                      put
//	app/handle_batch.go                   the values of a batch
//	app/queue_take.go                     take
//	app/queue_attempt.go                  the reports of a worker
//	app/queue_api.go                      list, retry and drop
//	app/queue_subscribe.go                subscribe, unsubscribe, and the room for commands
//	app/queue_tend.go                     what the agent proposes by itself
//	app/queue_outbox.go                   a put through the outbox
//	app/queue_forward.go                  from the outbox to the cluster
//	app/stamp                             deadlines
//	app/lock/session.go                   sessions
//	app/client/held/work.go               the loop of a worker
//	internal/failover/runner/worker.go    runs the command of `edgeraft queue work`
package queue
