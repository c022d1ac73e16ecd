#!/bin/sh
# test_million.sh: the servers survive hundreds of thousands of leases, sessions
# and watches.
#
# MILLION is the number of objects of each kind (default 200000).
# long: creates hundreds of thousands of objects
# seconds: 600 with TLS on a busy machine, the requests take minutes
. "$(dirname "$0")/../lib.sh"

million=${MILLION:-200000}
# A leader change would fail the requests in flight.  The long election timeout
# keeps the leader during short stalls.
lab -n 3 -- --election 5s
leader=$(raftctl -t 20s status -j | jq .leader)
address=$(client_of "$leader")
pids() {
	for id in 1 2 3; do pid_of $id; done | paste -sd ' ' -
}
largest() { # print the memory of the largest server in KB
	for id in 1 2 3; do
		awk '/^VmRSS/ { print $2 }' "/proc/$(pid_of $id)/status"
	done | sort -n | tail -n 1
}
crowd() { # leases|sessions COUNT
	"$python" "$top/tests/cluster/keys/crowd.py" "$address" "$@" 2>"$T/crowd.err"
}
serves() {
	ok "a server with many $1 still serves a put and a get" sh -c \
	    'raftctl -t 5s put k "$1" && test "$(raftctl -t 5s get k)" = "$1"' \
	    - "$1"
	note "memory $(largest) KB"
}
before=$(pids)

crowd leases "$million" >"$T/leases" || show "$T/crowd.err"
is "the leader grants all leases" \
    "$(jq -c . "$T/leases")" "{\"given\":$million}"
serves "leases"

# Each new session replaces the session that was idle longest.
crowd sessions 100000 >"$T/sessions" || show "$T/crowd.err"
memory=$(largest)
crowd sessions "$million" >"$T/sessions" || show "$T/crowd.err"
is "the leader answers all session requests" \
    "$(jq '[.[]] | add' "$T/sessions")" "$million"
ok "sessions are refused only because they were replaced" \
    jq_true 'del(.given, .SESSION) == {} and .given > 0' "$T/sessions" ||
    show "$T/sessions"
serves "sessions"
ok "more sessions need no more memory than the first 100000" \
    [ "$(largest)" -lt $((memory + memory / 4 + 65536)) ]

mkfifo "$T/hold"
"$python" "$top/tests/cluster/keys/crowd.py" "$address" watches "$million" \
    <"$T/hold" >"$T/watches" 2>"$T/crowd.err" &
child $!
exec 7>"$T/hold"
ok "the leader answers all watch requests" wait_for 300 test -s "$T/watches" ||
    show "$T/crowd.err"
ok "the leader accepts up to 65536 watches and refuses the others" \
    jq_true --argjson all "$million" \
    '.given > 40000 and .given <= 65536 and .given + .BUSY == $all' "$T/watches"
serves "watches"
exec 7>&-

is "no server exited" "$(pids)" "$before"
raftlab kill 1
raftlab start 1
ok "a restarted server has the same state as the others" \
    wait_for 120 same_digest
end
