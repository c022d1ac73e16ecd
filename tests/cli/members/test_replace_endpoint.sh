#!/bin/sh
# test_replace_endpoint.sh: replace succeeds if its only endpoint is the old
# server, which exits at the end.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

lab -n 1 -- --election 2s
raftctl group add orders >/dev/null
raftctl -g orders put k v
raftlab add -- -n >/dev/null
ok "replace succeeds" raftctl replace 1 2="$(server_field 2 peer)"
RAFT_ENDPOINTS=$(client_of 2)
export RAFT_ENDPOINTS
is "only the new server is a member" "$(raftctl members -j | jq .id)" 2
is "it has the other group" "$(raftctl -g orders get k)" v
end
