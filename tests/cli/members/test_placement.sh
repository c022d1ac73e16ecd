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
	    role: (if . == $leader then "leader" else "follower" end)}]' \
	    --args "$@"
}
# stub NAME MEMBERS OTHERS: start a stub server with one group per letter of
# NAME.  MEMBERS lists its successive responses to the method members.  OTHERS
# lists its successive responses to other methods.
stub() {
	jq -nc --arg names "$1" --argjson members "$2" --argjson more "$3" '
	    ($names / "" | to_entries | map({key: "raftkit/groups/\(.key + 2)",
		value: "\(.value) 1 1=unix:/p1,2=unix:/p2,3=unix:/p3"})) as $g |
	    [range([($members, $more) | length] | max) as $i |
		{get: {value: "9", mod_rev: 1}, list: {records: $g, more: false},
		 txn: {succeeded: true}, members: ($members[$i] // $members[-1])}
		+ ($more[$i] // $more[-1])]' >"$T/answers"
	"$python" "$top/tests/common/stub.py" "$T/$1" "$(cat "$T/answers")" &
	child $!
	wait_for 10 test -S "$T/$1"
}

# Server 1 leads all three groups.  The first transfer fails.
stub abc "[$(members 1 1 2 3)]" '[{"transfer":"CONDITION: out of reach"},
    {"transfer":{"leader":2,"term":3}}]'
must_fail "balance exits with 1 if a leader cannot be moved" 1 \
    raftctl -j -t 10s -s "$T/abc" group balance
is "balance moves the other leaders after a failed transfer" \
    "$(jq -c 'select(.step) | [.step, .group, .to]' "$T/out" | paste -sd ' ')" \
    '["transfer","a",2] ["transfer","b",2] ["transfer","c",3]'
is "the error names the group whose leader was not moved" \
    "$(jq -r .error.message "$T/err")" \
    "group 'a': out of reach"

# Server 4 has no replica of the two groups and refuses both.
all=$(members 1 1 2 3 4) a=$(members 1 1 2 3) b=$(members 2 1 2 3)
stub de "[$all,$a,$b,$all,$all,$all,$all,$all,$a,$b]" \
    '[{"member.change":"CONDITION: it has no room"}]'
must_fail "balance exits with 1 if a server refuses its replicas" 1 \
    raftctl -t 10s -s "$T/de" group balance
is "balance tries each refused replica once and names its group" \
    "$(grep -o "group '.'\|it has.*" "$T/err" |
    paste -sd ' ')" \
    "group 'e' it has no room group 'd' it has no room"

# balance cannot plan the changes of a group if the members request fails.
mute='"DENIED: as the test wants it"'
stub fg "[$a,$mute,$a,$a,$mute,$a]" '[{}]'
must_fail "balance exits with 77 if a group denies the members request" 77 \
    raftctl -t 10s -s "$T/fg" group balance
like "the error of balance names the group that denied the request" \
    "$(cat "$T/err")" "*group 'f'*as the test*"

# A server that has just exited still appears healthy for a moment.
five=$(members 1 1 2 3 4 5 | jq -c '.[3].link_error = "Connection refused"')
stub h "[$five,$a]" '[{}]'
is "grow places no replica on an unreachable server" \
    "$(raftctl -j -t 10s -s "$T/h" group grow -n h | jq -c .to)" 5

end
