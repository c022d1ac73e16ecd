#!/bin/sh
# test_placement.sh: raftctl group balance and grow when some changes fail.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "group balance and grow" "python3-msgpack is missing"
	end
fi

# members LEADER ID...: print a response to the method members.
members() {
	leader=$1
	shift
	jq -nc --argjson leader "$leader" '[$ARGS.positional[] | tonumber | {
	    id: ., address: "unix:/p\(.)", voter: true, in_sync: true,
	    can_lead: true, working: true, halves: 1,
	    role: (if . == $leader then "leader" else "follower" end)}]' \
	    --args "$@"
}
# mock NAME SERVERS GROUP...: start a mock server with one group per letter of
# NAME.  SERVERS are the members of group 1, and each GROUP has the responses of
# a group.  The groups have no record of their replicas, so raftctl takes the
# steps itself.
mock() {
	name=$1 servers=$2
	shift 2
	"$python" "$top/tests/cli/members/mock_groups.py" "$T/$name" "$(jq -nc \
	    --arg names "$name" --argjson servers "$servers" '
	    ($names / "" | to_entries | map({key: "raftkit/groups/\(.key + 2)",
		value: "\(.value) 1 1=unix:/p1,2=unix:/p2,3=unix:/p3"})) as $g |
	    [{get: [{value: "9", mod_rev: 1}],
		list: [{records: $g, more: false}],
		txn: [{succeeded: true}], members: [$servers]},
		$ARGS.positional[]] |
	    with_entries(.key |= "\(. + 1)")' --jsonargs "$@")" &
	child $!
	wait_for 10 test -S "$T/$name"
}
# group MEMBERS [METHOD RESPONSE]: print the responses of a group.
group() {
	printf '{"members": [%s], "%s": [%s]}' "$1" "${2-}" "${3-}"
}
error() { # CODE MESSAGE
	printf '{"code": "%s", "message": "%s"}' "$1" "$2"
}
a=$(members 1 1 2 3) b=$(members 2 1 2 3)

# Server 1 leads all three groups.  The first transfer fails.
moved=$(group "$a" transfer '{"leader": 2, "term": 3}')
mock abc "$a" "$(group "$a" transfer "$(error CONDITION 'out of reach')")" \
    "$moved" "$moved"
must_fail "balance exits with 1 if a leader cannot be moved" 1 \
    raftctl -j -t 10s -s "$T/abc" group balance
is "balance moves the other leaders after a failed transfer" \
    "$(jq -c 'select(.step) | [.step, .group, .to]' "$T/out" | paste -sd ' ')" \
    '["transfer","a",2] ["transfer","b",2] ["transfer","c",3]'
is "the error names the group whose leader was not moved" \
    "$(jq -r .error.message "$T/err")" \
    "group 'a': out of reach"

# Server 4 has no replica of the two groups and refuses both.
full=$(error CONDITION 'it has no room')
mock de "$(members 1 1 2 3 4)" "$(group "$a" member.change "$full")" \
    "$(group "$b" member.change "$full")"
must_fail "balance exits with 1 if a server refuses its replicas" 1 \
    raftctl -t 10s -s "$T/de" group balance
is "balance tries each refused replica once and names its group" \
    "$(grep -o "group '.'\|it has.*" "$T/err" |
    paste -sd ' ')" \
    "group 'e' it has no room group 'd' it has no room"

# balance cannot plan the changes of a group if the members request fails.
mock fg "$a" "$(group "$(error DENIED 'as the test wants it')")" "$(group "$a")"
must_fail "balance exits with 77 if a group denies the members request" 77 \
    raftctl -t 10s -s "$T/fg" group balance
like "the error of balance names the group that denied the request" \
    "$(cat "$T/err")" "*group 'f'*as the test*"

# The leader has lost its connection to server 4.
mock h "$(members 1 1 2 3 4 5 | jq -c '.[3] += {in_sync: false,
    link_error: "Connection refused"}')" "$(group "$a")"
is "grow places no replica on an unreachable server" \
    "$(raftctl -j -t 10s -s "$T/h" group grow -n h | jq -c .to)" 5

end
