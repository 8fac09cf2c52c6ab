#!/usr/bin/env bash
# Compares queues with NATS JetStream, measures the outbox, and prints the tables of docs/background.
# Needs root, mmdebstrap, a mounted /sys/kernel/tracing, and TMPDIR on ext4.
set -euo pipefail
cd "$(dirname "$0")"

go test ./queue -run '^$' -bench . -benchtime 1x -timeout 20m "$@"
