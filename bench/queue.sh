#!/usr/bin/env bash
# Compares queues with NATS JetStream, measures the outbox and batches, and prints the tables of docs/background.
# Needs root, mmdebstrap, FUSE, a mounted /sys/kernel/tracing, and TMPDIR on ext4.
#
#   bench/queue.sh                             all tables
#   bench/queue.sh -bench Batches              those of batches; each of the following is a part
#   bench/queue.sh -bench Batches/speed        readings a second on slow cards, beside NATS
#   bench/queue.sh -bench Batches/neighbour    the time of another program's put beside a stream
#   bench/queue.sh -bench Batches/stream       wear and memory over a million readings; -readings N changes that number
#   bench/queue.sh -bench Batches/wear         the wear without batches, and that of the outbox
#   bench/queue.sh -bench Subscribers          commands a second with and without subscribers
#   bench/queue.sh -bench Month                the start of an agent with a month of readings in its outbox, and the draining
set -euo pipefail
cd "$(dirname "$0")"

go test ./queue -run '^$' -bench . -benchtime 1x -timeout 60m "$@"
