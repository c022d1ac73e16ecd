#!/bin/sh
# test_records.sh: the internal records of a cluster are hidden from users and
# protected against writes.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
raftctl -t 20s group add orders >/dev/null
raftctl -t 20s -g orders put precious data

# ---- lists ------------------------------------------------------------------

raftctl put a 1
raftctl put z 2
is "ls prints only the keys of users" "$(raftctl ls | paste -sd ' ')" "a z"
is "ls --count and del --all -n count only the keys of users" \
    "$(raftctl ls --count) $(raftctl del --all -n)" "2 2"
is "ls raftkit/ prints the internal records" \
    "$(raftctl ls raftkit/ | paste -sd ' ')" \
    "raftkit/groups raftkit/groups/2 raftkit/groups/2/place"
delete_listed() {
	raftctl ls -0 | xargs -0 raftctl del --
}
ok "del accepts all keys that ls prints" delete_listed
ok "del accepts an empty list from ls" delete_listed
is "deleting all listed keys keeps the internal records" \
    "$(raftctl ls --count) $(raftctl ls --count raftkit/)" "0 3"

# ---- writes -----------------------------------------------------------------

echo '{"then": [{"del": {"key": "raftkit/groups/2"}}]}' >"$T/txn"
must_fail "del of an internal record exits with 77" 77 \
    raftctl del raftkit/groups
must_fail "del --prefix of internal records exits with 77" 77 \
    raftctl del --prefix raftkit/groups/
must_fail "a transaction cannot delete an internal record" 77 \
    raftctl txn "$T/txn"
must_fail "put to an internal record exits with 77" 77 \
    raftctl put raftkit/groups/2 "orders 1 removed"
is "a group keeps its data after refused writes" \
    "$(raftctl -g orders get precious)" data
must_fail "group add with an existing name exits with 1" 1 \
    raftctl group add orders
ok "group rm removes a group" raftctl group rm orders
ok "group add accepts the name of a removed group" \
    raftctl -t 20s group add orders

# ---- a group that is missing in the registry --------------------------------

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "group add rejects a name if a server has data for it" \
	    "python3-msgpack is missing"
	end
fi
jq -nc '[{members: [{id: 1, address: "unix:/p1", voter: true, in_sync: true,
    role: "leader"}], get: {value: "9", mod_rev: 1}, txn: {succeeded: true},
    list: {records: [], more: false}, status: {id: 1, group: 2}}]' >"$T/answers"
"$python" "$top/tests/common/stub.py" "$T/stub" "$(cat "$T/answers")" &
child $!
wait_for 10 test -S "$T/stub"
must_fail "group add rejects a name if a server has data for it" 1 \
    raftctl -t 10s -s "$T/stub" group add orders
like "the error for existing data names the group" \
    "$(cat "$T/err")" "*still have the data of a group 'orders'*"

# ---- keys that a user has stored with an earlier release --------------------

is "export does not warn of internal records" "$(raftctl export 2>&1)" ""
for key in app/a app/b 0000000000000001-0000; do
	RAFT_WHO=raftd "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call put "[\"raftkit/$key\", \"old\"]" >/dev/null
done
raftctl export >"$T/export"
is "export includes a user's keys below raftkit/" "$(grep -c . "$T/export")" 3
must_fail "import refuses these keys" 65 raftctl import "$T/export"
is "export raftkit/ prints these keys" \
    "$(raftctl export raftkit/ 2>&1 | grep -c '"old"')" 3
ok "del deletes such a key" raftctl del raftkit/0000000000000001-0000
ok "del --prefix deletes such keys" raftctl del --prefix raftkit/app/
is "export has no warning after the keys are deleted" \
    "$(raftctl export 2>&1)" ""

# ---- a topic partition in another group -------------------------------------

ok "group add --streams creates two groups" \
    raftctl -t 20s group add --streams here there
# Store the record of a Kafka topic with one partition in the group 'there'.
store_topic() { # [TOPIC]
	there=$(raftctl -j group ls | jq 'select(.name == "there").group')
	RAFT_WHO=raftd "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call put "[\"raftkit/topics/${1:-t}\", \"0 0 1=$there\"]" >/dev/null
}
store_topic
must_fail "append to the wrong group of a Kafka topic exits with 1" 1 \
    raftctl -t 10s -g here append t lost
like "the error for the wrong group names the right group" \
    "$(cat "$T/err")" "*in group 'there'*"
ok "append to the right group of a Kafka topic succeeds" \
    raftctl -t 10s -g there append t kept
is "tail prints an entry from the right group" \
    "$(raftctl -t 10s -g there tail t)" kept
must_fail "tail from the wrong group of a Kafka topic exits with 1" 1 \
    raftctl -t 10s -g here tail t
ok "a topic unknown to Kafka may be in any group" \
    raftctl -t 10s -g here append u x
store_topic u
raftctl -t 10s -g there append u y
raftctl -t 10s -g here append u z 2>"$T/err"
like "append names the group that Kafka clients read instead" \
    "$(cat "$T/err")" "*Kafka clients do not see*group 'there'*"
is "append continues a topic that two groups already have" \
    "$(raftctl -t 10s -g here tail u 2>/dev/null | xargs)" "x z"
raftlab down

# ---- group 1 without a leader -----------------------------------------------

echo "uid:$(id -u) admin" >"$T/access"
lab -n 2 -- --access "$T/access"
RAFT_ENDPOINTS=$(client_of 1)
export RAFT_ENDPOINTS
raftctl -t 20s group add --on 1 keys >/dev/null
raftctl -t 20s group add --on 1 --streams here there >/dev/null
# Server 1 must apply the record while group 1 has a leader.  store_topic sends
# only one request, which fails if the leader changes.
has_topic() {
	store_topic
	[ "$(raftctl -t 10s get raftkit/topics/t)" = "0 0 1=${there:-none}" ]
}
wait_for 30 has_topic
raftlab kill 2
has_no_leader() {
	raftctl -t 10s -j status | jq_true '.leader == null'
}
ok "group 1 loses its leader" wait_for 30 has_no_leader
# Print the reads and appends that a command sends, and its exit status.
requests() { # GROUP ARGS...
	raftctl --explain -t 10s -g "$@" >"$T/out" 2>"$T/err"
	echo "exit $?" | cat "$T/err" - |
	    sed -nE 's/^(get|append) took .*/\1/p; /^exit /p' | xargs
}
is "append to a key group does not read group 1" \
    "$(requests keys append t kept)" "append exit 0"
is "append to a stream group does not wait for a leader of group 1" \
    "$(requests there append t kept)" "get append exit 0"
is "tail of a stream group does not wait for a leader of group 1" \
    "$(requests there tail t) $(cat "$T/out")" "get exit 0 kept"
is "append to a topic unknown to Kafka does not wait for a leader of group 1" \
    "$(requests here append u x)" "get append exit 0"
must_fail "append to the wrong group is refused without a leader of group 1" 1 \
    raftctl -t 10s -g here append t lost

# ---- a user with access to only one topic -----------------------------------

echo "uid:$(id -u) write here t/" >"$T/access"
kill -s HUP "$(pid_of 1)"
is_refused() {
	raftctl -t 10s status
	[ $? -eq 77 ]
}
ok "a user limited to one topic has no access to group 1" \
    wait_for 30 is_refused
must_fail "a user limited to one topic cannot append in the wrong group" 1 \
    raftctl -t 10s -g here append t lost
like "the error for a limited user gives the number of the correct group" \
    "$(cat "$T/err")" "*use -g $there"
end
