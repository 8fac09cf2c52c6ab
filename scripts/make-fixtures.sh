#!/bin/sh
# Stores data folders and a backup that the real program of a release wrote, in
# internal/agent/testdata/REVISION, and the files of services and of --data that its code wrote, beside
# their packages. Run it as root, once for each new release. Needs Go, git, curl, Python, and the
# tools of scripts/test-deps.sh for devices with systemd and Docker.
#
#   scripts/make-fixtures.sh be7bafa4
set -eu
cd "$(dirname "$0")/.."
revision=${1:?give the revision of a release}
repository=$PWD
out=$PWD/internal/agent/testdata/$revision
work=$(mktemp -d)
trap 'cat "$work"/*.pid 2>/dev/null | xargs -r kill -9; rm -rf "$work"' EXIT
mkdir -p "$out"
cd "$work"
touch empty.toml
export EDGERAFT_CONFIG="$work/empty.toml" EDGERAFT_CLUSTER=home EDGERAFT_DISCOVERY=off EDGERAFT_LIMITS_LOG_BYTES=1048576
# Deadlines count on the uptime clock of one boot. No test shares this boot, so all machines judge them alike.
export BOOT_ID=fixtures

use() { # revision
	program=$work/$1/edgeraft
	[ ! -e "$program" ] || return 0
	mkdir "$1"
	git -C "$repository" archive "$1" | tar -x -C "$1"
	CGO_ENABLED=0 go -C "$1" build -trimpath -o "$program" ./cmd/edgeraft
}
on() { # device command...
	socket=$work/$1.sock
	shift
	"$program" "$@" --socket "$socket"
}
await() { # command...
	for _ in $(seq 300); do
		if "$@" >/dev/null 2>&1; then return; fi
		sleep 0.2
	done
	"$@"
}
start() { # device [port]
	"$program" run --name "$1" --data-dir "$work/$1" --key-file "$work/$1/cluster.key" --socket "$work/$1.sock" \
		--udp-listen "127.0.0.1:${2:-27521}" --peers 127.0.0.1:27521,127.0.0.1:27522 --log-level error &
	echo $! >"$1.pid"
	await on "$1" members list
}
crash() { # device
	pid=$(cat "$1.pid")
	rm "$1.pid"
	kill -9 "$pid"
	wait "$pid" || true
}
store() { tar -C "$1" -c --owner=0 --group=0 . | gzip -9n >"$out/$2.tar.gz"; }
txn() { # idempotency-key index
	curl -fsS --unix-socket single.sock -H "Idempotency-Key: $1" http://localhost/v1/txn -d '{
		"compare": [{"key": "absent", "index": '"$2"'}],
		"then": [{"op": "put", "key": "'"$1"'", "value": "then"}],
		"else": [{"op": "put", "key": "'"$1"'", "value": "else"}]}'
}
write() { # prefix
	on single put "$1/once" first --idempotency-key "$1/once" --if-index 0
	on single put "$1/once" second
	on single put "$1/ttl" expires --ttl 1000h
	printf '\000\377' | on single put "$1/binary" -
	on single put "$1/deleted" x
	on single delete "$1/deleted"
	txn "$1/held" 0
	txn "$1/failed" 1
	on single propose "$1 command"
	if has_services; then write_services "$1"; fi
	if has_objects; then write_object "$1"; fi
	if has_queues; then write_queue "$1"; fi
	if has_seals; then write_ledger "$1"; fi
	if has_job_terms; then write_job_terms "$1"; fi
	if has_batches; then write_batches "$1"; fi
}
has_failover_folder() { [ -d "$revision/internal/failover" ]; }
has_services() { has_failover_folder || [ -d "$revision/internal/service/supervisor" ]; }
has_objects() { [ -d "$revision/app/object" ]; }
has_queues() { [ -d "$revision/app/queue" ]; }
has_seals() { [ -e "$revision/python/edgeraft/_meaning.py" ]; }
has_grants() { [ -d "$revision/internal/grants" ]; }
has_memory() { has_failover_folder || [ -d "$revision/internal/service/memory" ]; }
has_stopped_parts() { has_memory || [ -e "$revision/internal/service/supervisor/stopped.go" ]; }
has_job_terms() { grep -qs JobScheduled "$revision/app/api/queues.go"; }
has_batches() { [ -e "$revision/app/handle_batch.go" ]; }
has_files_option() { "$program" lock --help | grep -q -e --files; }
has_outbox() { [ -d "$revision/app/internal/outbox" ]; }
has_rename() { grep -qs '^### members rename' "$revision/docs/reference/commands.md"; }
call() { # method path [body]
	curl -fsS --unix-socket single.sock -X "$1" "http://localhost/v1/$2" ${3:+-d "$3"}
}
field() { python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]])' "$1"; }
# A lock with a lease, and a service that has data and is pinned.
write_services() { # prefix
	device=$(call POST "locks/$1-leased/acquire?ttl=15m" | field owner)
	later=
	if has_objects; then later='"freeze": true, "fast": true, "meant": ["/etc/hostname"],'; fi
	call PUT "services/$1" '{'"$later"'"name": "'"$1"'", "units": ["'"$1"'.service"], "data": ["/srv/'"$1"'"], "exclude": ["*.tmp"],
		"check": "true", "ttl_ms": 20000, "max_loss_ms": 30000, "pinned_to": "'"$device"'"}'
	token=$(call POST "locks/$1/acquire?ttl=20s" | field token)
	call PUT "locks/$1/data" '{"token": '"$token"', "id": "'"$1"'-data", "current": ["'"$device"'"]}'
	call POST "locks/$1/pin?token=$token"
}
# An object with a checkpoint and a later command.
write_object() { # name
	lineage=$(call PUT "objects/$1?version=1" | field lineage)
	call POST "objects/$1/append?version=1" 'add 5'
	call PUT "objects/$1/checkpoint?lineage=$lineage&number=2" five
	call POST "objects/$1/append?version=1" 'add 3'
}
# A queue with a failed job and two waiting ones.
write_queue() { # name
	token=$(call POST "locks/$1-worker/acquire?ttl=15m" | field token)
	id=$(call POST "queues/$1/put?attempts=1" 'bed 1' | field id)
	receipt=$(call POST "queues/$1/take?lock=$1-worker&token=$token" | python3 -c 'import json, sys; print(json.load(sys.stdin)["job"]["receipt"])')
	call POST "queues/$1/fail?id=$id&receipt=$receipt" 'no water'
	call POST "queues/$1/put?attempts=1" 'bed 2'
	call POST "queues/$1/put" 'bed 3'
}
# One queue has a scheduled job, one with a deadline and a plain one. Another queue has ordered jobs.
write_job_terms() { # prefix
	on single queue put --after 1000h --within 10m "$1-timed" later
	on single queue put --within 2000h "$1-timed" urgent
	on single queue put "$1-timed" plain
	on single queue put --ordered "$1-ordered" open
	on single queue put --ordered "$1-ordered" close
	on single queue put "$1-ordered" report
}
# A batch of commands, and a queue with a batch of jobs behind a single one.
write_batches() { # prefix
	printf '%s\n' "$1 one" "$1 two" "$1 three" >lines
	on single propose --lines <lines
	on single queue put "$1-batch" single
	on single queue put --lines "$1-batch" <lines
}
# A backup with the folder of a lock, as the option --files has stored it.
write_folder() {
	start folder
	on folder init
	mkdir -p settings/devices
	seq 30000 >settings/devices/list
	echo secret >settings/key
	chmod 600 settings/key
	ln -s devices/list settings/link
	"$program" lock --socket "$work/folder.sock" --files "$work/settings" zigbee -- true
	on folder backup --overwrite "$out/files.backup"
	crash folder
}
# Device shed has got the name cellar, has lost its quorum, and has then put jobs into its outbox.
write_outbox() {
	start house
	on house init
	start shed 27522
	on shed join --file house/cluster.key
	await on shed members rename cellar
	await on shed queue put readings committed
	crash house
	on shed queue put --outbox readings first
	printf '\000\377' | on shed queue put --outbox readings -
	head -c 20000 /dev/zero | tr '\000' x | on shed queue put --outbox readings -
	on shed queue put --outbox --idempotency-key last --attempts 1 readings last
	on shed queue put --outbox --after 1000h --within 10m timed later
	on shed queue put --outbox --within 2000h timed urgent
	on shed queue put --outbox timed plain
	on shed queue put --outbox --ordered ordered open
	on shed queue put --outbox --ordered ordered close
	on shed queue put --outbox ordered report
	if has_batches; then
		printf '%s\n' one two three >lines
		on shed queue put --outbox --lines batch <lines
		on shed queue put --outbox batch single
	fi
	crash shed
	store house house
	store shed shed
}
# An object of the release's Python module, with a last command whose outcome no checkpoint has.
write_ledger() { # prefix
	AMOUNTS='10 20 30' LIMIT=25 EDGERAFT_SOCKET=$work/single.sock PYTHONPATH=$revision/python \
		python3 "$repository/internal/agent/testdata/ledger.py" "$1-ledger" | grep -Fx '[10, 20, 25]'
}
# A grant with every right, and one with a single right.
write_grants() { # folder
	on single access add pump --group root --read house/ --read garden/ --write house/pump --lock pump --object bank \
		--queue water --enqueue lamps --propose
	on single access add display --read house/
	mkdir -p "$1"
	cp access/*.toml "$1"
}
# A Compose project with a stopped part, on devices that have the release's package.
write_project() { # folder
	RELEASE=$revision FIXTURES=$1 CGO_ENABLED=0 go -C "$repository" test -trimpath -count=1 -timeout 30m -v ./integration/systemd/testdata >&2
}
keep() { # device
	"$program" lock --socket "$work/$1.sock" --restart --data "$work/copies/$1/files" --data-state "$work/copies/$1/private" notes -- sleep 1000 &
	echo $! >"$1-notes.pid"
}
listed() { # python-expression over the answer of data list
	on a data list notes --json | python3 -c 'import json, sys; globals().update(json.load(sys.stdin)); print(eval(sys.argv[1]) or sys.exit(1))' "$1"
}
# Two copies of --data after a move and a power cut, with what the release lists and exports of them. Device a
# has its last version only in the journal. Device b has kept files of its own, and runs the program.
write_copies() {
	start a
	on a init
	start b 27522
	on b join --file a/cluster.key
	mkdir -p copies/a/files/dir copies/b/files
	seq 5000 >copies/a/files/list
	echo removed later >copies/a/files/dir/old
	ln -s list copies/a/files/link
	echo mine >copies/b/files/own
	keep a
	await listed 'copies[0]["running"]'
	keep b
	await listed 'copies[1]["current"]'
	rm copies/a/files/dir/old
	await listed 'len(history) == 2'
	await on a locks move notes b
	await listed 'copies[1]["running"] and copies[0]["version"]["token"] == copies[1]["version"]["token"]'
	before=$(listed 'copies[0]["version"]["number"]')
	echo last >>copies/b/files/list
	await listed "copies[0]['version']['number'] > $before"
	on a data list notes --json >copies/list.json
	for id in $(listed '" ".join(str(state["id"]) for state in history)'); do
		on a data export notes --id "$id" "copies/$id.tar"
	done
	for process in a-notes b-notes a b; do crash $process; done
	mkdir -p "$1"
	# This format keeps the nanoseconds of the times.
	tar --format=posix -czf "$1/copies.tar.gz" -C copies .
}
# Runs the writer in the testdata of a package as a test of that package in the release.
write_files() { # package its-path-in-a-release-without-internal/failover
	writer=$repository/$1/testdata/write_fixtures_test.go
	if has_failover_folder; then
		package=$1
		cp "$writer" "$revision/$package"
	else
		package=$2
		sed '\|/internal/failover"|d; s/failover\.Accepted/service.Accepted/' "$writer" >"$revision/$package/write_fixtures_test.go"
	fi
	FIXTURES=$repository/$1/testdata/$revision go -C "$revision" test -trimpath -count=1 -run '^TestWriteFixtures$' "./$package" >&2
}
three_voters() { [ "$(on a members list | grep -c voter)" = 3 ]; }

exec >/dev/null
use "$revision"
# Each prefix names the part of the database in which its keys end up.
start single
on single init
if has_rename; then await on single members rename attic; fi
write snapshot
for _ in 1 2 3 4 5 6; do head -c 60000 /dev/zero | on single put filler -; done
on single delete filler
if has_seals; then # with the small log, the large objects would cause another snapshot
	crash single
	EDGERAFT_LIMITS_LOG_BYTES=8388608
	start single
fi
write sealed
crash single
start single
write ring
on single backup --overwrite "$out/single.backup"
if has_grants; then write_grants "$repository/internal/grants/testdata/$revision"; fi
crash single
store single single

cp -a single restored
start restored
on restored put undone x
on restored restore --yes "$out/single.backup"
crash restored
store restored restored

if has_files_option; then
	write_folder
fi
if has_outbox; then
	write_outbox
fi
if has_services; then
	write_files internal/failover/supervisor internal/service/supervisor
fi
if has_objects; then
	write_copies "$repository/internal/failover/data/replica/store/testdata/$revision"
elif has_services; then
	write_files internal/failover/data/replica/stream internal/data/replica/stream
fi
if has_stopped_parts; then
	write_project "$repository/internal/failover/supervisor/testdata/$revision"
fi

# The rest is for the migration, which only the first release needs.
[ "$revision" = 623af0f ] || exit 0

# A snapshot falls between the pieces of a restore.
cp -a single staged
start staged
for key in 1 2 3; do head -c 60000 /dev/zero | on staged put "$key" -; done
on staged backup large.backup
on staged put undone x
on staged restore --yes large.backup
for key in 1 2 3; do on staged delete "$key"; done
crash staged
store staged staged

# A new leader overwrites an entry of device a, and device c misses the last write.
start a
on a init
start b 27522
start c 27523
for device in b c; do on $device join --file a/cluster.key; done
await three_voters
on a put door new
crash b
crash c
on a put overwritten x --timeout 1s || true
crash a
start b 27522
start c 27523
await on c put door open
start a
await on a get door
crash c
await on a put door closed
crash a
crash b
for device in a b c; do store $device "cluster-$device"; done

# 9c539d0 takes a database of 623af0f for damaged.
use 9c539d0
start single
crash single
store single set-aside
start single
on single init
on single put newer write
crash single
store single set-aside-and-written
