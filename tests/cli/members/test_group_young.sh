#!/bin/sh
# test_group_young.sh: a new group acknowledges no write while a server without
# its files would found it again.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

on_third() { # RAFTCTL-ARGUMENT...
	raftctl -s "$(client_of 3)" "$@"
}
refuses() { # NAME RAFTCTL-ARGUMENT...
	name=$1
	shift
	must_fail "$name refuses a write before its report" 75 \
	    on_third -t 5s "$@"
}
lose_files() { # SERVER GROUP
	raftlab kill "$1"
	rm -r "${RAFT_LAB:?}/$1/groups/$2"
	raftlab start "$1"
}
is_listed() { # GROUP
	on_third get "raftkit/groups/$1"
}

lab -n 4
raftctl wait healthy >/dev/null
raftctl group add --on 3 again >/dev/null
ok "a write right after group add succeeds" raftctl -g again put k v
raftctl group rm again
raftctl group add --on 3 old >/dev/null
raftctl group add --on 3,4 idle >/dev/null

# A file in place of a directory delays the start of the next three groups.
for number in 5 6 7; do : >"$RAFT_LAB/3/groups/$number"; done
raftctl -t 1s group add --on 3 keys >/dev/null 2>&1
ok "the group of keys is registered" wait_for 30 is_listed 5
raftctl -t 1s group add --on 3 --streams logs >/dev/null 2>&1
ok "the stream group is registered" wait_for 30 is_listed 6
raftctl -t 1s group add --on 3 again >/dev/null 2>&1
ok "the successor of a group is registered" wait_for 30 is_listed 7
raftlab pause 1 2
rm "$RAFT_LAB"/3/groups/[567]
for group in keys logs again; do
	ok "$group has a leader without group 1" on_third -g $group wait ready
done

refuses "a group of keys" -g keys put k v
refuses "a stream group" -g logs append t first
refuses "a successor" -g again put k v
# raftctl may cancel its last attempt, and then reports that instead.
python=$(find_python msgpack)
if [ -n "$python" ]; then
	like "the error says why" "$(RAFT_GROUP=keys "$python" \
	    "$top/tests/common/rpc.py" "$(client_of 3)" call put '["k", "v"]')" \
	    '*new group accepts no write*'
else
	skip "the error says why" "python3-msgpack is missing"
fi
must_fail "a new group serves reads" 1 on_third -g keys get k
ok "a reported group accepts its first write" on_third -g old put k v

raftlab resume 1 2
ok "the group accepts the write after its report" raftctl -g keys put k v
ok "so does the stream group" raftctl -g logs append t first
ok "so does the successor" raftctl -g again put k v
lose_files 3 5
ok "the server does not found the group again" \
    wait_for 30 grep -q 'event=group.lost group=5 ' "$RAFT_LAB/3.log"
must_fail "the key cannot be created a second time" 69 \
    raftctl -t 1s -g keys put --if-absent k w

# ---- a group that has never run ---------------------------------------------

for id in 3 4; do : >"$RAFT_LAB/$id/groups/8"; done
raftctl -t 1s group add --on 3,4 late >/dev/null 2>&1
ok "a group with two members is registered" wait_for 30 is_listed 8
lose_files 3 8
lose_files 4 8
ok "its servers found it after their restart" raftctl -g late put k v

# ---- an empty group that has reported ---------------------------------------

raftlab kill 1 2 3 4
raftlab start 3 4
ok "after a restart, it accepts its first write without group 1" \
    raftctl -g idle put k v
end
