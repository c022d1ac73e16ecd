#!/bin/sh
# test_groups_erased.sh: a server that was killed while it deleted a group can
# get a replica of the same group again.
. "$(dirname "$0")/../../common/lib.sh"

# A leader change would interrupt the move of a replica.  The election timeout
# is long enough to keep the leader during short stalls.
lab -n 4 -- --election 1s
ok "group add creates a group on three servers" \
    raftctl -t 20s group add --on 1,2,3 jobs
number=$(raftctl -t 10s group ls -j | jq .group)
ok "group move moves a replica to server 4" raftctl -t 30s group move jobs 3 4
dir=$RAFT_LAB/3/groups/$number
only_note() { [ "$(ls "$dir")" = left ]; }
ok "server 3 deletes all files of the replica except the marker 'left'" \
    wait_for 20 only_note

# Simulate a crash after the server deleted the identity file, but not the log.
raftlab kill 3
cp -r "$RAFT_LAB/1/groups/$number/wal" "$dir/"
raftlab start 3
ok "group grow adds a replica on server 3 again" \
    raftctl -t 30s group grow jobs 3
in_sync() {
	raftctl -t 5s -g jobs members -j |
	    jq -se 'length == 4 and all(.in_sync and .voter)'
}
ok "the new replica on server 3 catches up and becomes a voter" \
    wait_for 30 in_sync || {
	grep 'level=error' "$RAFT_LAB/3.log" | tail -n 3 >"$T/why"
	show "$T/why"
}
is "server 3 does not keep the leftover log as a damaged replica" \
    "$(ls "$RAFT_LAB/3/groups")" "$number"
end
