#!/bin/sh
# test_raftlab_members.sh: raftlab adds, removes and replaces servers, and
# restarts the remaining servers.
. "$(dirname "$0")/../../common/lib.sh"

# A change of members fails if the leader changes, so tolerate a slow disk.
export RAFT_ELECTION=2s
lab -n 3
raftctl put k v
ok "replace succeeds for a running server" raftlab replace 2
is "replace gives the new server the next id" \
    "$(raftlab ps | jq -c '[.id,.running]' | tr '\n' ' ')" \
    '[1,true] [3,true] [4,true] '
is "the new server is a voter" "$(raftctl -t 10s members -j | jq -c -s \
    'map(select(.voter).id)')" '[1,3,4]'
ok "replace deletes all files of the old server but its log" sh -c \
    'test "$(cd "$1" && ls -d 2*)" = 2.log' _ "$RAFT_LAB"
must_fail "start of a replaced server exits with 64" 64 raftlab start 2
ok "logs prints the log of a replaced server" raftlab logs 2
ok "add succeeds" raftlab add
ok "remove succeeds" raftlab remove 5
is "members lists the servers that remain after remove" \
    "$(raftctl -t 10s members -j | jq -c -s \
    'map(.id)')" '[1,3,4]'
raftlab add >"$T/first" 2>&1 &
other=$!
raftlab add >"$T/second" 2>&1
ok "add succeeds during another add" wait $other
is "two concurrent adds use different ids" \
    "$(raftlab ps | jq -c '[.id,.running]' |
    tail -n 2 | tr '\n' ' ')" '[6,true] [7,true] '
ok "remove succeeds for both added servers" \
    sh -c 'raftlab remove 6 && raftlab remove 7'
must_fail "remove without an id exits with 64" 64 raftlab remove
must_fail "remove of a removed server exits with 64" 64 raftlab remove 5
ok "kill stops all remaining servers" raftlab kill 1 3 4
unset RAFT_ELECTION # elect a leader sooner
ok "start restarts all remaining servers" raftlab start 1 3 4
is "a key survives the changes of members" "$(raftctl -t 20s get k)" v

end
