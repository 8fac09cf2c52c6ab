#!/usr/bin/env bash
# Runs the tests, and installs what they need where it may.
#
#   scripts/test.sh            what every change needs, and what CI runs; "quick" means the same
#   scripts/test.sh full       every test: also the files of a release, all of systemd, 32 bits, emulation and an ARM guest
#   scripts/test.sh STEP...    only these steps, such as "lint race"
#
# With EDGERAFT_TEST_NO_SKIP=1 a test that cannot run here fails instead of being
# skipped.
set -u
cd "$(dirname "$0")/.." || exit
source scripts/lib.sh
source scripts/release-checks.sh
source scripts/steps.sh

# A program with the race detector would otherwise sleep for a second when it exits.
export GORACE="atexit_sleep_ms=0 ${GORACE:-}"

# Go's build cache then also serves a clone in another folder, such as that of CI.
GOFLAGS="$(go env GOFLAGS) -trimpath"
export GOFLAGS

# The race detector finds nothing in a single goroutine, and makes it up to ten times as slow.
# These packages run without it.
single_threaded=(./raft ./raft/wire ./raft/rafttest ./app/envelope ./internal/test/archtest ./internal/failover/data/takeover ./internal/test/partsim ./internal/monitor/tolerance)
# In these packages only the long tests run without it. The slowest is first, so that it does not run alone at the end.
mixed=(./app ./app/internal/fair ./app/queue ./boltlog ./app/kv ./internal/monitor/health ./internal/test/powercut ./internal/failover/data/replica ./internal/failover/data/replica/stream)
mixed+=(./app/internal/outbox ./comms ./raft/server ./internal/monitor/alarm ./internal/failover/data/replica/store ./internal/failover/data/saved/packstore)
mixed+=(./internal/agent ./internal/monitor/history)
long_tests='AgainstAModel|SnapshotRoundTrip|FlippedBits|RandomPages|RandomSaves|Every(Operation|Call)Fails|DiskFullIsAMode'
long_tests+='|Inspect(AgreesWithOpen|While|Damage)|WeeksWithoutAWrongAlarm|SlowCallersOnTheRouteTable'
long_tests+='|ProposalsInFlightLeaveTheReserve|OnlyBadJobsAreSetAside'
long_tests+='|SpoilsWholePages|DamageCostsOnlyTheJobs|^TestPowerCutAtEveryWrite|OldestKeysAreForgotten|SpaceReturnsAndTheKeys|OpenReadsOnlyTheNewest'
long_tests+='|^TestSQLite$|^TestRandomChanges$|^TestPowerCuts$|FirstCopyResumes|FullDiskAndIdle'
long_tests+='|RenameCostsNoContent|OnlyTheTailOfALogIsSent|DatabaseIsReadWholeOnlyAtItsEnd'
long_tests+='|^TestSimulation$|OutlastsCrashLoop|OutlastsLargeRewrite|RestoreOfLargeDeletion|FailoversDoNotUseUpCard|DamageUnderRunningProgram'
long_tests+='|TemporaryFiles.*WayBack|SmallCardBorrowsTheOldFiles|PointsOutlastFailoverAndRewrite|PowerCutWhileTheTrashMoves'
# These long tests also run with the race detector, but only in the full run.
slow_races='MistakeBeyondTheFreeSpace|FolderThatTheProgramHasEmptied|FirstCopyIsPackedWithoutARead|MigrationSurvivesPowerCuts'
slow_races+='|StatesOutlastEachOther|ASnapshotStarvesNobody|LostPacketCosts|WholeAgents|AlarmHistories'
slow_races+='|ALinkBreaks|FlowFillsALink|RandomWritesSeldomWait|NoCommandIsLostToAnOverlay|ThreeCutAtOnce|KilledWhileStarting'
slow_races+='|GapIsMadeUp|CommitIndexCostsOneWrite|SmallUserFindsRoom|InterruptedChoice|^TestChangeOf(Stopped|Suspended)'
slow_races+='|GibberishChangesNo|CursorsSeeOneMoment|IndexFollowsFromTheKeys|SessionsLeaveRoomForLocks|RandomTimelines'
slow_races+='|ScenesOfFormat2|BorrowedFileFollowsARename|^TestCampaign$|^TestControl|RescueKilled|UpgradeSurvivesPowerCuts'
long_tests+="|$slow_races"

# Only the full run has these tests of real processes. Each keeps a core busy for long, and a simulation or a smaller
# test has the same subject.
long_integration='^TestQueueThroughPowerCuts$/Mosquitto|^TestBankExample$/Mosquitto|^TestBankOnTheWeb$|^TestPython(Client|Queues)$/of_this_machine'
long_integration+='|^TestWhyNamesTheCause$|^TestSavedStatesSurviveFailovers$|^TestRemovedPhotosComeBack$'

# This is the one test of integration/systemd that every change needs.
short_failover='^TestUnitAndProjectFailOverWithTheirData$'

# Go's cache of results does not see the programs that a test builds or starts. Vet is a step.
go_test() { go test -count=1 -vet=off -timeout 40m "$@"; }

# The race detector can crash when two threads fire timers of a simulated clock (go.dev/issue/78156).
# It judges by the synchronisation that it sees, so it also finds races on one thread.
# It misses the specialised allocations of a package that is built without it, and would take their reuse for a race.
go_test_race() { GOGC=400 GOEXPERIMENT=nosizespecializedmalloc go_test -race -cpu 1 -p 3 -exec 'env -u GOEXPERIMENT' "$@"; }

# go_test_only PATTERN ARGUMENT... also fails if no test matches the pattern.
go_test_only() {
	go_test -v -run "$@" | awk '{ print } /^--- (PASS|SKIP)/ { ran = 1 } END { exit !ran }'
}

step_deps() { scripts/test-deps.sh; }
step_vet() { go vet ./...; }
step_api() { scripts/apidiff.sh; }
step_lint() { scripts/lint.sh; }

step_format() {
	gofmt -l . | awk '{ print "not formatted by gofmt: " $0 } END { exit NR > 0 }'
}

# The models have small heaps and allocate much, so fewer collections save time. The goroutines
# of the long tests mostly take turns, which is cheaper on one thread. The simulator of Raft is last, because it can use
# all the cores that the other steps have left by then. Only step_race_slow waits for the rare events of whole agents.
step_models() {
	local status=0
	GOGC=400 go_test -cpu 1 ./internal/test/agentsim -rare=false || status=1
	GOGC=400 go_test -cpu 1 -run "$long_tests" "${mixed[@]}" || status=1
	GOGC=400 go_test -skip '^Test(Planted|Calm)$' "${single_threaded[@]}" || status=1
	return "$status"
}

step_planted() { GOGC=400 go_test_only '^TestPlanted$' ./raft/rafttest; }
step_calm() { GOGC=400 go_test_only '^TestCalm$' ./raft/rafttest; }

step_race() {
	local packages status=0
	packages=$(go list ./... | grep -vxFf <(go list "${single_threaded[@]}" "${mixed[@]}" ./internal/test/agentsim ./integration/{agent,programs,failover,guest} ./integration/systemd/...))
	# The broker in the tests of mqttcomms has races of its own, and is not under test.
	# shellcheck disable=SC2086 # a list of packages
	go_test_race -gcflags='github.com/mochi-mqtt/server/v2/...=-race=false' -parallel 3 $packages || status=1
	go_test_race -parallel 3 -skip "$long_tests" "${mixed[@]}" || status=1
	return "$status"
}

# Whole agents keep a core busy for long here, and the full run gives this step a low priority.
step_race_slow() { go_test_race -timeout 90m -run "$slow_races" ./internal/test/agentsim "${mixed[@]}"; }

# Tests of real processes mostly wait, so more of them run at a time than there are cores.
# integration SKIP ARGUMENT... leaves out the tests that match SKIP. The arguments are for the tests of programs.
integration() {
	local status=0
	go_test -skip "$1" -p 1 -parallel 8 ./integration/agent ./integration/failover || status=1
	go_test -skip "$1" -parallel 8 ./integration/programs "${@:2}" || status=1
	return "$status"
}

step_integration() { integration "$long_integration" -program-seeds 2 -readings 30000; }
step_integration_all() { integration ''; }

# scripts/campaign.sh runs every fuzz test for longer.
step_fuzz() { go_test ./app/internal/outbox -run '^$' -fuzz '^FuzzSegment$' -fuzztime 20s -fuzzminimizetime 10x; }

step_failover() { go_test_only "$short_failover" ./integration/systemd; }

# The comparisons are a module of their own. Their tests check that they do the work they measure.
step_bench() {
	cd bench || return
	go mod download || skip "the modules of the compared systems cannot be fetched" || return 0
	go vet ./...
	go_test -parallel 4 ./...
}

# The example announces itself by mDNS and opens a fixed port, so it gets a network of its own.
step_embed() {
	cd examples/embed || return
	go vet ./...
	go test ./raftonly
	go build -o "$logs/embed" .
	unshare --map-root-user --net true || skip "this user cannot create a network namespace" || return 0
	printf 'one\ntwo\n' |
		unshare --map-root-user --net sh -c 'ip link set lo up && exec "$@"' sh "$logs/embed" -dir "$logs/notes" |
		grep -x 'note 2'
}

# The first two commands of the README run as they would for a newcomer on Debian 13.
step_demo() { as_newcomer go run ./cmd/edgeraft demo; }
step_short() { as_newcomer go test -short -count=1 ./...; }

as_newcomer() {
	if unshare --mount true 2>/dev/null; then
		scripts/as-user.sh "$@"
	else
		skip "only root can put /tmp into memory, so this runs with the usual one" || "$@"
	fi
}

# Two builds of a release must have equal bytes, although only the second has a key. The ARMv6 binary has at most 24 MB.
step_release() {
	local version
	version=$(next_version)
	SIGNING_KEY='' scripts/release.sh "$version" 2>&1 | tee "$logs/unsigned"
	grep -q 'the apt repository and the signature of SHA256SUMS are left out' "$logs/unsigned"
	test "$(wc -c <dist/edgeraft-linux-armv6)" -le 24000000
	(
		umask 077
		export GNUPGHOME=$logs/gnupg
		mkdir "$GNUPGHOME"
		trap 'gpgconf --kill all' EXIT
		gpg --batch --passphrase '' --quick-generate-key test ed25519 sign never
		SIGNING_KEY='test' TZ=Asia/Tokyo DIST=$logs/again scripts/release.sh "$version" >/dev/null
		check_signed "$logs/again"
	)
	diff dist/SHA256SUMS "$logs/again/SHA256SUMS"
	check_wheel "$version"
	lintian --allow-root --fail-on error,warning dist/*_"$version"-1_armhf.deb dist/*_"$version"-1_all.deb
}

# This step, step_arm and step_guest need the files of step_release.
step_systemd() { EDGERAFT_TEST_RELEASE=$PWD/dist go_test -parallel 3 -skip "^TestHabits|$short_failover" ./integration/systemd/...; }

# These two are by far the longest tests, and might begin last in step_systemd.
step_habits() { go_test_only '^TestHabits' -parallel 2 ./integration/systemd; }

# Three agents of each binary form a cluster, commit writes and go through faults. Each emulated processor has
# no newer instruction set than its target, so an instruction that a device lacks ends the agent.
step_arm() {
	local binary target qemu cpu status=0
	for binary in dist/edgeraft-linux-*; do
		target=${binary##*-}
		case $target in
		amd64) qemu='' cpu='' ;;
		armv5) qemu=qemu-arm-static cpu=arm946 ;; # QEMU's arm926 has an FPU, which many ARMv5 devices lack.
		armv6) qemu=qemu-arm-static cpu=arm1176 ;;
		armv7) qemu=qemu-arm-static cpu=cortex-a7 ;;
		arm64) qemu=qemu-aarch64-static cpu=cortex-a53 ;;
		mipsle) qemu=qemu-mipsel-static cpu=4Kc ;; # This is MIPS32 release 1 without an FPU.
		riscv64) qemu=qemu-riscv64-static cpu=sifive-u54 ;;
		*)
			echo "no emulator is known for $binary; add one to step_arm in scripts/test.sh" >&2
			status=1
			continue
			;;
		esac
		[[ -z $qemu ]] || have "$qemu" || continue
		echo "$target on ${cpu:-this machine}"
		EDGERAFT_TEST_BINARY=$PWD/$binary EDGERAFT_TEST_RUNNER=$qemu QEMU_CPU=$cpu \
			go_test_only ThreeDevicesConfigured ./integration/agent || status=1
	done
	if have qemu-arm-static; then
		for cpu in arm1176 cortex-a7; do # the cipher has code without and with NEON
			GODEBUG=asyncpreemptoff=1 GOARCH=arm GOARM=6 go_test -exec "qemu-arm-static -cpu $cpu" ./internal/seal -run AssemblyCipher || status=1
		done
	fi
	return "$status"
}

step_guest_image() { go_test_only '^TestImage$' ./integration/guest; }

# It runs alone, because the leases of an emulated core run out beside other load.
step_guest() { EDGERAFT_TEST_RELEASE=$PWD/dist go_test_only '^TestGuest$' ./integration/guest; }

step_32bit() {
	export CGO_ENABLED=0
	if GOARCH=386 go_test -run '^$' ./app/api >/dev/null 2>&1; then
		GOARCH=386 go_test -skip 'Planted|Calm' ./raft/... ./boltlog ./app/... ./internal/... ./comms/... ./udpcomms ./mqttcomms
	elif have qemu-arm-static; then
		# This kernel runs no 386 code. The emulator sometimes crashes programs with many threads, so
		# these are the packages with few.
		as_arm() { GODEBUG=asyncpreemptoff=1 GOARCH=arm GOARM=6 go_test -exec qemu-arm-static "$@"; }
		as_arm ./raft ./raft/wire ./boltlog ./app/envelope ./app/kv ./app/lock ./app/object ./internal/config ./internal/sys/format ./internal/monitor/health ./internal/seal
		as_arm ./raft/rafttest -run 'Sim$|Founding$|Rescue$|Locks$' -seeds 10
	fi
}

steps() {
	local name
	for name; do step "$name"; done
}

# Steps without deadlines get the processor time that the waiting ones leave.
at_low_priority() {
	renice -n 10 -p "$BASHPID" >/dev/null
	steps "$@"
}

checking() { at_low_priority format vet lint api; }
simulating() { at_low_priority models; }
packages() { steps race embed; }
first_steps() { steps failover demo; }
all_first_steps() { steps failover demo short; }
devices() { steps integration; }
all_devices() { steps integration_all; }
building() { at_low_priority release race_slow fuzz planted calm; }
services() { steps systemd arm guest_image; }
other_systems() { steps habits 32bit bench; }

case "$*" in
"" | quick)
	step deps
	side_by_side checking simulating packages first_steps devices
	;;
full)
	step deps
	side_by_side checking simulating packages all_first_steps all_devices building
	side_by_side services other_systems
	step guest
	;;
*)
	if ! declare -F "${@/#/step_}" >/dev/null; then
		echo "usage: scripts/test.sh [quick | full | STEP...]" >&2
		echo "steps: $(compgen -A function step_ | sed 's/^step_//' | xargs)" >&2
		exit 2
	fi
	steps "$@"
	;;
esac
summary
