#!/bin/sh
# Builds the agent as static Linux binaries into dist/ ($DIST) and prints their
# sizes.
#
#   scripts/cross-build.sh                 all targets
#   scripts/cross-build.sh armv6 arm64     only these
#
# VERSION names the version; without it `git describe --always --dirty` does.
# Fails if any build fails, or makes a binary that needs a shared library.
#
# HTTP/2 is left out: the socket speaks HTTP/1.1, and it saves 0.4 MiB.
set -eu

all="armv5 armv6 armv7 arm64 amd64 riscv64 mipsle"

cd "$(dirname "$0")/.."
version=${VERSION:-$(git describe --always --dirty 2>/dev/null || echo unknown)}

# settings TARGET: the environment of the Go tool for it.
settings() {
	case $1 in
	armv5) echo "GOARCH=arm GOARM=5" ;;
	armv6) echo "GOARCH=arm GOARM=6" ;;
	armv7) echo "GOARCH=arm GOARM=7" ;;
	arm64 | amd64 | riscv64) echo "GOARCH=$1" ;;
	mipsle) echo "GOARCH=mipsle GOMIPS=softfloat" ;;
	*)
		echo "cross-build: unknown target \"$1\"; there are: $all" >&2
		return 2
		;;
	esac
}

# is_static FILE: no program interpreter (PT_INTERP, 3) and no dynamic section
# (PT_DYNAMIC, 2) among the ELF program headers. All targets are little-endian.
is_static() {
	word() { od -An -v -t "u$3" -j "$2" -N "$3" "$1" | tr -d ' '; }
	[ "$(od -An -t x1 -N 4 "$1" | tr -d ' ')" = 7f454c46 ] || return 1
	if [ "$(word "$1" 4 1)" = 2 ]; then # 64 bits
		start=$(word "$1" 32 8) size=$(word "$1" 54 2) count=$(word "$1" 56 2)
	else
		start=$(word "$1" 28 4) size=$(word "$1" 42 2) count=$(word "$1" 44 2)
	fi
	i=0
	while [ "$i" -lt "$count" ]; do
		case $(word "$1" $((start + i * size)) 4) in
		2 | 3) return 1 ;;
		esac
		i=$((i + 1))
	done
}

[ $# -gt 0 ] || eval "set -- $all"
for target in "$@"; do
	settings "$target" >/dev/null
done

# These packages are on no hot path, and the binary is smaller if their calls are not inlined.
cold="./cmd ./internal/compat ./internal/config ./internal/monitor ./internal/service ./internal/data/filesync ./internal/data/replica
	./internal/agent ./internal/bridge ./internal/absence ./internal/trust ./internal/sys ./discovery archive/tar crypto/tls crypto/x509 encoding/asn1 encoding/pem flag mime os/exec os/user regexp text
	./mqttcomms ./app/backup ./app/client ./app/restore math/big compress/gzip container crypto/ecdsa crypto/ed25519 crypto/elliptic crypto/hpke
	crypto/internal/fips140/bigmod crypto/internal/fips140/ecdsa crypto/internal/fips140/mlkem crypto/internal/fips140/rsa crypto/rsa
	vendor/golang.org/x/crypto/cryptobyte vendor/golang.org/x/net/dns vendor/golang.org/x/net/idna vendor/golang.org/x/text
	crypto/internal/fips140/nistec crypto/internal/fips140/tls12 crypto/internal/fips140/tls13 crypto/des crypto/rc4 crypto/md5 crypto/sha1
	./internal/identity ./internal/data/filestatus encoding/base32 encoding/hex net/url os/signal
	fmt internal/fmtsort log runtime/debug crypto/sha3 crypto/ecdh crypto/internal/fips140/ecdh crypto/internal/fips140/ed25519
	vendor/golang.org/x/net/http/httpproxy github.com/cenkalti
	golang.org/x/net golang.org/x/term rsc.io/qr github.com/eclipse github.com/gorilla go.etcd.io/bbolt
	github.com/grandcat/zeroconf github.com/coreos github.com/BurntSushi/toml github.com/godbus/dbus github.com/miekg/dns"

# The name of a generic function spells out its type arguments, each struct field by field, and stays in a
# stripped binary. The compiler puts a hash of 64 digits in place of a longer type. Stack traces show neither.
short_names=-d=maxshapelen=64

# build TARGET FILE. Of the -gcflags that match a package, only the last one counts.
build() {
	env_of_target=$(settings "$1")
	set -- -o "$2" "-gcflags=all=$short_names"
	for packages in $cold; do
		set -- "$@" "-gcflags=$packages/...=$short_names -l"
	done
	# The settings are words on purpose: NAME=value each.
	# shellcheck disable=SC2086
	env CGO_ENABLED=0 GOOS=linux $env_of_target \
		go build "$@" -tags nethttpomithttp2 -trimpath -ldflags "-s -w -X github.com/edgeraft/edgeraft/internal/sys/release.version=$version" ./cmd/edgeraft
}

dist=${DIST:-dist}
mkdir -p "$dist"
echo "edgeraft $version"
printf '%-10s %12s %8s\n' target bytes MiB
for target in "$@"; do
	out=$dist/edgeraft-linux-$target
	build "$target" "$out"
	if ! is_static "$out"; then
		echo "cross-build: $out is not a static ELF binary" >&2
		exit 1
	fi
	bytes=$(wc -c <"$out" | tr -d ' ')
	printf '%-10s %12d %8s\n' "$target" "$bytes" "$(awk "BEGIN { printf \"%.2f\", $bytes / 1048576 }")"
done
