// Package lease has the decisions of the loop that runs a program under a lock: when to ask for the lock,
// renew, pin and release it, and when to start, restart, stop and kill the program. Package app/lock has the
// protocol and its proof.
//
// A Machine has no clock, no goroutine and no I/O. Its driver passes it each Event with the time, and carries
// out the actions that Step returns. Package runner drives it in the product, and raft/rafttest in the simulator.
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
// Each state without a process may also go straight to HandingOver. A program that may be frozen goes from
// Running to Paused in place of Stopping, and from there back to Running, or to Killing.
//
// # What the driver must do
//
//   - Begin with the event Begin. Send Tick at the time that Next returns. All times are milliseconds of
//     CLOCK_BOOTTIME.
//   - Carry out all actions of a step, in their order, before the next step.
//   - Answer each request with exactly one event. A step lists its requests last, so the driver may block in
//     them, except in those that are marked as concurrent.
//   - End or freeze the program at the time that the last Term gave, even if the driver itself hangs.
//
// # What the machine promises
//
//   - It starts or thaws a program only after a renewal, and never extends its time beyond 75 % of the TTL, or of a
//     short lease, after the request for the last renewal. Only a stored or forced pin stands in for a renewal.
//   - It releases the lock only after the event Exited.
package lease
