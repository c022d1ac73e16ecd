#!/bin/sh
# test_old_raftctl.sh: the raftctl of release c820b0a5 moves a lone Kafka server
# to another machine.  Its servers still get the replicas that a group has lost.
# long: builds an earlier release
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments

if ! git -C "$top" cat-file -e c820b0a5 2>/dev/null; then
	skip "moves by an earlier raftctl" "the Git history is missing"
	end
fi
old=$("$top/tests/release/build" c820b0a5)/raftctl || exit 1
export RAFT_TIMEOUT=60s RAFT_ELECTION=2s

add() { # RAFTCTL ID [OPTION...]
	program=$1 id=$2
	shift 2
	raftlab add -- -n >/dev/null
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of "$id")
	"$program" add --wait "$@" "$id=$(server_field "$id" peer)" &&
	    "$program" wait healthy
}
start_lone_server() {
	lab -n 1 -- --kafka 127.0.0.1:0
	settles "one server has a group for Kafka" "streams=1"
	wait_for 60 has_records
}

start_lone_server
raftctl -g streams append paid first
ok "the old raftctl adds a server" add "$old" 2
settles "the group keeps its one replica" "streams=1"
ok "the old raftctl drains the first server" "$old" group drain 1
ok "it removes that server" "$old" remove --wait 1
settles "the group is on the new server" "streams=2"
is "it has its record" "$(raftctl -g streams tail -n 1 paid)" first
raftlab down

# ---- the servers must still add these replicas ------------------------------

start_lone_server
ok "the old raftctl adds a learner" add "$old" 2 --learner
ok "the current raftctl promotes it" raftctl promote --wait 2
settles "the group grows by itself" "streams=1,2"
ok "a group is created on both servers" raftctl group add --on 1,2 orders
ok "the old raftctl adds a third server" add "$old" 3
settles "a group that has begun to grow continues" "streams=1,2,3 orders=1,2"

ok "a group is created on all servers" raftctl group add full
raftlab kill 3
ok "a dead server is removed" raftctl remove --wait --keep-replicas 3
settles "its replicas are given up" "streams=1,2 orders=1,2 full=1,2"
ok "the old raftctl adds another server" add "$old" 4
settles "the groups get their lost replicas" \
    "streams=1,2,4 orders=1,2 full=1,2,4"
raftlab down

start_lone_server
add raftctl 2 >/dev/null
settles "a group has grown" "streams=1,2"
raftctl group drain 2 >/dev/null 2>&1
raftctl remove --wait 2 >/dev/null
settles "it is back at its first size" "streams=1"
ok "the old raftctl adds a server to it" add "$old" 3
settles "it gets its replica again" "streams=1,3"
end
