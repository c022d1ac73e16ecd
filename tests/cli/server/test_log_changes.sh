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

# ---- outcomes ---------------------------------------------------------------

outcomes() { # KEY-PATTERN: print the ends of its lines
	sed -n "s/.*event=outcome who=uid:[0-9]* from=uid:[0-9]* //p" log |
	    grep -E " key=$1( |\$)" | sed 's/^method=//; s/ outcome=/ /' |
	    tr '\n' ';'
}
has_outcomes() { [ "$(outcomes "$1")" = "$2" ]; }
expect() { # NAME KEY-PATTERN LINES
	ok "$1" wait_for 20 has_outcomes "$2" "$3" || note "$(outcomes "$2")"
}
rev() { raftctl get -j "$1" | jq .mod_rev; }
raftctl put flag off
first=$(rev flag)
raftctl put --if-value maybe flag on 2>/dev/null
raftctl put --if-value off flag on
raftctl incr flag 2>/dev/null
expect "only a stored write has a revision" flag \
    "put key=flag OK rev=$first;put key=flag CONDITION;put key=flag OK \
rev=$((first + 1));incr key=flag DATA;"
raftctl del none 2>/dev/null
expect "a missing key was not deleted" none 'delete key=none ABSENT;'
raftctl put t/old v
echo '{"if": [{"key": "flag", "value": "off"}],
    "then": [{"put": {"key": "t/then", "value": "v"}}],
    "else": [{"get": {"key": "t/read"}}, {"del": {"key": "t/none"}},
    {"txn": {"then": [{"put": {"key": "t/in", "value": "v"}},
    {"del": {"prefix": "t/o"}}], "else": [{"del": {"key": "t/out"}}]}}]}' |
    raftctl txn >/dev/null
n=$(rev t/in)
expect "each key of a transaction has its own outcome" \
    't/(then|none|in|o|out)' \
    "txn key=t/then CONDITION;txn key=t/none ABSENT;txn key=t/in OK rev=$n;\
txn key=t/o prefix=yes OK rev=$n deleted=1;txn key=t/out CONDITION;"
like "the end of a lease has an outcome for its keys" "$(outcomes leased/2)" \
    '*;lease.revoke key=leased/2 OK rev=* deleted=2;'
raftctl put --request-id once twice v
raftctl put --request-id once twice v
n=$(rev twice)
expect "a retry shows the first outcome" twice \
    "put key=twice OK rev=$n;put key=twice OK duplicate=yes rev=$n;"
raftctl lock door -- raftctl lock -n door -- true 2>/dev/null
ok "a lock has a token" wait_for 20 \
    grep -q 'method=lock key=door outcome=OK rev=[0-9]* token=[1-9]' log
ok "a busy lock was not taken" wait_for 20 \
    grep -q 'method=lock key=door outcome=CONDITION$' log

# [2, "put", ["quiet", "v"]] is a notification, whose sender leaves at once.
"$(find_python socket)" -c 'import socket
s = socket.socket(socket.AF_UNIX)
s.connect("client")
s.sendall(b"\x93\x02\xa3put\x92\xa5quiet\xa1v")'
raftctl wait key quiet >/dev/null
expect "a write without a response has an outcome" quiet \
    "put key=quiet OK rev=$(rev quiet);"
end
