#!/bin/sh
# Makes a signed apt repository of the Debian packages in a folder, or only of those of one version:
#
#   SIGNING_KEY='name or fingerprint' scripts/apt-repository.sh FOLDER [VERSION]
#
#   Packages       the index of the packages, with their checksums
#   InRelease      the checksum of the index, signed
#   edgeraft.asc   the public key, for Signed-By
#
# The repository has no subfolders, because a release page can serve none. Needs gpg and apt-utils.
set -eu
# shellcheck source=scripts/signing.sh
. "$(dirname "$0")/signing.sh"

if [ $# -lt 1 ] || [ $# -gt 2 ] || [ ! -d "$1" ]; then
	echo "usage: SIGNING_KEY=KEY scripts/apt-repository.sh FOLDER [VERSION]" >&2
	exit 2
fi
folder=$1
version=${2:-}
key=$(signing_key)

# The files are made aside, so a failure leaves a served repository as it was.
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

# index prints the entries of the packages, in the order of their names.
index() (
	cd "$folder"
	export LC_ALL=C
	for deb in *"${version:+_$version-}"*.deb; do
		if [ ! -f "$deb" ]; then
			echo "apt-repository: $folder has no packages${version:+ of version $version}; scripts/package.sh builds them" >&2
			exit 1
		fi
		# apt-ftparchive exits with 0 for a damaged package, but prints no entry.
		entry=$(apt-ftparchive packages "$deb")
		if [ -z "$entry" ]; then
			echo "apt-repository: $folder/$deb is damaged; remove it, or build it again" >&2
			exit 1
		fi
		printf '%s\n\n' "$entry"
	done
)
index >"$stage/Packages"

# Devices select automatic upgrades by the origin, and apt refuses a repository that changes it or its label.
release=$(apt-ftparchive -o APT::FTPArchive::Release::Origin=edgeraft -o APT::FTPArchive::Release::Label=edgeraft release "$stage")
printf '%s\n' "$release" >"$stage/Release"
sign "$key" --clearsign --output "$stage/InRelease" "$stage/Release"
gpg --armor --export-options export-minimal --output "$stage/edgeraft.asc" --export "$key"

install -m 644 "$stage/edgeraft.asc" "$stage/Packages" "$stage/InRelease" "$folder/"
echo "the apt repository in $folder has $(grep -c '^Filename:' "$stage/Packages") packages, signed with the key $key"
