#!/bin/sh
# Runs every test there is, and installs what they need where it may.
#
#   scripts/test.sh          everything
#   scripts/test.sh quick    without the race detector's repeats, qemu and cross builds
#
# With EDGERAFT_TEST_NO_SKIP=1 a test that cannot run here fails instead of being
# skipped.
set -eu
cd "$(dirname "$0")/.."

step() { printf '\n== %s\n' "$*"; }

# emulated QEMU: whether this machine can run the code of other processors. With
# EDGERAFT_TEST_NO_SKIP=1 it must.
emulated() {
	command -v "$1" >/dev/null && return
	echo "SKIPPED: $1 is missing (Debian: qemu-user-static)" >&2
	[ "${EDGERAFT_TEST_NO_SKIP:-}" != 1 ] || exit 1
	return 1
}

step "what the tests need"
scripts/test-deps.sh

step "format and vet"
unformatted=$(gofmt -l .)
if [ -n "$unformatted" ]; then
	echo "not formatted by gofmt: $unformatted" >&2
	exit 1
fi
go vet ./...

step "tests, with the race detector"
# More at a time than there are cores: those of real processes mostly wait.
# The broker that the tests of mqttcomms bring with them has races of its own, in what
# it retains; it is not what is tested.
go test -race -gcflags='github.com/mochi-mqtt/server/v2/...=-race=false' -parallel 4 -timeout 30m ./...

step "the simulator, and the bugs planted for it to catch"
go test -timeout 40m ./raft/rafttest -v -run 'Sim$|Founding$|Planted$'

step "the comparisons do the work they measure"
# A module of its own, which is no part of the product.
if (cd bench && go mod download); then
	(cd bench && go vet ./... && go test ./...)
else
	echo "LEFT OUT: bench, since the compared systems cannot be fetched" >&2
fi

step "a program of another module with its own state machine"
dir=$(mktemp -d)
(cd examples/embed && go vet . && printf 'one\ntwo\n' | go run . -dir "$dir" >"$dir/out" && grep -x 'note 2' "$dir/out")
rm -r "$dir"

step "the demonstration"
go run ./cmd/edgeraft demo

[ "${1:-}" = quick ] && exit 0

step "32 bits"
if GOARCH=386 CGO_ENABLED=0 go test -run '^$' ./app/api >/dev/null 2>&1; then
	GOARCH=386 CGO_ENABLED=0 go test -timeout 30m -skip 'Planted|Calm' ./raft/... ./boltlog ./app/... ./internal/... ./comms/... ./udpcomms ./mqttcomms
elif emulated qemu-arm-static; then
	# This kernel runs no 386 code. The emulator sometimes crashes programs with many threads, so
	# these are the packages with few.
	as_arm() { GODEBUG=asyncpreemptoff=1 GOARCH=arm GOARM=6 CGO_ENABLED=0 go test -exec qemu-arm-static -timeout 15m "$@"; }
	as_arm ./raft ./raft/wire ./boltlog ./app/envelope ./app/kv ./app/lock ./internal/config ./internal/sys/format ./internal/monitor/health ./internal/seal
	as_arm ./raft/rafttest -run 'Sim$|Founding$|Rescue$|Locks$' -seeds 10
fi

step "the files of a release, twice with equal bytes"
scripts/release.sh 0.1.0
again=$(mktemp -d)
(umask 077 && TZ=Asia/Tokyo DIST=$again scripts/release.sh 0.1.0 >/dev/null)
diff dist/SHA256SUMS "$again/SHA256SUMS"
rm -r "$again"

step "a cluster of a package, an archive and a container image"
EDGERAFT_TEST_RELEASE=$PWD/dist go test -count=1 -timeout 10m -run ReleasedFiles -v ./integration/systemd

step "three agents as ARM code"
for target in "armv6 qemu-arm-static" "arm64 qemu-aarch64-static"; do
	# Two words on purpose.
	# shellcheck disable=SC2086
	set -- $target
	emulated "$2" || continue
	EDGERAFT_TEST_BINARY=$PWD/dist/edgeraft-linux-$1 EDGERAFT_TEST_RUNNER=$2 \
		go test -count=1 -timeout 15m -run ThreeDevicesConfigured -v ./integration
done

step "all tests passed"
