#!/bin/sh
# Builds the Debian packages and the Python wheel into dist/ ($DIST) and prints their sizes.
#
#   scripts/package.sh                 armhf, arm64, amd64 and riscv64
#   scripts/package.sh amd64           only these
#
# armhf has ARMv6 code, so it runs on every Raspberry Pi. VERSION names the
# version (1.2.3); without it there is one made of the last commit's number and
# hash, which sorts before the release that CHANGELOG.md has on top. The same
# commit makes the same bytes. Needs Go, git, and Python with pip, setuptools and wheel.
# The packages are made by nfpm, whose version is pinned in packaging/nfpm/go.mod.
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

target_of() { # Debian's name of an architecture -> cross-build.sh's
	case $1 in
	armhf) echo armv6 ;;
	arm64 | amd64 | riscv64) echo "$1" ;;
	*)
		echo "package: unknown architecture \"$1\"; there are: armhf arm64 amd64 riscv64" >&2
		return 2
		;;
	esac
}

[ $# -gt 0 ] || set -- armhf arm64 amd64 riscv64
targets=
for arch in "$@"; do
	targets="$targets $(target_of "$arch")"
done

if [ -z "${VERSION:-}" ]; then
	VERSION=$(next_version)~dev$(git rev-list --count HEAD).$(git rev-parse --short HEAD)
fi
export VERSION
DEB_VERSION=$VERSION-1
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
date=$(git log -1 --format=%cD)
DIST=${DIST:-dist}
export DEB_VERSION SOURCE_DATE_EPOCH DIST

# release.sh sets STAGE. It has built the binaries, and also uses the files in STAGE.
if [ -z "${STAGE:-}" ]; then
	STAGE=$(mktemp -d)
	export STAGE
	trap 'rm -rf "$STAGE"' EXIT
	# shellcheck disable=SC2086 # a list of targets
	scripts/cross-build.sh $targets >/dev/null
fi
for shell in bash zsh fish; do
	go run ./cmd/edgeraft completion $shell >"$STAGE/completion.$shell"
done
gzip -9n <packaging/edgeraft.1 >"$STAGE/edgeraft.1.gz"
gzip -9n <CHANGELOG.md >"$STAGE/changelog.gz"
gzip -9n >"$STAGE/changelog.Debian.gz" <<EOF
edgeraft ($DEB_VERSION) unstable; urgency=medium

  * See changelog.gz.

 -- The edgeraft authors <edgeraft@users.noreply.github.com>  $date
EOF
# The licences of what is linked in demand that their notices go with it.
# The ARMv6 binary has all modules of the others, and the cipher of CRYPTOGAMS, whose notice heads its source.
GOARCH=arm GOARM=6 go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/edgeraft | sort -u |
	while read -r module version dir; do
		for notice in "$dir"/LICENSE* "$dir"/LICENCE* "$dir"/COPYING* "$dir"/NOTICE*; do
			[ ! -f "$notice" ] || { printf '== %s %s, %s\n\n' "$module" "$version" "${notice##*/}"; cat "$notice"; printf '\n'; }
		done
		cipher=$dir/tsasm/arm/chacha20/chacha20_arm.s
		[ ! -f "$cipher" ] || { printf '== %s %s, CRYPTOGAMS\n\n' "$module" "$version"; sed -n '/Copyright/,/-----/s,^// *,,p' "$cipher"; printf '\n'; }
	done | gzip -9n >"$STAGE/NOTICES.gz"

# stage_tree FOLDER FILE... gives the copies fixed modes and times, because nfpm keeps those of a tree.
stage_tree() {
	tree=$STAGE/$1
	shift
	mkdir -p "$tree"
	cp -r "$@" "$tree/"
	chmod -R u=rwX,go=rX "$tree"
	find "$tree" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
}
stage_tree docs README.md ARCHITECTURE.md CHANGELOG.md docs

nfpm=$STAGE/nfpm
go -C packaging/nfpm build -o "$nfpm" github.com/goreleaser/nfpm/v2/cmd/nfpm
printf '%-20s %14s %18s\n' package 'bytes' 'installed, KiB'
pack() { # configuration name architecture
	deb=$DIST/$2_${DEB_VERSION}_$3.deb
	DEB_ARCH=$3 "$nfpm" package --config "$1" --packager deb --target "$deb" >"$STAGE/log" || { cat "$STAGE/log" >&2; exit 1; }
	installed=unknown
	command -v dpkg-deb >/dev/null && installed=$(dpkg-deb --field "$deb" Installed-Size)
	printf '%-20s %14d %18s\n' "$2 $3" "$(wc -c <"$deb")" "$installed"
}
for arch in "$@"; do
	cp "$DIST/edgeraft-linux-$(target_of "$arch")" "$STAGE/edgeraft"
	pack packaging/deb/nfpm.yaml edgeraft "$arch"
done
stage_tree python/edgeraft python/edgeraft/*.py python/edgeraft/py.typed
pack packaging/python/nfpm.yaml python3-edgeraft all
wheel=$(echo "$VERSION" | sed 's/~dev\([0-9]*\).*/.dev\1/') # in the form of PEP 440
scripts/wheel.sh "$wheel" "$DIST"
printf '%-20s %14d\n' wheel "$(wc -c <"$DIST/edgeraft-$wheel-py3-none-any.whl")"
echo "version $DEB_VERSION, in $DIST/"
