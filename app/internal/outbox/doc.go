// Package outbox keeps queue jobs on the card of one device until its cluster has them.
//
// Each queue has a backlog of jobs. Box.Add appends to a backlog, and returns when the job is durable. One goroutine,
// the forwarder of package app, reads the front of each backlog, asks Planner.Plan what to propose, and calls
// Box.Forwarded for the jobs that the cluster has stored.
//
// # Rules
//
//  1. A job that Add has confirmed reaches the cluster at least once, unless it is dropped or its own bytes are damaged.
//  2. The jobs of one queue keep their order. A put may bypass the outbox only while its backlog is empty
//     (Box.AwaitEmpty).
//  3. A repeated put is stored once. The outbox remembers the last 65,536 idempotency keys of its callers, also after
//     their jobs are forwarded. It forgets the keys of the jobs that are dropped.
//  4. The files take at most MaxBytes, and never the last tenth of the card. The last room, and the last of the 256
//     backlogs, are kept for small users (room.go).
//  5. A full card refuses a put, and a later put may succeed. After any other error of a file, nothing more is written
//     until the next Open. Jobs that can still be read are still forwarded.
//  6. Memory holds nothing for a single job, and Open reads only the keys and the newest file of each backlog.
//
// # Forwarding needs no write to the card
//
// The idempotency key of a proposal follows from its first job, and from the number of refusals that this job has met.
// The cluster answers a repeated key with the first result. So after a power cut, a device derives the same keys in the
// same order, and learns how far it had come. The card can therefore learn of forwarded jobs later and of many at once,
// which is called a sweep. A job is stored twice only if the cluster has forgotten the key in the meantime, or if damage
// has hit another job of the same proposal.
//
// Jobs that the cluster refuses, as for a full queue, are tried again within 2 s after its next change, and otherwise
// once a minute. Each try costs one confirmed read. An empty outbox sends and writes nothing.
//
// # The files
//
// The folder "outbox" is made at the first Add. Each backlog is a chain of files, which are called segments. The
// remembered keys are one more chain, with the name "+keys". Each record has a position in its chain, and positions
// count up from a random number. All that concerns a segment as a whole is in its name, whose numbers are hexadecimal:
//
//	CHAIN.FIRST.SIZE.GONE
//
// FIRST is the position of its first record, and SIZE is its size in bytes. The jobs of the chain up to the position GONE
// are forwarded. A sweep renames the oldest segment that is still needed, and deletes those before it. GONE is 0 in the
// segments after that one.
//
// A segment is created whole and never grows, so a later Add changes no metadata, and needs one flush. It consists of
// sectors of 512 bytes, each of which ends with a CRC-32. The rest of the sectors holds the records, and zeros between
// them. A record has these fields, with big-endian numbers:
//
//	4 bytes   the marker, which is the CRC-32 of "CHAIN.FIRST"
//	4 bytes   the CRC-32 of the fields below
//	1 byte    the version, which is 3
//	4 bytes   the length of the body
//	8 bytes   the position
//	          the body in CBOR: one job, also of a batch (storedJob), or a change of the keys (keyChange)
//
// # Power cuts and damage
//
// A power cut can spoil the whole block that is being written, so no write touches the only copy of a confirmed record
// (tail.go). A record may therefore be in a segment twice.
//
// A reader searches for the marker, and takes each record whose CRC is right, so a record needs no other byte of its
// file. The CRCs of the sectors only tell damage from a torn write, which leaves each sector either old or new. Damage
// is noted in the file "damage.txt" when a reader meets it (damage.go).
//
// # Releases 0.6 and 0.7
//
// Their outbox is the bbolt database "outbox.db", which Open converts (convert.go).
package outbox
