#!/bin/sh
# test_notify.sh: watch notifications, clients that do not read them, and the
# read modes of raftctl get.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "watch notifications and read modes" "python3-msgpack is missing"
	end
fi
notify=$top/tests/common/notify.py

# The long election timeout keeps the leader during a short stall.
export RAFT_ELECTION=1s
lab -n 3 -- --lease-drift 10000 --election 2s
raftctl -t 30s wait healthy
one=$(leader)
other=$(follower)

ok "the leader sends all notifications of a watch" "$python" "$notify" \
    "$(client_of "$one")" events
ok "a follower sends all notifications of a watch" \
    "$python" "$notify" "$(client_of "$other")" events
ok "a client that reads late gets all events at a low memory cost" \
    "$python" "$notify" "$(client_of "$one")" unread "$(pid_of "$one")"

# ---- read modes --------------------------------------------------------------

raftctl put k v1
rev=$(raftctl get -j k | jq .mod_rev)
for server in "$one" "$other"; do
	at=$(client_of "$server")
	for mode in linearizable lease stale; do
		wait_for 5 sh -c 'test "$(raftctl -s "$1" get --read=stale k)" = v1' \
		    _ "$at"
		is "get --read=$mode from server $server returns the value" \
		    "$(raftctl -s "$at" get --read=$mode k)" v1
		is "ls --read=$mode from server $server lists the key" \
		    "$(raftctl -s "$at" ls --read=$mode k)" k
	done
	is "a stale get from server $server prints its revision" \
	    "$(raftctl -s "$at" get --read=stale -j k | jq ".rev >= $rev")" true
	is "get --max-stale 1s from server $server returns the value" \
	    "$(raftctl -s "$at" get --max-stale 1s k)" v1
	is "get --max-stale 0s from server $server returns the value" \
	    "$(raftctl -s "$at" get --max-stale 0s k)" v1
done
must_fail "a stale get of a missing key exits with 1" 1 \
    raftctl get --read=stale none
must_fail "get with --read=lease and --max-stale exits with 64" 64 \
    raftctl get --read=lease --max-stale 1s k
must_fail "get with an unknown read mode exits with 64" 64 \
    raftctl get --read=maybe k
must_fail "get with a --max-stale without a unit exits with 64" 64 \
    raftctl get --max-stale 5 k

# Without a majority, a server answers only stale reads.  Kill the leader last.
# Otherwise the remaining server could win an election and get a read lease.
third=$((6 - one - other))
raftlab kill $third
raftlab kill "$one"
at=$(client_of "$other")
# If a long stall has made this server the leader, wait until it steps down.
follows() { raftctl -s "$at" status -j | jq_true '.role != "leader"'; }
wait_for 20 follows
is "a stale get without a majority returns the value" \
    "$(raftctl -s "$at" get --read=stale k)" v1
must_fail "get --read=lease without a majority exits with 69" 69 \
    raftctl -s "$at" -t 2s get --read=lease k
must_fail "get --max-stale 1ms without a majority exits with 69" 69 \
    raftctl -s "$at" -t 2s get --max-stale 1ms k
must_fail "watch without a majority exits with 69" 69 \
    raftctl -s "$at" -t 2s watch k
raftlab start "$one"
raftlab start $third
ok "the cluster becomes healthy again" wait_for 20 raftctl -t 10s wait healthy

# ---- compacted history and the stop of a server ------------------------------

raftctl compact >/dev/null
server=$(leader)
at=$(client_of "$server")
raftctl -s "$at" compact >/dev/null
raftlab stop "$server"
raftlab start "$server"
ok "the restarted server becomes ready" \
    wait_for 20 raftctl -s "$at" -t 2s wait ready
must_fail "watch since a compacted revision exits with 75" 75 \
    raftctl -s "$at" watch -j --since 1 --prefix n/
is "watch since a compacted revision prints 'compacted'" \
    "$(head -n 1 "$T/out" | jq -r .type)" compacted
raftctl -s "$at" watch -j --since 1 --on-compacted resync --count 1 k >"$T/w"
is "watch --on-compacted resync prints the current keys" \
    "$(jq -r '[.type, .value] | map(. // "-") | join(" ")' "$T/w" |
	tr '\n' ';')" 'compacted -;put v1;'
: >"$T/w"
raftctl watch -j --progress 100ms --since "$rev" none >"$T/w" 2>/dev/null &
pid=$!
child $pid
ok "watch --progress prints progress lines" wait_for 20 grep -q progress "$T/w"
kill $pid
ok "a server that stops sends watchers their last revision" \
    "$python" "$notify" \
    "$at" stop "$(pid_of "$server")"

# ---- read requests to a follower ---------------------------------------------

raftlab down
lab -n 3 -- --follower-reads refuse
raftctl put k v2
at=$(client_of "$(follower)")
must_fail "a follower with --follower-reads refuse rejects get" 69 \
    raftctl -s "$at" -t 2s get k
is "a follower with --follower-reads refuse answers a stale get" \
    "$(wait_for 5 raftctl -s "$at" get --read=stale k &&
    raftctl -s "$at" get --read=stale k)" v2
is "it also answers a stale get for which its data is too old" \
    "$(raftctl -s "$at" -t 10s get --max-stale 1ms k)" v2
raftlab down
lab -n 3 -- --follower-reads forward
raftctl put k v3
is "a follower with --follower-reads forward answers get" \
    "$(raftctl -s "$(client_of "$(follower)")" get k)" v3

end
