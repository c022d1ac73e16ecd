#!/bin/sh
# test_own_moves.sh: if the leader of a group is on a removed server, raftctl
# takes the steps of a move itself.  The records follow afterwards.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

lab -n 4 -- --election 1s
raftctl wait healthy >/dev/null
raftctl group add --on 4 a b >/dev/null
raftctl -g a put key value
ok "server 4 leaves, and keeps the only replicas" \
    raftctl remove -w --keep-replicas 4

# While the group waits for server 1, kill the replica that got the request.
raftctl transfer 2 >/dev/null
raftlab pause 1
raftctl -s "$(client_of 2),$(client_of 4)" group grow a 1 >"$T/cut" 2>&1 &
growing=$!
child $growing
ok "the replica tries to reach server 1" wait_for 30 \
    grep -q "in=a event=link.failed .*$(server_field 1 peer)" "$RAFT_LAB/4.log"
ok "group 1 has no wish for that step" has_no_changes
kill -s KILL "$(sed -n 's/.*event=group.start .*name=a pid=//p' \
    "$RAFT_LAB/4.log" | tail -n 1)"
raftlab resume 1
ok "group grow succeeds after its connection has failed" wait $growing ||
    show "$T/cut"

ok "a move stops after its first step" \
    wait_for 30 raftctl -g b add --learner 9003="$(server_field 3 peer)"
ok "replace finds the replicas of a removed server" \
    raftctl replace 4 3="$(server_field 3 peer)"
is "it has used the learner" "$(raftctl -g b members -j | jq .id)" 9003
settles "no replica is left on the removed server" "a=1,3 b=3"
is "the group has its data" "$(raftctl -g a get key)" value
ok "the records follow" wait_for 60 has_records
end
