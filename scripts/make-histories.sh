#!/bin/sh
# Stores saved states of format 2, as the code of a revision writes and reads them, in
# internal/failover/data/replica/store/testdata/REVISION/histories.tar.gz. Needs Go, git and GNU tar.
#
#   scripts/make-histories.sh 96b4109
set -eu
cd "$(dirname "$0")/.."
revision=${1:?give a revision that writes format 2}
replica=internal/failover/data/replica
stream=internal/data/replica/stream # in the releases that write format 2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git archive "$revision" | tar -x -C "$work"
cp $replica/stream/testdata/write_histories_test.go "$work/$stream"
FIXTURES=$PWD/$replica/store/testdata/$revision go -C "$work" test -trimpath -count=1 -run '^TestWriteHistories$' ./$stream
