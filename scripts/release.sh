#!/bin/sh
# Makes all files of a release in dist/ ($DIST):
#
#   SIGNING_KEY='name or fingerprint' scripts/release.sh 0.8.0
#
#   edgeraft_0.8.0_linux_TARGET.tar.gz   program, pages and systemd unit, for each target of cross-build.sh
#   *.deb, *.whl                         the packages of package.sh
#   edgeraft_0.8.0_image.tar             the container image for amd64, arm64 and ARMv6, as an OCI layout
#   release-notes.md                     the section of CHANGELOG.md
#   SHA256SUMS                           the checksums of the archives, the packages and the image
#
# Of these files, the same commit and version of Go make the same bytes. The others need the secret key of gpg
# that SIGNING_KEY names, and are left out without one:
#
#   SHA256SUMS.asc                       the signature of the checksums
#   Packages, InRelease, edgeraft.asc    the apt repository of apt-repository.sh, and the public key
#
# CONTRIBUTING.md has the steps of a release.
set -eu
cd "$(dirname "$0")/.."
. scripts/signing.sh

if [ $# -ne 1 ]; then
	echo "usage: scripts/release.sh VERSION, such as 0.8.0" >&2
	exit 2
fi
VERSION=$1
DIST=${DIST:-dist}
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
STAGE=$(mktemp -d)
export VERSION DIST SOURCE_DATE_EPOCH STAGE
trap 'rm -rf "$STAGE"' EXIT

mkdir -p "$DIST"
awk -v version="$VERSION" '/^## / { found = $2 == version || $2 == version ","; next } found' CHANGELOG.md >"$DIST/release-notes.md"
if [ ! -s "$DIST/release-notes.md" ]; then
	echo "release: CHANGELOG.md has no section \"## $VERSION\". Write it first." >&2
	exit 1
fi

# A wrong key shows now, and not after minutes of building.
key=
[ -z "${SIGNING_KEY:-}" ] || key=$(signing_key)

# The signatures of an earlier run would not fit the new files.
(cd "$DIST" && rm -f edgeraft-linux-* SHA256SUMS.asc Packages InRelease edgeraft.asc)
scripts/cross-build.sh
scripts/package.sh

gzip -d <"$STAGE/NOTICES.gz" >"$STAGE/NOTICES"
for binary in "$DIST"/edgeraft-linux-*; do
	name=edgeraft_${VERSION}_linux_${binary##*-}
	mkdir "$STAGE/$name"
	cp "$binary" "$STAGE/$name/edgeraft"
	cp -r LICENSE "$STAGE/NOTICES" "$STAGE/docs/." packaging/edgeraft.1 packaging/systemd "$STAGE/$name/"
	tar -C "$STAGE" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX \
		--mtime="@$SOURCE_DATE_EPOCH" -c "$name" | gzip -9n >"$DIST/$name.tar.gz"
done
folder=$STAGE/edgeraft_${VERSION}_linux_
python3 packaging/image/image.py "$VERSION" "$DIST/edgeraft_${VERSION}_image.tar" \
	"linux/amd64=${folder}amd64" "linux/arm64=${folder}arm64" "linux/arm/v6=${folder}armv6"

export LC_ALL=C # the order of the names
(cd "$DIST" && sha256sum ./*edgeraft[_-]"$VERSION"[_-]*) | sed 's|\./||' >"$DIST/SHA256SUMS"
cat "$DIST/SHA256SUMS"

if [ -z "$key" ]; then
	echo "release: SIGNING_KEY is not set, so the apt repository and the signature of SHA256SUMS are left out" >&2
	exit 0
fi
scripts/apt-repository.sh "$DIST" "$VERSION"
sign "$key" --armor --detach-sign "$DIST/SHA256SUMS"
