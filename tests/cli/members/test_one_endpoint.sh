#!/bin/sh
# test_one_endpoint.sh: commands find a group that has no replica on their only
# endpoint, unless they are about that server.
# check-all: starts three clusters of five servers
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

start_cluster() { # [RAFTLAB-OPTION...]
	lab -n 5 "$@"
	raftctl wait healthy >/dev/null
	raftctl group add --on 3,4,5 far >/dev/null
	raftctl group add --on 3,4,5 --streams logs >/dev/null
	raftctl wait healthy >/dev/null
}
works() { # RAFTCTL-ARGUMENT...
	ok "$how: $*" raftctl "$@"
}
stays() { # RAFTCTL-ARGUMENT...
	like "$how: '$*' asks only its server" \
	    "$(raftctl -t 1s -g far "$@" 2>&1)" \
	    "*'far' has no replica on this server; this command asks only*"
}

# One command for each way to open a connection.
check_ways() {
	is "$how: group ls finds the leaders" \
	    "$(patient -j group ls | jq -s -c 'map(.ok) | unique')" '[true]'
	works -g far put k v
	works -g far lock l -- true
	works -g logs append t first
	works topic show t
	works -g far health
	ok "$how: raftsnap save" raftsnap save --streams "$T/backup"
	ok "$how: raftsnap load" raftsnap load --topic t --as "t$n" "$T/backup"
	ok "$how: loadgen run" loadgen run -g far --prefix "load$n/" \
	    --clients 2 --ops 20 --progress none
	n=$((n + 1))
}
n=0

# ---- all commands -----------------------------------------------------------

how=socket
start_cluster
RAFT_ENDPOINTS=$(client_of 1)
check_ways

export RAFT_GROUP=far
is "$how: get" "$(raftctl get k)" v
works ls
works ttl k 1h
works incr n
works put held v -- true
raftctl export k >"$T/export"
works import "$T/export"
echo '{"then":[{"put":{"key":"a","value":"b"}}]}' >"$T/txn"
works txn "$T/txn"
EDITOR=true VISUAL=true raftctl edit k
is "$how: edit" $? 0
like "$how: watch" "$(raftctl -j watch --since 0 --count 1 k)" '*"key":"k"*'
works del a
works compact 1
works append topic one
like "$how: tail" "$(raftctl tail topic)" '*one*'
works lease renew "$(raftctl -o text lease grant 1m)"
works elect e me -- true
works job add q work
works job run --drain q -- true
works job queues
raftctl replicate echo -- cat >/dev/null 2>&1 &
replica=$!
child $replica
like "$how: replicate and ask" "$(raftctl ask echo hello)" '*hello*'
kill $replica
is "$how: shell" "$(echo 'get k' | raftctl shell)" v
works members
works tune --priority 1 3
works transfer
works demote 5
works promote 5
works wait member 5 voter
works wait key k
works wait healthy
is "$how: status --all" "$(raftctl -j status --all | jq -s -c 'map(.id)')" \
    '[3,4,5]'
works hash --all
is "$how: doctor does not advise against the endpoint" \
    "$(raftctl -j doctor | jq -s -c 'map(select(.what == "endpoint"))')" '[]'
unset RAFT_GROUP

like "$how: tail of a stream" "$(raftctl -g logs tail t)" '*first*'
like "$how: topic ls" "$(raftctl -j topic ls)" '*"logs"*'
works topic set t retention.ms=86400000
works topic rm t
works group keep logs --keep 1d
works group balance --dry-run
works group add --on 4,5 new
works group grow new 3
works group move new 3 2
works group rm new
is "$how: group rm has reached the group" "$(grep -c majority "$T/tap.out")" 0

stays status
stays hash
stays clients
stays snapshot
stays compact
stays get --read stale k
stays ls --max-stale 1m
stays wait leader
stays wait ready
stays wait applied 1

raftlab kill 3
works -g far put k again
raftlab kill 4
is "$how: status --all finds the last replica" \
    "$(raftctl -g far -j status --all | jq -s -c 'map(select(.role).id)')" '[5]'
raftlab start 3 4
raftctl group add --on 5 lone >/dev/null
raftlab kill 5
must_fail "a group that is down gives status 69" 69 raftctl -t 3s -g lone get k
like "the error names its server" "$(cat "$T/err")" \
    "*cannot connect to $(client_of 5)*"
raftlab start 5

# ---- an address that leads to another cluster -------------------------------

# A path of a member can exist on this machine, too.
first=$RAFT_LAB one=$RAFT_ENDPOINTS
paths=$(for id in 3 4 5; do client_of $id; done | sed 's/^unix://')
raftctl wait healthy >/dev/null
lab -n 1
raftctl group add far >/dev/null
other=${RAFT_ENDPOINTS#unix:}
for path in $paths; do ln -sf "$other" "$path"; done
must_fail "a write does not go to another cluster with the same group" 69 \
    raftctl -t 2s -s "$one" -g far put stray v
like "the error says why" "$(cat "$T/err")" '*leads to another cluster*'
must_fail "that cluster lacks the key" 1 raftctl -g far get stray
raftlab down
raftlab -d "$first" down

# ---- TCP and TLS ------------------------------------------------------------

how=TCP
start_cluster --tcp
RAFT_ENDPOINTS=$(client_of 1)
check_ways
raftlab down

how=TLS
start_cluster --tls
RAFT_ENDPOINTS=$(client_of 1)
check_ways

# As in a pod, only the local server has a socket that the client can use.
how='socket and TLS'
raftlab stop 1
printf '%s\n' -c "unix:$T/pod.sock" >>"$RAFT_LAB/args"
raftlab start 1
raftctl wait healthy >/dev/null
RAFT_ENDPOINTS=unix:$T/pod.sock
check_ways
end
