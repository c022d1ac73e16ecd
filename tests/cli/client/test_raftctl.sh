#!/bin/sh
# test_raftctl.sh: hash, doctor, clients, output formats, JSON errors, and
# environment variables of raftctl.
. "$(dirname "$0")/../../common/lib.sh"

# The long election timeout keeps the leader during a short stall.
lab -n 3 -- --election 2s
ok "the cluster becomes healthy" raftctl -t 10s wait healthy
raftctl put k 'a=b\c
d'

# ---- hash and doctor --------------------------------------------------------

ok "hash --all succeeds when all servers have the same state" \
    raftctl -t 10s hash --all
is "hash -j prints the expected keys" \
    "$(raftctl hash -j | jq -c 'keys_unsorted | sort')" \
    '["digest","group","id","ok","rev"]'
is "hash --all prints the same digest for each server" \
    "$(raftctl hash --all -j | jq -s -c \
    '[length, (map(.digest) | unique | length), (map(.ok) | all)]')" \
    '[3,1,true]'
loadgen run --clients 16 --time 5m --mix put=100 >/dev/null 2>&1 &
load=$!
child $load
i=0
while [ $i -lt 5 ]; do
	i=$((i + 1))
	ok "hash --all succeeds during writes" raftctl -t 10s hash --all -j
	is "hash --all compares all servers at one revision" \
	    "$(jq -s -c '[length, (map([.rev, .digest]) |
	    unique | length)]' "$T/tap.out")" '[3,1]'
done
ok "the write load runs until the test stops it" kill -s TERM $load
wait $load
ok "the cluster is healthy after the write load" raftctl -t 20s wait healthy
is "doctor finds no problem in a healthy cluster" "$(complaints)" ""
is "doctor -j prints findings with detail, ok and what" \
    "$(raftctl doctor -j | jq -s -c \
    'map(keys_unsorted | sort) | unique')" '[["detail","ok","what"]]'

# ---- client connections -----------------------------------------------------

one=$(client_of 1)
raftctl -s "$one" -j watch seen >"$T/seen" 2>"$T/seen.err" &
child $!
wait_for 20 grep -q sync "$T/seen"
watcher() { # Print the oldest connection, unless raftctl sees only its own.
	raftctl -s "$one" -j clients >"$T/clients" &&
	    jq -s -r 'select(length > 1) | max_by(.age_ms).client' \
		"$T/clients" | grep .
}
ok "clients lists the connection of a watch" \
    wait_for 20 watcher || show "$T/clients"
first=$(watcher)
ok "clients --close closes the connection of a watch" \
    raftctl -s "$one" clients --close "$first"
must_fail "clients --close of a closed connection exits with 1" 1 \
    raftctl -s "$one" clients --close "$first"
comes_back() {
	again=$(watcher) && [ "$again" != "$first" ]
}
ok "a watch reconnects after its connection is closed" \
    wait_for 20 comes_back || show "$T/clients"
raftctl put seen x
ok "a reconnected watch prints new changes" \
    wait_for 20 grep -q seen "$T/seen" || show "$T/seen.err"

down=$(follower)
raftlab kill "$down"
must_fail "doctor exits with 1 when a server is down" 1 raftctl -t 3s doctor -j
is "doctor reports the server that is down" \
    "$(complaints | grep -c '^server ')" 1
is "doctor reports that a majority is available" "$(jq -s -c \
    'map(select(.what == "quorum")) | .[0].ok' "$T/out")" true
must_fail "hash --all exits with 1 when a server is down" 1 \
    raftctl -t 3s hash --all -j
is "hash --all prints two digests and one unreachable server" "$(jq -s -c \
    '[(map(select(.ok)) | length), (map(select(.ok | not).error.code))]' \
    "$T/out")" '[2,["UNREACHABLE"]]'

apart= # two servers of two different clusters
for i in 1 2; do
	raftd -n $i -d "$T/apart$i" --cluster "c$i" \
	    --bootstrap "1=unix:$T/p1,2=unix:$T/p2" 2>/dev/null &
	child $!
	apart=$apart${apart:+, }unix:$T/apart$i/raftd.sock
done
for i in 1 2; do
	wait_for 20 raftctl -s "unix:$T/apart$i/raftd.sock" status
done
must_fail "doctor exits with 1 for servers of different clusters" 1 \
    raftctl -t 3s -s "$apart" doctor
like "doctor reports servers of different clusters" \
    "$(cat "$T/out")" '*is not in the same cluster as*'

# ---- output formats ---------------------------------------------------------

is "-o fields escapes backslashes and newlines" \
    "$(raftctl -o fields get k | grep '^value=')" 'value=a=b\\c\nd'
is "-o raw prints columns with tabs and without titles" \
    "$(raftctl -o raw members | cut -f 1 | sort | tr '\n' ' ')" '1 2 3 '
is "-o text prints get --rev as a table" \
    "$(raftctl -o text get --rev k | head -n 1 | cut -c 1-3)" KEY
is "ls -j prints one JSON object per key" \
    "$(raftctl ls -j --encoding=hex k | jq -r .key_hex)" 6b
is "del --dry-run prints the number of existing keys" \
    "$(raftctl del -n k none)" 1
is "get --rev reads an old value" "$(
    rev=$(raftctl put -j old 1 | jq .rev)
    raftctl put old 2
    raftctl get -j --rev="$rev" old | jq -r .value)" 1
must_fail "del rejects an option after the key" 64 raftctl del k -n
like "the error for a misplaced option says that options come first" \
    "$(cat "$T/err")" "*options come first: write 'del -n k'*"
is "del with a misplaced option deletes nothing" "$(raftctl ls --count k)" 1
raftctl put -- -n 1
ok "del -- deletes a key that begins with a dash" raftctl del -- -n
is "put --append appends to the value" \
    "$(raftctl put --append old 3 && raftctl get old)" 23
is "put --if-changed of an equal value keeps the revision" "$(
    one=$(raftctl put -j old x | jq .rev)
    two=$(raftctl put -j --if-changed old x | jq .rev)
    [ "$one" = "$two" ] && echo same)" same
ok "get exits with 74 when the output device is full" \
    sh -c 'raftctl get k >/dev/full; test $? = 74'

# ---- errors as JSON ---------------------------------------------------------

# json_error NAME STATUS CODE COMMAND...: check the exit status of the command,
# and the status and code in its JSON error.
json_error() {
	je_name=$1 je_status=$2 je_code=$3
	shift 3
	"$@" >"$T/out" 2>"$T/err"
	is "$je_name" "$?/$(jq -r '.error | "\(.exit)/\(.code)"' "$T/err")" \
	    "$je_status/$je_status/$je_code"
}
json_error "get -j of a missing key reports ABSENT" 1 ABSENT raftctl -j get none
json_error "get -j without a key reports USAGE" 64 USAGE raftctl -j get
json_error "an unknown option reports USAGE" 64 USAGE raftctl -j get --none k
json_error "a malformed server address reports USAGE" 64 USAGE \
    raftctl -j -s host get k
json_error "a key of 5000 bytes reports TOO_LARGE" 64 TOO_LARGE \
    raftctl -j get "$(head -c 5000 /dev/zero | tr '\0' k)"
json_error "put -j of a missing file reports INPUT" 66 INPUT \
    raftctl -j put k "@$T/none"
json_error "put -j of a directory reports IO" 74 IO raftctl -j put k "@$T"
json_error "an unreachable server reports UNREACHABLE" 69 UNREACHABLE \
    raftctl -j -t 200ms -s "unix:$T/none" put k v
json_error "wait reports TIMEOUT when the key never appears" 124 TIMEOUT \
    raftctl -j -t 100ms wait key none

# ---- environment ------------------------------------------------------------

must_fail "RAFT_TIMEOUT limits a wait" 124 \
    env RAFT_TIMEOUT=100ms raftctl wait key none
ok "option -t overrides RAFT_TIMEOUT" env RAFT_TIMEOUT=1ms raftctl -t 5s get k
must_fail "RAFT_TIMEOUT without a unit is rejected" 64 \
    env RAFT_TIMEOUT=5 raftctl get k
must_fail "RAFT_GROUP with an unknown group is rejected" 64 \
    env RAFT_GROUP=x raftctl get k
ok "-g 1 selects the only group" raftctl -g 1 put grouped 1
must_fail "put to an unknown group exits with 64" 64 raftctl -g 7 put grouped 2
like "the error for an unknown group names the group" \
    "$(cat "$T/err")" "*group '7' does not exist in this cluster*"
for command in status members hash 'hash --all' 'status --all' snapshot \
    transfer 'promote 2' 'wait leader' health 'top --count 1'; do
	# shellcheck disable=SC2086 # words
	must_fail "$command in an unknown group exits with 64" 64 \
	    raftctl -g 7 -t 3s $command
done
must_fail "get in an unknown group exits with 64" 64 raftctl -g 7 get grouped
must_fail "lock in an unknown group exits with 64" 64 \
    raftctl -g 7 lock grouped -- true
is "put to an unknown group writes nothing" "$(raftctl get grouped)" 1
must_fail "raftctl without a server address exits with 64" 64 \
    env -u RAFT_ENDPOINTS raftctl get k
ok "put accepts a value that begins with dashes" raftctl put k --raw-value

# A paused server accepts connections but does not respond.  Restart the killed
# server first, so that the cluster keeps a majority during the pause.
raftlab start "$down"
ok "the cluster is healthy after a killed server restarts" \
    raftctl -t 20s wait healthy
l=$(leader)
other=$((l % 3 + 1))
raftlab pause $other
both=$(client_of $other),$(client_of "$l")
ok "put skips a server that does not respond" \
    raftctl -s "$both" -t 10s put over it
ok "put --request-id skips a server that does not respond" \
    raftctl -s "$both" -t 10s put --request-id o over it
raftlab resume $other
end
