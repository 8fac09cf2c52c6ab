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
// # Format
//
// Commands (command.go) and snapshots (snapshot.go) begin with the byte 17, and need lock.LevelObjects.
// A state without objects adds nothing to a snapshot. All limits are constants of the format.
package object
