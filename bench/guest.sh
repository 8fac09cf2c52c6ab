#!/usr/bin/env bash
# Runs the test of integration/guest on the systems that scripts/test.sh leaves out. Needs root, and the machine for itself.
#
#   bench/guest.sh                   Debian 13 for arm64 with pages of 16 KiB, as on a Pi 5
#   bench/guest.sh bullseye          Debian 11 for armhf, with Linux 5.10
#   bench/guest.sh bookworm-mixed    the ARMv6 package on Debian 12 for arm64
#   bench/guest.sh first-copy [-copy-neon] [-copy-mib N]
#                                    the processor time of a first copy as ARMv6 code, beside the last release; any load will do
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/test-deps.sh
if [[ ${1:-} == first-copy ]]; then
	exec go test -C bench ./guest -run '^$' -timeout 30m -benchtime 1x -bench FirstCopy "${@:2}"
fi
go test ./integration/guest -count=1 -v -timeout 30m -run '^TestGuest$' -system "${1:-trixie-16k}"
