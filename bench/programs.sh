#!/usr/bin/env bash
# Runs the real Home Assistant and Zigbee2MQTT by docs/failover/recipes.md, on three Debian containers in a network
# without a route out. Needs root, micromamba, g++ and 10 GB.
#
#   bench/programs.sh                 all of these
#   bench/programs.sh unit [N]        Home Assistant as a unit: N times (3) a power cut, a move and back; then a shutdown
#   bench/programs.sh compose [N]     the same as a Compose project
#   bench/programs.sh mqtt            its MQTT integration: devices, services, no quorum, a switch
#   bench/programs.sh zigbee [N]      Zigbee2MQTT on a mock coordinator
set -euo pipefail
cd "$(dirname "$0")/.."

home_assistant=2026.12.2
zigbee2mqtt=2.14.1
programs=/opt/edgeraft-tests/programs

# install_once NAME VERSION calls install_NAME with an empty folder, unless that version is complete.
install_once() {
	local dir=$programs/$1
	[[ -e $dir/complete-$2 ]] && return
	rm -rf "$dir"
	"install_$1" "$dir"
	touch "$dir/complete-$2"
}

install_homeassistant() {
	local package=$1/lib/python3.14/site-packages/homeassistant
	local pip=("$1/bin/pip" install --quiet --root-user-action ignore)
	micromamba create -q -y -p "$1/python" -c conda-forge python=3.14
	"$1/python/bin/python" -m venv "$1" # Home Assistant demands one
	"${pip[@]}" "homeassistant==$home_assistant"
	"$1/bin/python" bench/programs/requirements.py "$package" mqtt template >"$1/requirements.txt"
	"${pip[@]}" --constraint "$package/package_constraints.txt" --requirement "$1/requirements.txt"
}

install_zigbee2mqtt() {
	local PATH=$1/bin:$PATH
	micromamba create -q -y -p "$1" -c conda-forge nodejs=22
	npm install --prefix "$1/app" --ignore-scripts --no-audit --no-fund "zigbee2mqtt@$zigbee2mqtt"
	CPATH=$1/include npm_config_nodedir=$1 npm rebuild --prefix "$1/app" unix-dgram # for Type=notify
}

case "${1:-all}" in
all) pattern='HomeAssistant|Zigbee2MQTT' ;;
unit | compose) pattern="HomeAssistant$/$1" ;;
mqtt) pattern=HomeAssistantMQTT ;;
zigbee) pattern=Zigbee2MQTT ;;
*)
	echo "usage: bench/programs.sh [unit [N] | compose [N] | mqtt | zigbee [N]]" >&2
	exit 2
	;;
esac
scripts/test-deps.sh
install_once homeassistant "$home_assistant"
install_once zigbee2mqtt "$zigbee2mqtt"
go test -C bench ./services -v -run '^$' -benchtime 1x -timeout 0 -bench "$pattern" -faults "${2:-3}"
