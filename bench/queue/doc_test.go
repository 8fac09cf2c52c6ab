// Package queue compares the queues of three edgeraft agents with those of three NATS JetStream servers, on the
// loopback interface and one disk. It measures flushes and the time per job. bench/queue.sh runs it.
package queue
