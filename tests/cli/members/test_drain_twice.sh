#!/bin/sh
# test_drain_twice.sh: group drain does not fill a server that was drained
# before, unless no other server can take a replica.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

servers() {
	raftctl group ls -j | jq -cs 'map(.servers)'
}

lab -n 5 -- --election 2s
raftctl wait healthy >/dev/null
raftctl group add --on 1,2 a >/dev/null
raftctl group add --on 3,4,5 b >/dev/null
ok "server 5 is drained" raftctl group drain 5
ok "server 4 is drained" raftctl group drain 4
is "the second drain puts no replica on server 5" "$(servers)" \
    "[[1,2],[1,2,3]]"
ok "server 3 is drained" raftctl group drain 3
is "a drained server gets a replica that has no other place" "$(servers)" \
    "[[1,2],[1,2,4]]"
ok "the groups are balanced" raftctl group balance
is "group balance uses the drained servers again" \
    "$(servers | jq -c 'add | sort')" "[1,2,3,4,5]"
is "the list of drained servers is not a group" \
    "$(raftctl group ls -j | jq -r .name | paste -s -d ' ')" "a b"
ok "the cluster is healthy" raftctl wait healthy
end
