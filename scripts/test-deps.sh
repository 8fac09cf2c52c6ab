#!/bin/sh
# test-deps.sh - install what the tests need besides Go, where it is missing:
# iproute2, iputils-ping, nftables, avahi-daemon and dbus (discovery, integration), qemu-user-static
# (the three-process test with each binary), mmdebstrap, ansible-core, systemd-container and systemd
# (integration/systemd), zsh and fish (their completion), python3, nodejs and jq (the
# examples in docs), FastAPI, gunicorn and uvicorn (the bank on the web),
# mosquitto, mosquitto-clients and ejabberd (MQTT; their services are stopped again), e2fsprogs and
# util-linux (doctor), btrfs-progs (boltlog), sqlite3 (internal/failover/data), prometheus (metrics; its service is
# stopped again), chromium and zbar-tools (the web page), podman, runc and skopeo (the container image),
# qemu-system-arm, kmod, cpio and xz-utils (integration/guest), gnupg, apt-utils and twine (the files of a release),
# dnsmasq-base (copies of a card), wireguard-go and wireguard-tools (a cluster over a VPN), and the linters of lint.sh.
# On Debian and its relatives, as root; elsewhere it says what to install,
# which is a failure only with EDGERAFT_TEST_NO_SKIP=1.
set -eu

missing=
need() { # command package
	command -v "$1" >/dev/null 2>&1 || missing="$missing $2"
}
PATH=$PATH:/usr/sbin:/sbin
need ip iproute2
need ping iputils-ping
need nft nftables
need dnsmasq dnsmasq-base
need wireguard-go wireguard-go
need wg wireguard-tools
need avahi-daemon avahi-daemon
need dbus-daemon dbus
need qemu-arm-static qemu-user-static
need qemu-system-arm qemu-system-arm
need depmod kmod
need cpio cpio
need xz xz-utils
need mmdebstrap mmdebstrap
[ -e /usr/share/keyrings/debian-archive-keyring.gpg ] || missing="$missing debian-archive-keyring" # for mmdebstrap on Ubuntu
need systemd-nspawn systemd-container
need ansible-playbook ansible-core
need podman podman
need runc runc
need skopeo skopeo
need systemd-analyze systemd
need zsh zsh
need fish fish
need mosquitto mosquitto
need mosquitto_sub mosquitto-clients
need ejabberdctl ejabberd
need python3 python3
for module in pip setuptools wheel fastapi gunicorn uvicorn uvloop; do
	[ -d "/usr/lib/python3/dist-packages/$module" ] || missing="$missing python3-$module"
done
need update-ca-certificates ca-certificates
need lintian lintian
need gpg gnupg
need apt-ftparchive apt-utils
need node nodejs
need jq jq
need npm npm
need curl curl
need mkfs.ext4 e2fsprogs
need setpriv util-linux
need mkfs.btrfs btrfs-progs
need mkfs.exfat exfatprogs
need mount.exfat-fuse exfat-fuse
need promtool prometheus
need etcd etcd-server
need sqlite3 sqlite3
need chromium chromium
need zbarimg zbar-tools
need shellcheck shellcheck
need mypy mypy
need twine twine
[ "$(id -u)" -eq 0 ] || need fusermount3 fuse3 # root mounts without it

# quietly COMMAND... shows the output of an installer only if it fails.
quietly() {
	output=$("$@" 2>&1) && return
	printf '%s\ntest-deps.sh: this failed: %s\n' "$output" "$*" >&2
	return 1
}

# from_conda COMMAND PACKAGE installs a program that Debian lacks from conda-forge, below /opt/edgeraft-tests.
from_conda() {
	[ ! -x "/opt/edgeraft-tests/$1/bin/$1" ] || return 0
	if [ "$(id -u)" -eq 0 ] && command -v micromamba >/dev/null 2>&1; then
		echo "installing $2"
		quietly micromamba create -q -y -p "/opt/edgeraft-tests/$1" -c conda-forge "$2"
	else
		echo "test-deps.sh: $1 is missing: install it, or run this as root with micromamba on the PATH" >&2
		[ "${EDGERAFT_TEST_NO_SKIP:-}" != 1 ] || exit 1
	fi
}
if ! command -v ruff >/dev/null 2>&1; then
	from_conda ruff ruff=0.16
	[ ! -x /opt/edgeraft-tests/ruff/bin/ruff ] || ln -sf /opt/edgeraft-tests/ruff/bin/ruff /usr/local/bin/
fi
from_conda docker-compose docker-compose # the newest one, for the devices of integration/systemd

# Node-RED and one palette node, from their makers' packages, for integration/systemd.
node_red() {
	dir=/opt/edgeraft-tests/node-red
	[ "$(id -u)" -eq 0 ] && [ ! -e "$dir/package-lock.json" ] || return 0
	mkdir -p "$dir"
	echo "installing Node-RED"
	quietly npm install --prefix "$dir" --no-audit --no-fund --ignore-scripts node-red@4.0.9 node-red-node-random@0.4.1
}

if [ -z "$missing" ]; then
	node_red
	exit 0
fi

if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null 2>&1; then
	echo "test-deps.sh: not installed, so some tests will be skipped:$missing" >&2
	echo "test-deps.sh: install them, or run this as root on Debian or Ubuntu" >&2
	[ "${EDGERAFT_TEST_NO_SKIP:-}" != 1 ] || exit 1
	exit 0
fi

# apt_get ARGUMENT... waits up to ten minutes for automatic updates, which hold the locks on a new machine.
# apt itself can wait for the lock of dpkg, but not for those of its index and its downloads.
apt_get() {
	for second in $(seq 600); do
		lslocks --noheadings --notruncate --output PATH | grep -Eq '^/var/(lib/apt/lists|cache/apt/archives)/lock' || break
		[ "$second" -gt 1 ] || echo "waiting for another run of apt"
		sleep 1
	done
	quietly env DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 "$@"
}

# An index that fails to load is no matter as long as the packages are found.
apt_get update || echo "test-deps.sh: apt-get update failed; trying with the index there is" >&2
echo "installing$missing"
# shellcheck disable=SC2086 # a list of packages
apt_get -y install --no-install-recommends $missing
node_red
# The tests need the programs of these packages, not their services.
for service in mosquitto ejabberd prometheus etcd; do
	case "$missing " in
	*" $service "* | *" $service-server "*) ;;
	*) continue ;;
	esac
	if command -v systemctl >/dev/null 2>&1 && [ -d /run/systemd/system ]; then
		quietly systemctl disable --now "$service"
	elif [ -x "/etc/init.d/$service" ]; then
		"/etc/init.d/$service" stop >/dev/null 2>&1 || true # it was not started
	fi
done
