#!/usr/bin/env bash
# Lints the files added after release 9c539d0, committed or not: Go with staticcheck, shell with
# ShellCheck, Python with ruff, and Python outside of tests with mypy. A file of that release is
# exempt, also after a move.
#
#   scripts/lint.sh [PATH...]    only the new files below these paths, given from the root
#
# scripts/test-deps.sh installs the linters.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/lib.sh

baseline=9c539d0

# Renames are followed commit by commit: in a single diff, a file that was moved and later
# rewritten would count as new.
old_files() {
	{
		git ls-tree -r --name-only "$baseline" | sed 's/^/old\t/'
		git log --reverse --format= --name-status --find-renames --diff-filter=R "$baseline..HEAD"
		git diff --name-status --find-renames --diff-filter=R HEAD
	} | awk -F '\t' '$1 == "old" || $2 in old { old[$NF]; print $NF }'
}

new_files() {
	git ls-files --cached --others --exclude-standard -- "$@" | sort | comm -23 - <(old_files | sort)
}

# module_of FILE prints the directory of the Go module that contains FILE.
module_of() {
	local dir=${1%/*}
	until [[ -e $dir/go.mod ]]; do dir=${dir%/*}; done
	echo "$dir"
}

# staticcheck takes whole packages, so its reports about old files are filtered out. Everything
# else that it prints, such as a compile error, is a failure. A report from its cache has the path
# of the clone that has filled the cache, so a file is known by the longest end of its path that
# this repository has.
lint_go() {
	local -A packages # by module
	local file module dirs staticcheck report status=0
	staticcheck=$(go_tool staticcheck) || return
	for file in "${@/#/./}"; do
		module=$(module_of "$file")
		packages[$module]+="$PWD/${file%/*}"$'\n'
	done
	for module in "${!packages[@]}"; do
		mapfile -t dirs < <(printf %s "${packages[$module]}" | sort -u)
		report=$(cd "$module" && "$staticcheck" -fail none "${dirs[@]}" 2>&1) || status=1
		awk -F : -v module="$module" '
			function in_repository(path) {
				while (!(path in age) && sub(/^[^\/]*\//, "", path)) continue
				return path
			}
			NR == FNR { age[$2] = $1; next }
			/^[^\t]/ { show = age[in_repository(module "/" $1)] != "old" || /\(compile\)$/ }
			show { print; found = 1 }
			END { exit found }' <(old_files | sed 's/^/old:/' && new_files | sed 's/^/new:/') - <<<"$report" || status=1
	done
	return "$status"
}

have_release "$baseline" || exit 0
go_files=()
shell_files=()
python_files=()
python_sources=()
while IFS= read -r file; do
	[[ -f $file ]] || continue
	case /$file in
	*/testdata/*.go) ;;
	*.go) go_files+=("$file") ;;
	*/tests/*.py | */testdata/*.py | */test_*.py) python_files+=("$file") ;;
	*.py)
		python_files+=("$file")
		python_sources+=("$file")
		;;
	*.sh) shell_files+=("$file") ;;
	*) if head -n 1 "$file" | grep -aqE '^#!.*\b(ba|da)?sh\b'; then shell_files+=("$file"); fi ;;
	esac
done < <(new_files "$@")

echo "lint: ${#go_files[@]} Go, ${#shell_files[@]} shell and ${#python_files[@]} Python files"
failed=0
if ((${#go_files[@]})); then
	lint_go "${go_files[@]}" || failed=1
fi
if ((${#shell_files[@]})) && have shellcheck; then
	shellcheck --external-sources "${shell_files[@]}" || failed=1
fi
if ((${#python_files[@]})) && have ruff; then
	ruff check --quiet --no-cache "${python_files[@]}" || failed=1
fi
if ((${#python_sources[@]})) && have mypy; then
	# New code may call old code that has no annotations.
	MYPYPATH=python mypy --strict --allow-untyped-calls --follow-imports=silent --cache-dir=/dev/null \
		"${python_sources[@]}" || failed=1
fi
exit "$failed"
