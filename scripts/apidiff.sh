#!/usr/bin/env bash
# Compares the exported names of the Go packages that the manual shows, and of the Python module, with those of the
# newest release. The breaks must equal the list in scripts/api-breaks.txt, for which CHANGELOG.md has the upgrade steps.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/lib.sh

release=be7bafa4
# The manual names these packages, or an example that it links to imports them.
packages=(agent app/api app/client app/client/held app/client/replicated app/envelope boltlog comms raft raft/rafttest
	raft/rafttest/memory raft/server udpcomms)

have_release "$release" || exit 0
module=$(go list -m)
apidiff=$(go_tool apidiff)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# With -trimpath the build cache also serves the release in its temporary directory.
run_apidiff() { GOFLAGS=-trimpath CGO_ENABLED=0 "$apidiff" "$@"; }

python_api() {
	PYTHONPATH=$1 python3 -B scripts/python_api.py | sort
}

# No other module can name an internal type, so the move of its package breaks nothing.
normalize() {
	sed -E -e "s|$module/||g" -e 's|internal/([a-z]+/)+|internal/|g; /: changed from (.*internal\/.*) to \1$/d' | LC_ALL=C sort
}

mkdir "$work/old"
git archive "$release" | tar -x -C "$work/old"
{
	for package in "${packages[@]}"; do
		(cd "$work/old" && run_apidiff -w "$work/old.api" "$module/$package")
		run_apidiff -incompatible "$work/old.api" "$module/$package" | sed "s|^- |$package: |"
	done
	python_api "$work/old/python" >"$work/old.python"
	python_api python | comm -23 "$work/old.python" - | sed 's/$/: removed/'
} | normalize >"$work/breaks"
echo "$release: $(wc -l <"$work/breaks") breaks"
if ! diff -U0 --label listed --label found scripts/api-breaks.txt "$work/breaks"; then
	echo "apidiff: restore each name with a +, or list it with its upgrade step; remove each name with a - from the list" >&2
	exit 1
fi
