#!/bin/sh
# test_missing_leader.sh: an error names the missing leader, although the last
# attempt went to a server that is dead or hangs.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

lab -n 3
one=$(client_of 1) dead=$(client_of 2) hung=$(client_of 3) pid=$(pid_of 3)
raftlab kill 2
kill -s STOP "$pid"
is_refused() {
	raftctl -t 1s -s "$one" get key 2>&1 | grep -q 'no leader'
}
wait_for 30 is_refused

for command in "get key" "put key value"; do
	# shellcheck disable=SC2086 # words
	must_fail "'$command' fails without a leader" 69 \
	    raftctl -t 2s -s "$one,$dead,$hung" $command
	like "'$command' names the missing leader" "$(cat "$T/err")" \
	    "*no leader is known*"
done
like "an error names no leader if no server has responded" \
    "$(raftctl -t 1s -s "$dead" get key 2>&1)" "*no server responds*"
kill -s CONT "$pid"
end
