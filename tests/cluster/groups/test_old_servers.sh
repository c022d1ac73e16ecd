#!/bin/sh
# test_old_servers.sh: neither an old copy of a data directory nor a replaced
# server harms the other groups.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments

cd "$T" || exit 71
start() { # ID MACHINE
	raftd -n "$1" -d "$T/$1" -p "unix:$T/p$2" -c "unix:$T/c$2" \
	    --join "unix:$T/p1,unix:$T/p2,unix:$T/p3,unix:$T/p4,unix:$T/p5" \
	    2>>"$1.log" &
	echo $! >"$1.pid"
	child $!
}
stop() { # ID...
	for id; do kill "$(cat "$id.pid")"; done
	for id; do wait "$(cat "$id.pid")"; done
}
at() { # MACHINE ARGUMENT...
	machine=$1
	shift
	raftctl -s "unix:$T/c$machine" "$@"
}
export RAFT_TIMEOUT=60s RAFT_ENDPOINTS="unix:$T/c1,unix:$T/c2,unix:$T/c3"
RAFT_ENDPOINTS=$RAFT_ENDPOINTS,unix:$T/c4,unix:$T/c5

for i in 1 2 3 4 5; do start $i $i; done
ok "a cluster has three groups" sh -ec 'raftctl init
	raftctl wait healthy
	raftctl group add --on 1 moved stays
	raftctl group add --on 1,2,3 shared
	for group in moved stays shared; do raftctl -g $group put k old; done'

# ---- an old copy ------------------------------------------------------------

stop 1
cp -a 1 copy
start 1 1
ok "a lone replica moves away after a copy of its server" sh -ec '
	raftctl wait healthy
	raftctl group move moved 1 2
	raftctl -g moved put k new'
# A restart keeps the group from dialing its former member.
stop 1 2 3
start 2 2
rm -r 1
mv copy 1
start 1 1
# A server that has met no peer cannot know that it is a copy.
wait_for 30 grep -q 'event=quarantine group=1 ' 1.log
is "the old replica serves no client" \
    "$(at 1 -t 2s -g moved get --max-stale 1h k 2>/dev/null ||
    echo refused)" refused
is "a read continues at the new replica" "$(at 1 -g moved get k)" new
ok "it deletes its files when the group has confirmed its removal" \
    wait_for 30 test ! -e 1/groups/2/identity
is "a lone replica that has not moved serves again" \
    "$(at 1 -g stays get k)" old
ok "the other replicas of that server are in doubt" \
    grep -Eq 'in=shared event=(suspect|quarantine) ' 1.log
start 3 3
ok "the cluster becomes healthy" raftctl wait healthy
is "the moved group has its new value" "$(raftctl -g moved get k)" new

# ---- a lost disk ------------------------------------------------------------

stop 1
rm -r 1/groups/3
start 1 1
ok "a young group does not begin again without its files" \
    wait_for 30 grep -q 'event=group.lost group=3 ' 1.log
raftctl -t 5s group rm stays 2>/dev/null

# ---- a replaced server ------------------------------------------------------

stop 3
start 13 3
ok "a new server replaces one at its address" \
    raftctl replace 3 13="unix:$T/p3"
ok "the servers have the replacement in their records" \
    raftctl get raftkit/groups/1/place
is "its replica is a new member" \
    "$(raftctl -g shared members -j | jq -sc 'map(.id > 1000) | sort')" \
    "[false,false,true]"
raftctl -g shared put k new
stop 13
# A lagging member may have offered the old member's place, without a vote.
: >13.log
start 3 3
ok "the old server exits when it starts again" wait_for 60 gone "$(cat 3.pid)"
ok "it has deleted its replica" test ! -e 3/groups/4/identity
start 13 3
ok "the cluster is healthy with the new server" raftctl wait healthy
is "that server was not disturbed" \
    "$(at 3 -g shared get k) $(grep -c 'event=quarantine ' 13.log)" "new 0"
end
