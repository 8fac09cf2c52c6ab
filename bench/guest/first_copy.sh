#!/bin/bash
# first_copy.sh PROGRAM MIB runs in the guest. It copies random data between two devices, and prints the milliseconds
# of processor time from the start of the holder's wrapper until the standby is ready.
set -euo pipefail
dir=$(mktemp -d -p /srv)
declare -A agent wrapper before

clean_up() {
	local status=$?
	set +e
	((status == 0)) || tail "$dir"/*.log
	kill -KILL "${wrapper[@]}" "${agent[@]}"
	wait
	ip netns delete holder
	ip netns delete standby
	rm -r "$dir"
} 2>/dev/null

# run_on DEVICE ARGUMENT... replaces the shell by edgeraft.
run_on() {
	EDGERAFT_SOCKET=$dir/$1/socket EDGERAFT_DATA_DIR=$dir/$1/agent exec ip netns exec "$1" "$dir/edgeraft" "${@:2}"
}

# await COMMAND... asks seldom, because each question costs the agent time.
await() {
	until "$@" &>"$dir/await.log"; do
		((SECONDS < 600)) || exit 1
		sleep 2
	done
}

status_has() { (run_on "$1" status --json || true) | grep -E "$2"; }

used_ms() { awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15) * 1000 / hz }' "/proc/$1/stat"; }

wrap() {
	run_on "$1" lock --restart --data "$dir/$1/folder" cost -- sleep 1d &>"$dir/$1-wrapper.log" &
	wrapper[$1]=$!
}

trap clean_up EXIT
cp "$1" "$dir/edgeraft"
mkdir -p "$dir"/{holder,standby}/folder
head -c "$2M" /dev/urandom >"$dir/holder/folder/random"
sync
ip netns add holder
ip netns add standby
ip link add lan netns holder type veth peer name lan netns standby
ip -n holder address add 10.78.0.1/24 dev lan
ip -n standby address add 10.78.0.2/24 dev lan
for device in holder standby; do
	ip -n "$device" link set lo up
	ip -n "$device" link set lan up
	run_on "$device" run --name "$device" &>"$dir/$device-agent.log" &
	agent[$device]=$!
	await test -S "$dir/$device/socket"
done
(run_on holder init --json) 2>"$dir/init.log" | sed -En 's/.*"key": *"([^"]*)".*/\1/p' >"$dir/key"
(run_on standby join) <"$dir/key" &>"$dir/join.log"

for device in holder standby; do before[$device]=$(used_ms "${agent[$device]}"); done
wrap holder
await status_has holder '"state": *"running"'
wrap standby
await status_has holder '"state": *"following"'
for device in holder standby; do
	in_agent=$(($(used_ms "${agent[$device]}") - before[$device]))
	echo "$device-agent $in_agent"
	echo "$device $((in_agent + $(used_ms "${wrapper[$device]}")))"
done
cmp "$dir"/{holder,standby}/folder/random
