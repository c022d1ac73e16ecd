#!/bin/sh
# test_wishes.sh: the servers finish a move without its command and its leaders.
# A move can be listed and cancelled.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
export RAFT_TIMEOUT=60s

lab -n 4 -- --election 1s --snapshot-size 256K --wal-segment 128K \
    --snapshot-rate 20K --store-max 4M
raftctl wait healthy >/dev/null
raftctl group add --on 1,2,3 big >/dev/null
raftctl group add --on 1 small >/dev/null
fill big 1 2 3

ok "group grow is killed" kill_halfway group grow small 2
settles "the servers finish it" "big=1,2,3 small=1,2"
is "the group wants the new replica" \
    "$(raftctl group ls -j | jq 'select(.name == "small").wanted')" 2
raftctl -g small remove "$(raftctl -g small members -j | jq 'select(.id > 1).id')"
ok "the wanted number follows a change in the group itself" wait_for 30 sh -c \
    "raftctl group ls -j | jq -se '.[1].wanted == 1'"

# ---- a slow move ------------------------------------------------------------

is_copying() { [ "$(placed)" = "big=1,2,3,+4 small=1" ]; }
ok "group drain is killed" kill_halfway group drain 3
ok "the new replica catches up" wait_for 30 is_copying
# The error of a slow start stays in the record until the next report.
has_no_error() { raftctl group changes -j | jq_true '.error == null'; }
wait_for 30 has_no_error
is "group changes lists the move" "$(raftctl group changes -j | jq -c .)" \
    '{"group":"big","step":"move","from":3,"to":4,"state":"running","asked":true}'
must_fail "its target cannot be removed" 1 raftctl remove 4
is "a repeated command plans no second move" \
    "$(raftctl group drain -n 3 | jq -c '[.from, .to]')" "[3,4]"
must_fail "group cancel refuses an unknown group" 1 raftctl group cancel none

raftctl group drain 3 2>"$T/waiter" &
waiter=$!
child $waiter
wait_for 30 grep -q "entries behind" "$T/waiter"
like "the progress names the server instead of the new member" \
    "$(grep "entries behind" "$T/waiter")" \
    "raftctl: 'big': the replica on server 4: learner, *"
is "group cancel names the move" "$(raftctl group cancel -j | jq -r .group)" big
is "it has removed the learner" "$(placed)" "big=1,2,3 small=1"
wait $waiter
like "a command that waits for the move fails" "$? $(tail -n 1 "$T/waiter")" \
    "1 *group 'big': the change was cancelled"

# ---- new leaders ------------------------------------------------------------

ok "group move is killed" kill_halfway group move big 3 4
wait_for 30 is_copying
raftlab kill 1 2 3 4
sed -i s/20K/100M/ "$RAFT_LAB/args"
raftlab start 1 2 3 4
settles "the move ends after a restart of all servers" "big=1,2,4 small=1"

# ---- a move that cannot begin -----------------------------------------------

raftlab kill 3
must_fail "a move to a dead server fails" 69 raftctl -t 5s group move small 1 3
ok "the command has withdrawn it" wait_for 30 has_no_changes
raftlab start 3

# ---- replace ----------------------------------------------------------------

must_fail "replace fails at a wrong address" 69 \
    raftctl -t 5s replace 1 5="unix:$T/none"
ok "it leaves no move behind" is_settled "big=1,2,4 small=1"

# A file keeps server 5 from creating replicas, and a full store is no obstacle.
raftlab add -- -n >/dev/null
RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of 5)
: >"$RAFT_LAB/5/groups"
for n in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17; do
	head -c 250000 /dev/zero | raftctl put "full/$n" - 2>/dev/null
done
must_fail "the store of group 1 is full" 75 raftctl -t 2s put more x
ok "replace is killed" kill_halfway replace 1 5="$(server_field 5 peer)"
wait_for 30 members_show 'any(.id == 5)'
ok "the new server gets its vote early" raftctl promote -w 5
wait_for 30 sh -c "raftctl group changes -j | jq -se 'any(.error)'"
ok "the old server stays while it has replicas" members_show 'any(.id == 1)'
rm "$RAFT_LAB/5/groups"
settles "the servers move the replicas" "big=2,4,5 small=5"
is "they have exchanged the servers" \
    "$(raftctl members -j | jq 'select(.voter).id' | xargs)" "2 3 4 5"

raftctl del --prefix full/ >/dev/null

# ---- the members on servers 4 and 5 have other IDs --------------------------

is "members gives the server of each member" \
    "$(raftctl -g big members -j | jq -c '[.server, .id == .server]' | sort |
    xargs)" "[2,true] [4,false] [5,false]"
is "erase names the servers" \
    "$(raftctl -g big -o text erase 2>/dev/null | awk '{ print $3 }' | sort |
    xargs)" "2 4 5 SERVER"
raftlab kill 4
wait_for 60 raftctl -t 5s -g big put k v
for command in doctor health "status --all" "top --count 1" "erase -n" \
    "--explain put k v"; do
	# shellcheck disable=SC2086 # split the command
	raftctl -g big -o text $command
done >"$T/said" 2>&1
is "no command calls a member a server" \
    "$(grep -E 'servers? [0-9]{4}' "$T/said")" ""
like "doctor names the silent server, and the member of another one" \
    "$(grep -E '^server (4  *no|5 .* member [0-9]*005, )' "$T/said" | xargs -0)" \
    "*server 4*server 5*"
like "erase names the silent server" "$(cat "$T/said")" \
    "*cannot reach the replica on server 4 of group 'big'*"
raftlab start 4

raftctl group rm small
ok "the record of a removed group is deleted" wait_for 30 sh -c \
    "raftctl ls raftkit/groups/ | grep -c /place | grep -x 2"
end
