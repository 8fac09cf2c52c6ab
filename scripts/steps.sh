# shellcheck shell=bash
# Runs the steps of test.sh. A failed step does not stop the others, so one run shows all failures.
# The caller must not set -e.

logs=$(mktemp -d) || exit
trap 'rm -rf "$logs"' EXIT
exec 3>&1

minutes() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# step NAME runs the function step_NAME up to its first error. The output appears in one piece at
# the end, because other steps may run at the same time.
step() {
	local began=$SECONDS status result=ok
	echo "-- $1 starts" | flock "$logs" cat
	echo "$1" >>"$logs/started"
	# Bash would ignore -e in a subshell that is the condition of an if.
	(
		set -eo pipefail
		"step_$1"
	) >"$logs/$1.log" 2>&1 </dev/null 3>&-
	status=$?
	((status == 0)) || result=FAILED
	printf '== %-15s %6s  %s\n' "$1" "$(minutes $((SECONDS - began)))" "$result" >"$logs/$1.result"
	flock "$logs" cat "$logs/$1.result" "$logs/$1.log"
}

# side_by_side FUNCTION... runs the functions at the same time. Unlike background jobs, the
# commands of a pipeline all end on Ctrl-C.
side_by_side() {
	if (($#)); then
		{ "$1" >&3; } | side_by_side "${@:2}"
	fi
}

# summary prints the time and the result of each step, and returns whether all have passed.
summary() {
	local name failed=0
	echo
	while read -r name; do
		cat "$logs/$name.result"
		grep -q ' ok$' "$logs/$name.result" || failed=$((failed + 1))
	done <"$logs/started"
	echo "total $(minutes "$SECONDS"), failed steps: $failed"
	((failed == 0))
}
