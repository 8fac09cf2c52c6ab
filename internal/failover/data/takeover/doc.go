// Package takeover has the rules that decide which copy of the data a program may start on. It has no clock and does no
// I/O, so a simulator can drive it.
//
// The cluster stores the ID of the data, and the current set: the devices that may take the lock (app/lock). Only the
// holder changes the set, by compare-and-set and with its token. The allowed loss is the value of --max-loss.
//
// # Rules
//
//  1. A device competes for the lock only with a whole copy that has this ID, and only while it is in the set (Admit).
//  2. A new holder yields to a current device that has a newer version and could run the program. Otherwise it reduces
//     the set to the devices that have exactly its own version, before its program starts (Decide). So the losses of
//     two takeovers never add up.
//  3. The holder removes a standby that lacks a change older than the allowed loss. Until the removal has committed,
//     the holder does not extend its lease (Tracker). So a takeover loses at most the allowed loss plus one TTL.
//  4. A standby counts as current from the proposal that adds it, because that proposal may commit at any time.
//  5. Before a planned release, the holder removes each standby that lacks the last version. So a planned move loses
//     nothing.
//  6. After a start of the whole cluster, a standby leaves the lock to the last holder for a bounded time, because
//     only that device has the last writes (ColdStart).
//  7. A device does not start on a version older than a peer's Copy.Safe. It has confirmed that version before, so its
//     card must have been set back.
//
// # How long a takeover waits
//
// A device that yields releases the lock, and leaves it to the others for one turn of 3 s.
//
//	the other current device                                     gets
//	has newer data, and is fit                                   4 turns
//	has newer data, and is not ready yet                         10 turns
//	is alive, and cannot name its copy yet                       10 turns
//	may have newer data, and itself waits for a third device     as many turns as that takes
//	may be the last holder, and has not been heard since boot    2 minutes from this device's first quorum
//	has fallen silent, is drained, or has a failed card          no time
//
// A device gets new turns at each step of its start, so these times can add up.
package takeover
