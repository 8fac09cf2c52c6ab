#!/usr/bin/env bash
# Compares queues with NATS JetStream, and prints the table of docs/figures.md.
# Needs root, mmdebstrap, a mounted /sys/kernel/tracing, and TMPDIR on ext4.
set -euo pipefail
cd "$(dirname "$0")"

go test ./queue -run '^$' -bench Queues -benchtime 1x -timeout 20m "$@"
