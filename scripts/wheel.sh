#!/bin/sh
# Builds the Python wheel without a network: scripts/wheel.sh VERSION FOLDER
#
# PYTHON needs pip, setuptools and wheel. With SOURCE_DATE_EPOCH the same files make the same bytes.
set -eu
root=$(dirname "$0")/..
python=${PYTHON:-/usr/bin/python3}
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT

umask 022 # the wheel has the modes of its files
install -D -m 644 -t "$source/python/edgeraft" "$root"/python/edgeraft/*.py "$root/python/edgeraft/py.typed"
install -m 644 "$root/LICENSE" "$source/"
install -m 644 "$root/python/README.md" "$source/python/"
sed "s/^version = .*/version = \"$1\"/" "$root/pyproject.toml" >"$source/pyproject.toml"

# Before version 77, setuptools takes the licence only as a table. Later versions deprecate that form.
setuptools=$("$python" -c 'import setuptools; print(setuptools.__version__)')
if [ "${setuptools%%.*}" -lt 77 ]; then
	sed -i 's/^license = \("[^"]*"\)/license = { text = \1 }/' "$source/pyproject.toml"
fi
"$python" -m pip wheel --quiet --no-build-isolation --no-index --no-deps --no-cache-dir --wheel-dir "$2" "$source"
