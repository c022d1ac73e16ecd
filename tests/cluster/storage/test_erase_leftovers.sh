#!/bin/sh
# test_erase_leftovers.sh: `raftctl erase` does not succeed while a server has
# the files of a former replica.
# check-all: each failure takes the whole time limit
. "$(dirname "$0")/../../common/lib.sh"
small_segments

lab -n 4 -- --election 2s
export RAFT_TIMEOUT=60s
raftctl wait healthy >/dev/null
add_group() { # NAME
	raftctl group add --streams --on 1,2,3 "$1" >"$T/number" &&
	    raftctl -g "$1" append patients "secret-of-$1" &&
	    raftctl -g "$1" transfer 1 && raftctl wait healthy
}
count_holders() { # NAME
	grep -Rls "secret-of-$1" "$RAFT_LAB"/[1234]/ | wc -l
}

# ---- a directory that cannot be listed --------------------------------------

: >"$RAFT_LAB/4/groups"
must_fail "the erasure fails without a server's list" 1 raftctl -t 10s -o text erase
like "the table names that server" "$(cat "$T/out")" "*server 4 cannot read*"
rm "$RAFT_LAB/4/groups"

# ---- a removed group whose process hangs ------------------------------------

ok "a group has a record" add_group removed
number=$(cat "$T/number")
replica=$(pgrep -P "$(pid_of 3)")
kill -s STOP "$replica"
ok "it is removed while a replica hangs" raftctl group rm removed
must_fail "the erasure fails" 1 raftctl -t 10s erase
like "the error names the directory" "$(cat "$T/err")" \
    "*not confirmed: server 3 has files in 'groups/$number'*"
like "so does a row that is not erased" \
    "$(jq -r 'select(.erased == false) | .detail' "$T/out")" "*'groups/$number'*"
ok "the erasure of group 1 does not depend on it" raftctl -g 1 erase
kill -s CONT "$replica"
ok "the erasure succeeds when the replica continues" raftctl erase
is "no file has the record" "$(count_holders removed)" 0

# ---- a moved replica that has lost its identity -----------------------------

ok "an unrelated group is added" add_group other
ok "another group has a record" add_group moved
number=$(cat "$T/number")
raftctl -g moved topic rm patients
raftlab stop 3
rm "$RAFT_LAB/3/groups/$number/identity"
ok "its replica leaves a server that is down" raftctl group move moved 3 4
raftlab start 3
ok "the server returns" raftctl wait healthy
must_fail "the erasure of that group fails" 1 raftctl -t 10s -g moved erase
like "the error names its directory" "$(cat "$T/err")" \
    "*server 3 has files in 'groups/$number'*"
# The command prints its rows before it checks the directories.
raftctl -t 10s -g moved erase >"$T/rows" 2>"$T/notice" &
erasure=$!
child $erasure
wait_for 60 test -s "$T/rows"
raftlab kill 3
wait $erasure
like "it also fails if that server dies meanwhile" $? "[1-9]*"
must_fail "or if it is down from the start" 69 raftctl -t 3s -g moved erase
raftlab start 3
ok "the server returns again" raftctl wait healthy
ok "the erasure of the unrelated group succeeds" raftctl -g other erase
rm -r "$RAFT_LAB/3/groups/$number"
ok "a healthy replica moves, and leaves a note" raftctl group move other 2 4
ok "the erasure succeeds without the directory" raftctl erase
is "no file has the deleted record" "$(count_holders moved)" 0
is "the live record remains" "$(raftctl -g other tail patients)" secret-of-other
end
