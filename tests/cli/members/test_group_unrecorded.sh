#!/bin/sh
# test_group_unrecorded.sh: below feature level 14, remove warns of a group that
# it cannot find, and the removed server can still pass that group on.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

lab -n 3 -- --election 1s --level-max 13
raftctl wait healthy >/dev/null
raftctl group add --on 1 a >/dev/null
raftctl -g a put key value >/dev/null
ok "the only replica moves to server 3" raftctl group move a 1 3
ok "server 1 deletes its replica" \
    wait_for 30 grep -q 'event=erased what=replica' "$RAFT_LAB/1.log"
raftlab kill 3
ok "the leader notices that server 3 is down" \
    wait_for 30 members_show 'any(.id == 3 and (.in_sync | not))'
raftctl remove 3 >/dev/null 2>"$T/err"
is "the server can be removed" $? 0
like "remove warns of the group" "$(cat "$T/err")" \
    "*group 'a' does not respond, and may have its last replica on server 3*"

raftlab start 3
ok "the group grows from the removed server" raftctl group grow a 2
is "the new replica has the data" \
    "$(raftctl -s "$(client_of 2)" -g a get key)" value
end
