#!/usr/bin/env bash
# Compares the exported Go and Python names with those of each release. Releases since 0.2
# allow no break. The breaks against 0.1 must equal the list in docs/reference/breaks-0.1.txt.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/lib.sh

first=623af0f
later=(9c539d0 c403432 96b4109 d15b1d6 c382c5f8)
for release in "$first" "${later[@]}"; do
	have_release "$release" || exit 0
done
module=$(go list -m)
apidiff=$(go_tool apidiff)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# With -trimpath the build cache also serves the releases in their temporary directories.
run_apidiff() {
	GOFLAGS=-trimpath CGO_ENABLED=0 "$apidiff" -m "$@" 2> >(grep -v '^Ignoring internal package' >&2)
}

python_api() {
	PYTHONPATH=$1 python3 -B scripts/python_api.py | sort
}

# No other module can name an internal type, so the move of its package breaks nothing.
normalize() {
	sed -E -e "s|^- (\./)?||; s|$module/||g" \
		-e 's|internal/([a-z]+/)+|internal/|g; /: changed from (.*internal\/.*) to \1$/d' | LC_ALL=C sort
}

# compare RELEASE LIST sets failed unless the breaks against RELEASE equal LIST.
compare() {
	local old=$work/$1
	mkdir "$old"
	git archive "$1" | tar -x -C "$old"
	(cd "$old" && run_apidiff -w "$old.api" "$module")
	{
		run_apidiff -incompatible "$old.api" "$work/current.api"
		if [[ -d $old/python ]]; then
			python_api "$old/python" >"$old.python"
			python_api python | comm -23 "$old.python" - | sed 's/$/: removed/'
		fi
	} | normalize >"$old.breaks"
	echo "$1: $(wc -l <"$old.breaks") breaks"
	if ! diff -U0 --label allowed --label found "$2" "$old.breaks"; then
		echo "apidiff: restore each name with a +, and remove each name with a - from the list" >&2
		failed=1
	fi
}

failed=0
run_apidiff -w "$work/current.api" "$module"
for release in "${later[@]}"; do
	compare "$release" /dev/null
done
compare "$first" docs/reference/breaks-0.1.txt
exit "$failed"
