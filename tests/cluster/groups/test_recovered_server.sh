#!/bin/sh
# test_recovered_server.sh: a server does not found a young group again whose
# replica was moved out of its directory, before or after a recovery.
# no-tls: starts raftd by hand
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=60s

is_lost() { # COUNT
	[ "$(grep -c 'event=group.lost group=2' "$RAFT_LAB/2.log")" -eq "$1" ]
}
serve() {
	raftd -n 2 -d "$dir" -p "$peer" -c "unix:$T/c" 2>>"$RAFT_LAB/2.log" &
	pid=$!
	child $pid
}

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "a young group" "python3-msgpack is missing"
	end
fi
# Make group 1 forget that the group has had a leader.  The data of old releases
# has no such record either.
delete_record() {
	RAFT_WHO=raftd "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call txn '[{"then": [{"del": {"key": "raftkit/groups/2/place"}}]}]'
	[ "$(raftctl ls raftkit/groups/2)" = raftkit/groups/2 ]
}

lab -n 3
dir=$RAFT_LAB/2
raftctl wait healthy >/dev/null
peer=$(raftctl members -j | jq -r 'select(.id == 2).address')
raftctl group add --on 2 young >/dev/null
ok "the group has data" raftctl -g young put k v
raftlab kill 2
ok "group 1 has no record of its replicas" wait_for 30 delete_record
mv "$dir/groups/2" aside
raftlab start 2
ok "the server reports the missing replica" wait_for 30 is_lost 1
ok "it creates no empty one" test ! -e "$dir/groups/2/identity"
raftlab kill 3
raftctl put after creation
raftlab kill 1 2

raftctl recover plan --all "$dir" >plan.json 2>plan.err
ok "the server is recovered" raftwal recover --all --plan plan.json --write \
    --confirm "$(jq -r .cluster plan.json)" "$dir" || show plan.err
serve
ok "the recovered server serves" raftctl -s "unix:$T/c" wait ready
wait_for 30 is_lost 2
kill "$pid"
wait "$pid"
serve
ok "the recovered server reports the missing replica" wait_for 30 is_lost 3
ok "it creates no empty one either" test ! -e "$dir/groups/2/identity"
end
