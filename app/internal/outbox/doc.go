// Package outbox keeps queue jobs on the card of one device until its cluster has them.
//
// Each queue has a backlog of jobs. Box.Add appends to a backlog, and returns when the job is durable. One goroutine,
// the forwarder of package app, reads the front of each backlog, asks Planner.Plan what to propose, and calls
// Box.Forwarded for the jobs that the cluster has stored.
//
// # Rules
//
//  1. A job that Add has confirmed reaches the cluster at least once, unless it is dropped or the file is damaged.
//  2. The jobs of one queue keep their order. A put may bypass the outbox only while its backlog is empty
//     (Box.AwaitEmpty).
//  3. A repeated put is stored once. The outbox remembers the last 65,536 idempotency keys of its callers, also after
//     their jobs are forwarded. It forgets the keys of the jobs that are dropped.
//  4. A backlog may take half of the room that the other backlogs leave. The last room, and the last of the 256
//     backlogs, are kept for small users (package fair).
//  5. A full card refuses a put, and a later put may succeed. After any other error of the file, nothing more is
//     written until the next Open. Jobs that can still be read are still forwarded.
//
// # Forwarding needs no write to the card
//
// The idempotency key of a proposal follows from its first job, and from the number of refusals that this job has met.
// The cluster answers a repeated key with the first result. So after a power cut, a device derives the same keys in the
// same order, and learns how far it had come. Forwarded jobs can therefore leave the file later and many at once, which
// is called a sweep. A job is stored twice only if the cluster has forgotten the key in the meantime.
//
// Jobs that the cluster refuses, as for a full queue, are tried again within 2 s after its next change, and otherwise
// once a minute. Each try costs one confirmed read. An empty outbox sends and writes nothing.
//
// # The file
//
// The file is a bbolt database, made at the first Add. An Add costs two flushes, which concurrent calls share. The file
// reuses its space, but does not shrink. It has three buckets:
//
//	jobs    queue, a zero byte, number in the backlog  ->  Job
//	keys    number in the order of arrival             ->  acceptedKey
//	lines   queue                                      ->  bounds of the backlog
//
// Numbers have 8 bytes, big-endian. A value consists of a version byte, CBOR, and a CRC-32 of the key and those two.
// The version is 2 for a Job that is a batch, and 1 otherwise. The bounds serve only to notice damage and to salvage
// the file. Open adds missing bounds, as in a file of release 0.6.
//
// # A damaged file
//
// Open checks every record, and compares the number of jobs with the bounds. If something is wrong, it builds a new
// file from the intact records, and keeps the old file under the suffix ".damaged" (salvage.go). It also searches all
// pages for jobs to which no branch leads, and takes the jobs within the bounds. A record of a later version is no
// damage: the outbox fails, and leaves the file as it is.
//
// What one damaged page costs depends on its kind:
//
//   - A leaf costs its jobs. If large jobs share a run of pages, the first page of the run costs all of them.
//   - A branch costs no job, unless release 0.6 has begun the backlog. Jobs that the newest commit had removed may
//     return.
//   - The root page of the whole database costs the newest commit, because the commit before is used. Jobs that were
//     removed earlier may return.
//   - The header of the newest commit costs that commit. Nothing is reported, because a power cut looks the same.
//
// All jobs are lost if the bounds cannot be reached: if both headers are damaged, or if the file is cut short before
// its last two roots.
package outbox
