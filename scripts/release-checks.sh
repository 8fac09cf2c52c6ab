# shellcheck shell=bash
# Checks of the files of a release, for test.sh. The caller must set -e.

# check_signed FOLDER checks a release with no other key than the one that it brings.
check_signed() (
	cd "$1" || exit
	gpg --dearmor <edgeraft.asc >public.gpg
	gpgv --keyring ./public.gpg SHA256SUMS.asc SHA256SUMS
	sha256sum --quiet --check SHA256SUMS
	gpgv --keyring ./public.gpg --output Release InRelease
	grep -q "^ $(sha256sum <Packages | cut -d ' ' -f 1) .* Packages$" Release
	diff <(grep '\.deb$' SHA256SUMS) <(awk '$1 == "Filename:" { file = $2 } $1 == "SHA256:" { print $2 "  " file }' Packages)
	test "$(grep -cE '^Architecture: (armhf|arm64|amd64)$' Packages)" -eq 3
)

# check_wheel VERSION checks what a package index would show of the wheel in dist/.
check_wheel() {
	local wheel=dist/edgeraft-$1-py3-none-any.whl
	/usr/bin/python3 - "$wheel" "$1" <<-'EOF'
		import importlib.metadata, pathlib, sys, zipfile

		wheel, version = sys.argv[1:]
		dist = importlib.metadata.PathDistribution(zipfile.Path(wheel, f"edgeraft-{version}.dist-info/"))
		# The field and the file of the licence have other names since setuptools 77.
		licence = dist.metadata.get("License-Expression") or dist.metadata.get("License")
		text = dist.read_text("licenses/LICENSE") or dist.read_text("LICENSE")
		assert dist.version == version, f"{wheel} has the version {dist.version}, want {version}"
		assert licence == "Apache-2.0", f"{wheel} has the licence {licence}, want Apache-2.0"
		assert text == pathlib.Path("LICENSE").read_text(), f"{wheel} lacks the text of LICENSE"
	EOF
	have twine || return 0
	twine --no-color check --strict "$wheel"
}
