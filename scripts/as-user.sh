#!/bin/sh
# Runs a command as a newcomer on Debian 13 would: as an ordinary user, in a copy of this checkout, with /tmp
# in memory and with Go's default flags. Run it as root. The user is nobody, and its build cache is kept.
#
#   scripts/as-user.sh go test -short ./...
set -eu
cd "$(dirname "$0")/.."

# The mounts below are private, so they end with the command, and two runs do not meet.
if [ "${1:-}" != --mounts-are-private ]; then
	exec unshare --mount --propagation private scripts/as-user.sh --mounts-are-private "$@"
fi
shift

base=/var/cache/edgeraft-test-user
group=$(id -g nobody)
install -d -m 755 "$base" "$base/checkout" "$base/go" "$base/modules"
install -d -o nobody -g "$group" "$base/home"

# The checkout, Go and the modules may lie in root's home or in /tmp, where the user cannot reach them.
go mod download
mount --bind -o ro "$(go env GOROOT)" "$base/go"
mount -t tmpfs tmpfs "$base/checkout"
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$base/checkout"
chown -R "nobody:$group" "$base/checkout"
mount --bind -o ro "$(go env GOMODCACHE)" "$base/modules"
cd "$base/checkout"
mount -t tmpfs -o nosuid,nodev tmpfs /tmp

exec setpriv --reuid nobody --regid "$group" --clear-groups env -i \
	HOME="$base/home" PATH="$base/go/bin:/usr/local/bin:/usr/bin:/bin" GOMODCACHE="$base/modules" GOPROXY=off \
	EDGERAFT_TEST_NO_SKIP="${EDGERAFT_TEST_NO_SKIP:-}" "$@"
