#!/bin/sh
# test_own_moves.sh: below feature level 14, raftctl takes the steps of a move
# itself.  The records follow when the level has risen.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

lab -n 4 -- --election 1s --level-max 13
raftctl wait healthy >/dev/null
raftctl group add --on 2,3 a >/dev/null

# While the group waits for server 1, kill the replica that got the request.
raftctl -g a transfer 2 >/dev/null
raftlab pause 1
raftctl -s "$(client_of 2)" group grow a 1 >"$T/cut" 2>&1 &
growing=$!
child $growing
wait_for 30 grep -q "in=a event=link.failed .*$(server_field 1 peer)" \
    "$RAFT_LAB/2.log"
kill -s KILL "$(sed -n 's/.*event=group.start .*name=a pid=//p' \
    "$RAFT_LAB/2.log" | tail -n 1)"
raftlab resume 1
ok "group grow succeeds after its connection has failed" wait $growing ||
    show "$T/cut"

ok "a drain stops after its first step" \
    wait_for 30 raftctl -g a add --learner 9004="$(server_field 4 peer)"
ok "a repetition succeeds" raftctl group drain 3
is "it has used the learner" "$(placed)" "a=1,2,4"
ok "group move succeeds" raftctl group move a 1 3

raftlab add -- --wait >/dev/null
raftctl remove -w --keep-replicas 4 2>/dev/null
ok "replace finds the replica of a removed server by its ID" \
    raftctl replace 4 5="$(server_field 5 peer)"
is "it has moved that replica" "$(placed)" "a=2,3,5"
is "no record was written" "$(raftctl ls raftkit/groups/ | grep -c place)" 0

raftlab kill 1 2 3 5
sed -i 's/^13$/14/' "$RAFT_LAB/args"
raftlab start 1 2 3 5
has_record() {
	raftctl group ls -j | jq_true '.wanted == 3 and .servers == [2, 3, 5]'
}
ok "at level 14, the group wants the replicas that it has" wait_for 60 has_record
end
