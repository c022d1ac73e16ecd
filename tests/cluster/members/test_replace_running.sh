#!/bin/sh
# test_replace_running.sh: replace refuses if the old server has lost its
# address to the new one, but still serves a group.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 71
start() { # ID MACHINE OPTION...
	id=$1 machine=$2
	shift 2
	raftd -n "$id" -d "$T/$id" -p "unix:$T/p$machine" -c "unix:$T/c$id" \
	    "$@" 2>>"$id.log" &
	echo $! >"$id.pid"
	child $!
}
is_refused() {
	raftctl -t 1s replace 2 4="unix:$T/p2" 2>&1 |
	    grep "'orders': the old server still runs"
}
first=1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3
export RAFT_ENDPOINTS="unix:$T/c1,unix:$T/c3,unix:$T/c2" RAFT_TIMEOUT=30s

for i in 1 2 3; do start $i $i --bootstrap "$first"; done
ok "server 2 has a group" sh -ec 'raftctl wait healthy
	raftctl group add --on 2 orders'

# The other servers find server 4 only when they connect again.
mv p2 p2.old
start 4 2 --join "unix:$T/p1,unix:$T/p3"
for i in 1 3; do
	kill "$(cat $i.pid)"
	wait "$(cat $i.pid)"
	start $i $i --bootstrap "$first"
done
ok "replace says that the old server runs" wait_for 60 is_refused
is "the old server is still a member" "$(raftctl members -j | jq .id | xargs)" \
    "1 2 3"
end
