// Package object is the state machine of replicated objects. It stores the commands of programs, and
// never runs them.
//
// An object has a checkpoint, which is a program's state after the command with some number, and all
// later commands, numbered without gaps. The rule is that of Raft's log compaction: a command is dropped
// only when a stored checkpoint covers it. So a program that starts from nothing reaches the present, on
// any device and at any time.
//
// # Checkpoints
//
// A checkpoint falls due when the commands since the last such point are as large as the stored
// checkpoint. So checkpoints wear a card no more than the commands do, and all programs make theirs at
// the same number. Each one offers the checksum. The first offer is followed by the bytes, in pieces, and
// the last piece replaces checkpoint and covered commands at once. Any other checksum at that number is
// recorded as a Difference. When the state runs out of room, checkpoints fall due earlier (room.go).
// A program may also store one at any other number, as it does with a small state after its own commands.
//
// # Versions
//
// The version of a program's code is switched by a numbered command, so every program applies each
// command by the same rules. The first command of an object is such a switch. A command for another
// version than the one in force is refused.
//
// # Lineage
//
// Numbers mean the same only within one Lineage. It ends with a delete, a restore and a recovery.
//
// # The protocol for clients
//
// This section and the next two are for authors of client libraries. Commands and checkpoints are plain
// bytes. The calls are below /v1/objects/NAME at the agent's socket, and docs/openapi.yaml has their
// parameters and answers. This example creates a counter, appends two commands with a checkpoint between
// them, and follows the object:
//
//	alias er='curl --silent --unix-socket /run/edgeraft/edgeraft.sock'
//	lineage=$(er -X PUT http://edgeraft/v1/objects/sum | grep -o '"lineage":"[^"]*' | cut -d'"' -f4)
//	er --data 5 http://edgeraft/v1/objects/sum/append
//	er -X PUT --data 5 "http://edgeraft/v1/objects/sum/checkpoint?lineage=$lineage&number=2"
//	er --data 3 http://edgeraft/v1/objects/sum/append
//	er -N http://edgeraft/v1/objects/sum/follow
//
// A client uses these calls:
//
//   - PUT ?version=V creates the object or raises its version, and belongs at the start of a program. A
//     lower version gets wrong_version. With encoding=TEXT, an object of another encoding gets conflict, so
//     a clash of names destroys no state. The project's clients send "python" or "go".
//   - POST /append?version=V commits a command if that version is in force. It needs an idempotency key
//     to be repeated safely.
//   - GET /follow opens the stream, and lineage=L&after=NUMBER resumes it. If the lineage has changed, the
//     stream begins with the checkpoint.
//   - GET returns the object's lineage and number. A read is linearizable once the stream has reached them.
//   - PUT /checkpoint?lineage=L&number=N stores up to 4 MiB as the state after command N. Another state at
//     that number gets state_differs, another lineage gets unknown_position, and an older checkpoint is ignored.
//   - PUT /checkpoint with later=true hands over up to 64 KiB, which the agent stores soon, and at once when
//     the stream closes. A client calls it after each of its own commands, so that edited code need not
//     replay them.
//   - PUT /seal hands over a command of up to 4 KiB, such as a state checksum, in the same way. The agent
//     appends the newest such command, unless a checkpoint covers its number.
//   - PUT /checked records that a state agrees with the outcomes that the Python module keeps in the log. That
//     module calls it before it stores a checkpoint. A body is reported if the present checkpoint lacks a record.
//   - PUT /stopped reports that the program cannot continue, and DELETE /stopped withdraws the report.
//   - PUT /unsure reports that a change may be lost. The first reason from each device stays until
//     DELETE /stopped?all=true.
//
// # The stream
//
// Each line of the stream has a kind, which says what the client must do:
//
//   - checkpoint: Join the values up to a line without "more", replace the state, and note lineage, number
//     and version. Number 0 stands for the initial state, and has no version. A checkpoint can come at any time.
//   - command: Apply the value. The field time_ms is the same on all devices, and never decreases.
//   - version: Switch to that version, or stop if the program lacks it. The line has a number of its own, and
//     may repeat the version in force.
//   - current: The client has caught up.
//   - no_leader: The client may be behind.
//   - stored: The cluster has a checkpoint with this sha256 at this number. If the client's state differed
//     there, follow again without a position. This line needs stored=true.
//   - wanted: A starting program needs the state (see the next section). This line needs build=B.
//   - progress: The client has all that this device has. This line needs consistency=stale, with which the
//     stream begins without a leader.
//
// When a line has "due":true and the client's newest version is in force, the client stores a checkpoint at
// that number, and keeps reading. After status 507 it retries with growing pauses, because no later checkpoint
// may fall due. A checkpoint falls due when the commands after the last one have reached both its size and
// 16 KiB, with 64 extra bytes for each command. It also falls due at each version line, and earlier if less than
// 2 MiB of the shared state are free. Once the commands would exceed the checkpoint's size by 4 MiB, /append
// gets checkpoint_needed. Only the first [Cutoff] after a checkpoint is taken without room.
//
// # Checking a replay
//
// An edited program may replay old commands with another outcome. If commands have no room for a checksum, a
// client can detect this as package replicated does, with a record for each device and build of the program.
// The name B of a build has the same form as the name of an object. An object has at most 64 records.
//
//  1. Follow the object with build=B.
//  2. At the start, call GET /writers, and check the replay against the newest state checksum. Then add
//     first=true to the first PUT /writer, so that this record replaces the others, except those with a later
//     checksum.
//  3. Call PUT /writer?lineage=L&number=N&build=B&has=WHAT before the first command on each stream, and after
//     each command. Show the caller no outcome until this call has succeeded.
//
// WHAT is "state" if the body is a state of up to 64 KiB, and "seal" if it is a state checksum, which may be any
// text of up to 4 KiB. It is "none" if the checkpoint is the state, and "behind" if the client has no time to make
// either. The agent stores the body as it does with later=true, or at once with now=true.
//
// In the answer of GET /writers, "following" has the builds that follow the object on this device. A record says
// "running" until the last stream of its build has closed or the agent stops, and everything is stored.
//
// PUT /wanted?number=N asks running programs for their state. Streams with a build then get the line "wanted"
// until a checkpoint covers N. A client that has applied command N answers with a checkpoint, or with a state
// checksum and now=true. If the request had whole=true, the line has "due":true, and only a checkpoint will do.
//
// # Format
//
// Commands (command.go) and snapshots (snapshot.go) begin with the byte 17.
// A state without objects adds nothing to a snapshot. All limits are constants of the format.
package object
