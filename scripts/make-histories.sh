#!/bin/sh
# Stores saved states of format 2, as the code of a revision writes and reads them, in
# internal/data/replica/store/testdata/REVISION/histories.tar.gz. Needs Go, git and GNU tar.
#
#   scripts/make-histories.sh 96b4109
set -eu
cd "$(dirname "$0")/.."
revision=${1:?give a revision that writes format 2}
replica=internal/data/replica
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git archive "$revision" | tar -x -C "$work"
cp $replica/stream/testdata/write_histories_test.go "$work/$replica/stream"
FIXTURES=$PWD/$replica/store/testdata/$revision go -C "$work" test -trimpath -count=1 -run '^TestWriteHistories$' ./$replica/stream
