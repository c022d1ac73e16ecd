#!/bin/sh
# test_log_changes.sh: with log-changes, a log file has the line of each change,
# and the server does not wait for each line separately.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
raftd -n 1 -d data --bootstrap "1=unix:$T/peer" -c "unix:$T/client" \
    --log-changes 2>log &
server=$!
child $server
export RAFT_ENDPOINTS="unix:$T/client" RAFT_TIMEOUT=30s
ok "the server starts" raftctl wait ready

count_sleeps() {
	cat /proc/$server/task/*/status |
	    awk '/^voluntary/ { sum += $2 } END { print sum }'
}
count_lines() { # COUNT
	[ "$(grep -c 'event=asked .*method=put' log)" -ge "$1" ]
}
raftctl put first 1
# The server does not wait for a file that blocks, as on a busy machine.
ok "a single change is logged without further requests" \
    wait_for 20 count_lines 1
before=$(count_sleeps)
ok "many puts succeed" loadgen run --clients 1 --pipeline 500 --ops 10000 \
    --mix put=1 --progress none
sleeps=$(($(count_sleeps) - before))
note "the threads of the server slept $sleeps times"
ok "the server sleeps less than once per line" test $sleeps -lt 10000
is_complete() { count_lines 10001 || grep -q 'event=log.lost' log; }
ok "each change is logged, or reported as lost" wait_for 20 is_complete

# Print the ends of the lines about a method.
has_lines() { # METHOD EXPECTED
	sed -n "s/.*event=asked who=uid:[0-9]* from=uid:[0-9]* method=$1 //p" \
	    log | tr '\n' ';' | grep -qxF "$2"
}
printf '%s\n' '{"key":"a","value":"1"}' '{"key":"b\u0000 \n","value":"2"}' |
    raftctl import
echo '{"if": [{"key": "read", "exists": true}],
    "then": [{"del": {"prefix": "p/"}}, {"get": {"key": "read"}}],
    "else": [{"del": {"from": "x", "to": "y"}}]}' | raftctl txn >/dev/null
ok "each key and range that a transaction can change has a line" \
    wait_for 20 has_lines txn \
    'key=a;key="b\x00 \n";key=p/ prefix=yes;key="" prefix=yes start=x end=y;'
lease=$(raftctl -j lease grant 1h | jq -r .lease)
raftctl put --lease "$lease" leased/1 v
raftctl put --lease "$lease" leased/2 v
raftctl lease revoke "$lease"
has_leased() { [ "$(grep -c 'method=lease.revoke key=leased/[12]$' log)" = 2 ]; }
ok "the end of a lease names its keys" wait_for 20 has_leased
raftctl put gone/1 v
raftctl put gone/2 v
raftctl del gone/1 gone/2
ok "a deletion names all its keys" \
    wait_for 20 has_lines delete 'key=gone/1;key=gone/2;'
end
