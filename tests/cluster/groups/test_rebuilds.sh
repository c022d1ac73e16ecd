#!/bin/sh
# test_rebuilds.sh: rebuild-after replaces a damaged replica, and returns
# replicas to a zone, but not while it flaps, nor those placed by name.
# long: waits several times for rebuild-after
# seconds: 300 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

is_linked() { # ID
	members_show "any(.id == $1 and .in_sync)"
}
count_moves() {
	raftlab logs | grep -c 'event=move step=begin'
}

lab -n 4 -- --election 1s --rebuild-after 4s
raftctl tune --zone a 1
raftctl tune --zone a 2
raftctl tune --zone b 3
raftctl tune --zone c 4

# ---- a drained server -------------------------------------------------------

raftctl group add --on 1,3,4 first >/dev/null
raftctl group drain 2
raftlab kill 1
settles "a drained server stands in for another in its zone" "first=2,3,4"
raftlab start 1
settles "it is emptied again when the other returns" "first=1,3,4"
raftctl group rm first

# ---- the return to a zone ---------------------------------------------------

raftctl group add --on 1,3,4 spread >/dev/null
raftctl -g spread put fruit fig
raftlab kill 4
settles "a drained server takes a rebuild as the last resort" "spread=1,2,3"
raftctl group add --on 1,2,3 named >/dev/null
before=$(count_moves)
# Each visit is shorter than the wait of 8 seconds, but their sum is longer.
for _ in 1 2 3 4; do
	raftlab start 4
	wait_for 30 is_linked 4
	sleep 2
	raftlab kill 4
done
is "no replica moves while the zone flaps" "$(count_moves)" "$before"
raftlab start 4
settles "then only the rebuilt replica returns" "spread=1,3,4 named=1,2,3"

# ---- a damaged replica ------------------------------------------------------

number=$(raftctl group ls -j | jq 'select(.name == "spread").group')
raftlab stop 1
echo damage >"$RAFT_LAB/1/groups/$number/identity"
raftlab start 1
names_cause() {
	complaints | grep -q 'group spread: .* server 1 is not in sync: .'
}
ok "doctor says why a replica is not in sync" wait_for 30 names_cause
settles "a damaged replica on a running server is rebuilt" \
    "spread=2,3,4 named=1,2,3"
is "the group has its data" "$(raftctl -g spread get fruit)" fig
ok "the cluster is healthy again" raftctl wait healthy

raftctl group rm named
raftctl group add -r 4 full >/dev/null
raftlab kill 1
waits() {
	raftctl group changes -j | jq_true -s \
	    'any(.group == "full" and .from == 1 and .to == null)'
}
ok "group changes lists a rebuild without a target" wait_for 30 waits
end
