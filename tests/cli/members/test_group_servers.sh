#!/bin/sh
# test_group_servers.sh: group ls and remove find the replicas of a group that
# has moved, and has then lost its leader.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

servers() { # [OPTION...]
	raftctl "$@" group ls -j | jq -c '[.ok, .servers, .servers_from]'
}
has_servers() { # JSON [OPTION...]
	wanted=$1
	shift
	[ "$(servers "$@")" = "$wanted" ]
}
has_config() { # SERVER
	raftctl -s "$(client_of "$1")" -g a status -j |
	    jq_true '.config | (.joint | not) and (.members | length) == 2'
}

# With TLS, no question succeeds by luck after the time limit.
export RAFTKIT_TLS=1
lab -n 5 -- --election 1s
raftctl wait healthy >/dev/null
raftctl group add --on 1,2 a >/dev/null
ok "the group moves from server 2 to server 4" raftctl group move a 2 4
ok "server 4 knows of the move" wait_for 30 has_config 4
ok "the leader names the servers" \
    wait_for 30 has_servers '[true,[1,4],"leader"]'

raftlab kill 1
ok "without a leader, the remaining replica names the servers" \
    wait_for 30 has_servers '[false,[1,4],"replica"]'
like "the server with the only copy cannot be removed" \
    "$(raftctl remove 4 2>&1)" '*server 4 has replicas of other groups (a)*'

raftlab pause 5
ok "a server that hangs does not use up the time for the replicas" \
    wait_for 30 has_servers '[false,[1,4],"replica"]' -s "$(client_of 4)" -t 1s
raftlab resume 5

raftlab kill 4
ok "without a replica, group 1 names the servers" \
    wait_for 30 has_servers '[false,[1,4],"record"]'
like "a table comes with a warning" "$(raftctl -o text group ls 2>&1)" \
    "*no replica of group 'a' responds*"
like "a stopped server with the last copy cannot be removed" \
    "$(raftctl remove 4 2>&1)" '*server 4 has replicas of other groups (a)*'
end
