#!/bin/sh
# test_sweep_rows.sh: tests/bench/sweep has a row for each command, and runs
# all rows.  Its marks depend on the machine, so they do not count.
# long: needs etcd and the clients for Python
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

mkdir "$T/tmp"
export TMPDIR="$T/tmp" RAFTKIT_BUILD="$build"

must_fail "sweep refuses an unknown interface" 2 "$top/tests/bench/sweep" none
"$top/tests/bench/sweep" -n 200 >"$T/rows" 2>"$T/errors"
# Only an error of the script or of a row begins like this.
is "no row fails" "$(grep -E '^(sweep:|Traceback)' "$T/errors")" "" ||
    show "$T/errors"
is "each interface has rows" "$(sed '1d; s/ .*//' "$T/rows" | uniq | xargs)" \
    "raftctl members files library grpc json http kafka"
is "etcd runs each row of its protocols" \
    "$(grep -E '^(grpc|json) .* - ' "$T/rows")" ""
is "sweep leaves no temporary files" "$(ls -A "$T/tmp")" ""

end
