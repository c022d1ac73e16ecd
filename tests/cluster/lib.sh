#!/bin/sh
# lib.sh: functions for the cluster tests, in addition to those of
# tests/common/lib.sh.
# shellcheck disable=SC2034 # other files use the variables
top=$(cd "$(dirname "$0")" && pwd)
. "${top%/tests/*}/tests/common/lib.sh"

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "cluster tests with Python clients" "python3-msgpack is missing"
	end
fi
rpc=$top/tests/common/rpc.py

# writers COUNT PREFIX: start writers that put distinct keys, and record the
# acknowledged writes.
writers() {
	writer=0
	writing=
	while [ $writer -lt "$1" ]; do
		writer=$((writer + 1))
		"$python" "$rpc" "$RAFT_ENDPOINTS" write "$2w$writer/" \
		    "$T/acked.$2$writer" 2>"$T/writer.err" &
		child $!
		writing="$writing $!"
	done
}

acked() {
	cat "$T"/acked.* 2>/dev/null | wc -l
}

# more COUNT [SECONDS]: wait until COUNT more writes are acknowledged.
more() {
	more_goal=$(($(acked) + $1))
	wait_for "${2:-60}" reached
}
reached() {
	[ "$(acked)" -ge "$more_goal" ]
}

end_writers() {
	for writer in $writing; do
		kill -s KILL "$writer" 2>/dev/null
		wait "$writer" 2>/dev/null
	done
	writing=
}

# Check that no acknowledged write is lost and that all servers have the same
# state.
nothing_lost() { # NAME
	wait_for 30 raftctl -t 10s wait healthy
	ok "$1: no acknowledged write is lost" \
	    "$python" "$rpc" "$(client_of "$(leader)")" check "$T"/acked.*
	note "$(cat "$T/tap.out")"
	ok "$1: all servers have the same state" wait_for 30 same_digest ||
	    raftctl status --all -j | jq -c '[.id,.role,.term,.commit,.applied,
		.digest]' | sed 's/^/#   /'
}
