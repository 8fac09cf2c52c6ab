// Package outbox keeps jobs on the card of one device until its cluster has them.
//
// Each queue has a line of jobs. Box.Add appends to a line, and returns when the job is durable. One goroutine reads
// the front of each line, asks Plan what to propose, and calls Box.Forwarded for what the cluster has stored.
//
// # Forwarding writes nothing first
//
// The idempotency key of a proposal follows from its first job, and from the number of refusals that this job has
// met. The cluster answers a repeated key with the first result. So after a power cut, a device derives the same keys
// in the same order, and learns how far it had come. Forwarded jobs can therefore leave the file later, many at once.
//
// # The file
//
// The file is a bbolt database, made at the first Add. It has three buckets:
//
//	jobs   queue, a zero byte, number in the line  ->  Job
//	keys   number in the order of arrival          ->  receipt of a caller's idempotency key
//	lines  queue                                   ->  bounds of the numbers of its jobs, and their count
//
// Numbers have 8 bytes, big-endian. A value is a version byte, CBOR, and a CRC-32 of the key and those two. The version
// is 2 for a Job that is a batch, and 1 otherwise.
// The bounds serve only to notice damage and to salvage the file. Open adds those that are missing, as in a file of release 0.6.
package outbox
