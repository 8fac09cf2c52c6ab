// Package queue compares the queues of three edgeraft agents with those of three NATS JetStream servers, on the
// loopback interface. It measures flushes and the time per job on one disk, and streams of readings in batches on
// emulated cards. bench/queue.sh runs it.
package queue
