// Package lease has the decisions of the loop that runs a program under a lock: when to ask for the lock, when to
// renew, pin and release it, and when to start, restart, stop and kill the program. Package app/lock has the protocol
// and its proof.
//
// A Machine has no clock, no goroutine and no I/O. Its driver passes it each Event with the time, and carries out the
// actions that Step returns. Package runner drives it in the product, and raft/rafttest in the simulator.
//
// # What the machine promises
//
//   - It starts or thaws a program only after a renewal. It never extends the program's time beyond 75 % of the TTL, or
//     of a short lease, after the request for the last renewal. Only a stored or forced pin stands in for a renewal.
//   - Once it has started a program, it releases the lock only after the event Exited. So the next holder never meets a
//     process of the program.
//
// # States
//
//	Waiting ─▶ Confirming ─▶ Preparing ─▶ Starting ─▶ Running ─▶ Stopping ─▶ Killing
//	   ▲                         ▲                       │                      │
//	   │                         └─────── Backoff ◀──────┴──────────────────────┤
//	   └──────────── Releasing ◀──────── HandingOver ◀──────────────────────────┘
//	                     ▼
//	                    Done
//
// The drawing leaves these ways out. The end of the program leads from any state with a process to Backoff or
// HandingOver, and so does a failure in Preparing or Starting. Confirming and Backoff go to HandingOver when the tenure
// ends. A lost lock or a hung program skips Stopping. Waiting goes to Done if the lock is not acquired. A program that
// may be frozen goes from Running to Paused, and from there back to Running, or to Killing. A survivor of an earlier
// driver begins in Paused.
//
// # When renewals fail
//
// All times count from the moment just before the last successful renewal was requested, in hundredths of the TTL:
//
//	 60   the program loses its virtual IP, and gets SIGTERM; no later renewal saves it
//	 70   the program gets SIGKILL
//	 75   the guard kills the program, if the driver hangs (Term.KillAt)
//	 80   the virtual IP expires, if the driver hangs (Term.Deadline)
//	100   another device may start the program
//
// These phases are those of the tenure (lock.Tenure), which always goes by the TTL. If the lock has a short lease, that
// replaces the TTL for the times 70, 75 and 100, so the program gets no SIGTERM before it is fenced. The answer that
// the lock is lost ends the tenure at once.
//
// A program that may be frozen is paused at 70 % of its lease instead, and is thawed by the next renewal (freeze.go).
// It is killed if the lock is lost, MaxPause after 75 % of the TTL, or if it is to stop after its tenure has ended.
//
// # When the program ends
//
// With Config.Restart, the program starts again under the same token, after 1, 2, 4, 8 and 16 s (restart.go). The lock
// is then released, and this device goes last among those that wait for it. In its next turn the device allows twice as
// many restarts, with a backoff of up to a minute. So a program that crashes everywhere moves less and less often, and
// does not wear out the cards.
//
// A device on which the program is in a crash loop reports that, also as a standby. The report ends when the program
// recovers or changes, when it gets other data, or when it recovers on another device.
//
// # Who gets the lock next
//
// Each call for the lock has a priority (restartPolicy.priority). From first to last, these are: the preferred device
// and the device where a failing program has last worked; any device, if none is preferred; a device that is not the
// preferred one; a device whose program or configuration differs from the holder's (Surveyed.Last); and a device on
// which the program has failed.
//
// The preferred device also takes the lock back from a running holder, after it has waited for a minute. That wait
// doubles each time the device loses the lock within an hour, up to an hour. It is an hour after a person has moved the
// program away.
//
// # Pins
//
// A pin stands in for renewals only once the cluster has confirmed it and the card has it (pin.go). It is given up in
// the reverse order: the card forgets it, a renewal succeeds, and only then the cluster is asked to unpin. A forced pin
// needs no cluster, and lasts for as long as the driver reports it.
//
// # What the driver must do
//
//   - Begin with the event Begin. Send Tick at the time that Next returns. All times are milliseconds of
//     CLOCK_BOOTTIME.
//   - Carry out all actions of a step, in their order, before the next step.
//   - Answer each request with exactly one event. A step lists its requests last, so the driver may block in them,
//     except in those that are marked as concurrent.
//   - End or freeze the program at the time that the last Term gave, even if the driver itself hangs.
package lease
