#!/bin/sh
# test_lone_voter.sh: after a start, the only voter of a group acknowledges no
# write until its server has heard from group 1.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=30s RAFT_ENDPOINTS="unix:$T/c1,unix:$T/c2,unix:$T/c3"

start() { # ID...
	for id; do
		raftd -n "$id" -d "$T/$id" -c "unix:$T/c$id" --election 500ms \
		    --bootstrap "$first" 2>>"$id.log" &
		echo $! >"$id.pid"
		child $!
	done
}
stop() { # ID...
	for id; do kill "$(cat "$id.pid")"; done
	for id; do wait "$(cat "$id.pid")"; done
}
at() { # ID ARGUMENT...
	server=$1
	shift
	raftctl -s "unix:$T/c$server" "$@"
}
is_held() { # ID GROUP
	at "$1" -t 5s -g "$2" status -j |
	    jq_true 'any(.problems[]; test("waits for a leader of group 1"))'
}
refuses() { # ID GROUP
	! at "$1" -t 1s -g "$2" put k late 2>refusal &&
	    grep 'waits for a leader of group 1' refusal
}

first="1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3"
start 1 2 3
ok "three groups have one replica each" sh -ec 'raftctl wait healthy
	raftctl group add --on 3 kept removed
	raftctl group add --on 2 missed
	raftctl -g kept put k old
	raftctl -g removed put k old
	raftctl wait healthy'
stop 3
ok "one is removed while the server is down" \
    wait_for 30 raftctl -t 2s group rm removed
stop 1 2

start 3
ok "its status says that the replica waits" wait_for 30 is_held 3 removed
ok "it refuses a write, and says why" wait_for 30 refuses 3 removed
is "a stale read returns the data" "$(at 3 -g kept get --read stale k)" old
must_fail "a read with a bound on its age is refused" 75 \
    at 3 -t 500ms -g removed get --max-stale 1s k
start 1
ok "the other group serves when group 1 has a leader" at 3 -g kept put k new
ok "the removed group is deleted" wait_for 30 test ! -e 3/groups/3
stop 1
ok "a confirmed group works without group 1" at 3 -g kept put k alone

# A removed server never hears from group 1 again.
start 1 2
ok "server 3 leaves, and keeps its replica" raftctl remove -w --keep-replicas 3
ok "it learns that while it runs" wait_for 30 grep 'event=removed group=1' 3.log
stop 3
start 3
ok "it serves that replica after a start" at 3 -g kept put k outside
ok "the replica can move to a member" raftctl replace 3 1="unix:$T/p1"
is "the group has its data there" "$(at 1 -g kept get k)" outside

ok "server 2 becomes a learner" raftctl demote -w 2
stop 2
ok "it is removed while it is down" raftctl remove -w --keep-replicas 2
start 2
ok "it learns that after a start" wait_for 30 grep 'event=removed group=1' 2.log
stop 2
start 2
ok "its replica waits, because its registry may be old" \
    wait_for 30 refuses 2 missed
ok "that replica can move, too" raftctl replace 2 1="unix:$T/p1"
end
