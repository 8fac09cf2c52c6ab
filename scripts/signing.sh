# shellcheck shell=sh
# Functions for the scripts that sign files with gpg.

# signing_key prints the fingerprint of the secret key that SIGNING_KEY names, and checks that the tools are there.
# If several keys fitted, gpg would sign with the first, and export them all for devices to trust.
signing_key() {
	if ! command -v gpg >/dev/null || ! command -v apt-ftparchive >/dev/null; then
		echo "signing needs gpg and apt-ftparchive; type: sudo apt install gnupg apt-utils" >&2
		return 1
	fi
	if [ -z "${SIGNING_KEY:-}" ]; then
		echo "SIGNING_KEY must name a secret key of gpg; docs/start/install.md shows how to make one" >&2
		return 1
	fi
	# shellcheck disable=SC2046 # a list of fingerprints
	set -- $(gpg --list-secret-keys --with-colons -- "$SIGNING_KEY" | awk -F : '$1 == "fpr" && last == "sec" { print $10 } { last = $1 }')
	if [ $# -ne 1 ]; then
		echo "SIGNING_KEY must name one secret key, but \"$SIGNING_KEY\" fits $#; give a fingerprint from: gpg --list-secret-keys" >&2
		return 1
	fi
	echo "$1"
}

# sign FINGERPRINT OPTION... names the digest, because a user's gpg.conf may choose one that apt refuses.
sign() {
	gpg --digest-algo SHA512 --local-user "$@"
}
