#!/bin/sh
# test_group_foreign.sh: a server stays out of the groups of another cluster,
# even if it has the address or the files of one of their members.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

serve() { # NAME ID PEER OPTION...
	name=$1 id=$2 peer=$3
	shift 3
	raftd -n "$id" -d "$T/$name" -p "unix:$T/$peer.p" -c "unix:$T/$name.c" \
	    "$@" 2>>"$T/$name.log" &
	pid=$!
	child $pid
}
stop() {
	kill "$1" && wait "$1"
}
at() { # NAME ARGUMENT...
	name=$1
	shift
	raftctl -s "unix:$T/$name.c" "$@"
}
is_refused() { # NAME: its replica of payroll reports a foreign peer
	at "$1" -g payroll status -j | grep -q 'another cluster'
}

a="1=unix:$T/a1.p,2=unix:$T/a2.p"
serve a1 1 a1 --bootstrap "$a"
a1=$pid
serve a2 2 a2 --bootstrap "$a"
ok "cluster A is healthy" at a1 wait healthy
at a1 group add payroll >/dev/null
ok "cluster A has data" at a1 -g payroll put owner a
stop "$pid"
stop "$a1"

# A recovery of group 1 changes the cluster ID, and leaves out server 2.
raftctl -o json recover plan "$T/a1" >"$T/plan" 2>"$T/err"
ok "group 1 of A is recovered" raftwal recover --plan "$T/plan" --write \
    --confirm "$(jq -r .cluster "$T/plan")" "$T/a1"
serve a1 1 a1 --bootstrap "$a"
a1=$pid
serve a2 2 a2 --bootstrap "$a"
ok "the other group keeps its majority" at a1 -g payroll put owner a
stop "$pid"
stop "$a1"

# Cluster B has a group with the same number, but not on its second server.
serve b1 1 b1 --bootstrap "1=unix:$T/b1.p"
b1=$pid
at b1 group add -r 1 carts >/dev/null
serve b2 2 a2 --join "unix:$T/b1.p"
b2=$pid
ok "a server of cluster B takes an address of A" \
    at b1 add --wait "2=unix:$T/a2.p"
ok "cluster B is healthy" at b2 wait healthy
serve a1 1 a1 --bootstrap "$a"
a1=$pid
ok "it refuses the group of A" wait_for 30 is_refused a1
ok "it creates no replica" test ! -e "$T/b2/groups/2"

stop "$a1"
stop "$b2"
mkdir -p "$T/b2/groups"
mv "$T/a2/groups/2" "$T/b2/groups/"
serve b2 2 a2 --join "unix:$T/b1.p"
b2=$pid
serve a1 1 a1 --bootstrap "$a"
ok "a replica of A on a server of B refuses its old peer" \
    wait_for 30 is_refused b2
must_fail "clients of B cannot write to the group of A" 69 \
    at b2 -t 1s -g payroll put owner b
for server in $pid $b2 $b1; do
	stop "$server"
done
end
