#!/bin/sh
# test_move_chains.sh: a later move of a group can undo an earlier one.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

lab -n 5 -- --election 2s
raftctl wait healthy >/dev/null
for zone in 1=a 2=c 3=b 4=a 5=c; do
	raftctl tune --zone "${zone#*=}" "${zone%=*}"
done
raftctl group add --on 2,4,5 x >/dev/null
raftctl group add --on 1,4 y >/dev/null
raftctl wait healthy >/dev/null
raftctl -g x transfer 5 >/dev/null
raftctl -g y transfer 1 >/dev/null

# The plan moves a replica of y to server 3, and from there to another server.
# The command looks at the result only when both moves are over.
ok "group balance begins" start_blocked group balance
wait_for 60 has_no_changes
cat <&9 >/dev/null &
reader=$!
child $reader
ok "it succeeds although it has missed a step" wait "$blocked"
kill $reader

# A file keeps server 6 from creating any replica, so the moves queue up.
raftctl group add --on 1 z >/dev/null
raftlab add -- --wait >/dev/null 2>&1
RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of 6)
wait_for 60 has_records
: >"$RAFT_LAB/6/groups"
raftctl -j group move z 1 6 >"$T/steps" &
mover=$!
child $mover
ok "a command prints its step before it waits" wait_for 30 test -s "$T/steps"
kill -s KILL $mover
ok "the way back waits" kill_halfway group move z 6 1
ok "the first move is stored again" kill_halfway group move z 1 6
rm "$RAFT_LAB/6/groups"
ends_on_target() { has_no_changes && placed | grep -w z=6; }
ok "the last move decides" wait_for 60 ends_on_target
end
