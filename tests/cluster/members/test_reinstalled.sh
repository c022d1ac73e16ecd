#!/bin/sh
# test_reinstalled.sh: recover all groups after two of three machines were
# reinstalled, as in raftkit-recovery(7).
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 71
start() { # ID MACHINE OPTION...
	id=$1 machine=$2
	shift 2
	raftd -n "$id" -d "$T/$id" -p "unix:$T/p$machine" \
	    -c "unix:$T/c$machine" "$@" 2>>"$id.log" &
	echo $! >"$id.pid"
	child $!
}
stop() { # ID...
	for id; do
		kill "$(cat "$id.pid")"
		wait "$(cat "$id.pid")"
	done
}
has_key() { # GROUP
	raftctl -s "unix:$T/c3" -g "$1" get --read stale k
}
first=1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3
export RAFT_ENDPOINTS="unix:$T/c3,unix:$T/c1,unix:$T/c2" RAFT_TIMEOUT=30s

for i in 1 2 3; do start $i $i --bootstrap "$first"; done
ok "a cluster with two groups stores keys" sh -ec 'raftctl wait healthy
	raftctl group add orders
	raftctl put k one
	raftctl -g orders put k two'
ok "server 3 has the key of group 1" wait_for 30 has_key 1
ok "server 3 has the key of the other group" wait_for 30 has_key orders
stop 3 1 2
rm -r 1 2

start 4 1 --join "unix:$T/p3"
start 5 2 --join "unix:$T/p3"
start 3 3 --bootstrap "$first"
ok "server 3 starts without its majority" \
    wait_for 30 raftctl -s "unix:$T/c3" status
# The outcome is unknown (3) if the refusal comes late.
raftctl -t 300ms -s "unix:$T/c1" incr lost 2>/dev/null
is "the reinstalled machines accept no write" "$(echo $? | sed 's/^3$/69/')" 69
stop 3

raftctl recover plan --all 3 >plan.json 2>plan.err
is "one command recovers both groups" \
    "$(raftwal recover --all --plan plan.json --write \
    --confirm "$(jq -r .cluster plan.json)" 3 | jq -r .role | xargs)" "donor donor"
start 3 3 --bootstrap "$first"
ok "the new servers are added, although they are the first endpoints" sh -ec "
	export RAFT_ENDPOINTS=unix:$T/c1,unix:$T/c2,unix:$T/c3
	raftctl -s unix:$T/c3 wait ready
	raftctl add --wait 4=unix:$T/p1
	raftctl add --wait 5=unix:$T/p2"
ok "the cluster becomes healthy" raftctl wait healthy
ok "the other group has three voters again, without a command" \
    members_show 'map(.voter) == [true, true, true]' -g orders
stop 3
is "the new servers have the data of both groups" \
    "$(raftctl get k) $(raftctl -g orders get k)" "one two"
end
