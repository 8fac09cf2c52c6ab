# shellcheck shell=sh
# Functions shared by the scripts, which source this file from the root of the repository.

# skip REASON reports a check that cannot run here, and returns false. With
# EDGERAFT_TEST_NO_SKIP=1 it ends the shell with an error instead.
skip() {
	echo "SKIPPED: $1" >&2
	[ "${EDGERAFT_TEST_NO_SKIP:-}" != 1 ] || exit 1
	return 1
}

have() {
	command -v "$1" >/dev/null || skip "$1 is missing; scripts/test-deps.sh installs it"
}

have_release() {
	git cat-file -e "$1^{commit}" 2>/dev/null || skip "the history lacks release $1; run: git fetch --unshallow"
}

# go_tool NAME builds a tool of scripts/tools/go.mod, and prints the path of its binary.
go_tool() {
	go -C scripts/tools tool -n "$1"
}

# next_version prints the version that CHANGELOG.md has on top.
next_version() {
	sed -n 's/^## \([0-9][0-9.]*\).*/\1/p' CHANGELOG.md | head -n 1
}
