#!/bin/sh
# test_shrink.sh: servers leave a cluster whose group has grown by itself.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

lab -n 1 -- --election 2s --kafka 127.0.0.1:0 --gateway 127.0.0.1:0
settles "a single server creates a group for Kafka" "streams=1"
raftctl -g streams append orders paid >/dev/null
for _ in 2 3; do
	raftlab add -- --wait >/dev/null 2>&1
done
settles "the group grows" "streams=1,2,3"

# ---- a replica that fails on a running server -------------------------------

is_marked() { raftctl get raftkit/groups/2/place | grep -aq down; }
replica=$(sed -n 's/.*event=group.start .*name=streams pid=//p' \
    "$RAFT_LAB/3.log" | tail -n 1)
kill -s STOP "$replica"
ok "group 1 learns that a replica is down" wait_for 60 is_marked
like "etcd's API then removes no other server of the group" \
    "$(curl_gateway 1 /v3/cluster/member/remove -s -d '{"ID": "2"}')" \
    "*group 'streams' would have no majority*"
kill -s CONT "$replica"
ok "it also learns that the replica is back" wait_for 60 eval '! is_marked'

# ---- replicas that nobody has asked for -------------------------------------

raftlab add -- --wait >/dev/null 2>&1
raftctl wait healthy >/dev/null
must_fail "the server of the first replica must be drained" 1 raftctl remove 1
ok "another server needs no drain" raftctl -j remove -w 3
is "the output has no steps" "$(jq -c 'select(.from)' "$T/tap.out")" ''
settles "its replica has moved" "streams=1,2,4"
first=1=$(server_field 1 peer)
ok "a dry run accepts the removal of two more" raftctl set -n "$first"
is "it moves nothing" "$(placed)" "streams=1,2,4"
ok "set removes them" raftctl set -w "$first"
settles "the first replica remains" "streams=1"
is "it has the record" "$(raftctl -g streams tail -n 1 orders)" paid
ok "the cluster is healthy" raftctl wait healthy
end
