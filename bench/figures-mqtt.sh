#!/bin/sh
# Measures what Raft through an MQTT broker (Mosquitto) costs, beside UDP: latency,
# proposals a second, bytes through the broker for each commit with 3, 5 and 9
# devices, IP bytes a month with TLS, and how long a dead leader is missed; and the bridge.
# Takes about 25 minutes; needs what scripts/test.sh needs.
set -eu
cd "$(dirname "$0")/.."
scripts/test-deps.sh
cd bench
go test ./figures -count=1 -timeout 40m -parallel 6 -run MQTT -figures -v "$@" | grep -v -E "^ *(=== |--- |PASS|ok )"
