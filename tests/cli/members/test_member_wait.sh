#!/bin/sh
# test_member_wait.sh: raftctl demote and remove refuse a change that would
# leave no reachable majority.  With -w they wait until the missing server is
# back.
. "$(dirname "$0")/../../common/lib.sh"

# The long election timeout keeps the leader during a short stall.
lab -n 3 -- --election 2s
raftctl -t 30s wait healthy
leads=$(leader)
others=$(printf '1\n2\n3\n' | grep -vx "$leads")
away=$(echo "$others" | head -n 1)
one=$(echo "$others" | tail -n 1)

# Kill a follower and wait until the leader notices, after an election timeout.
lose() {
	raftlab kill "$away" && wait_for 30 sh -c 'raftctl members -j |
	    jq -se "any(.[]; .id == $1 and .contact_ms > 2000)"' - "$away"
}
waits() { # COMMAND...
	lose
	: >"$T/waits"
	raftctl -t 100s "$@" 2>"$T/waits" &
	waiter=$!
	child $waiter
	wait_for 30 grep -q 'waiting: unsafe' "$T/waits" &&
	    raftlab start "$away" && wait $waiter
}
refused() { # COMMAND...
	lose
	raftctl -t 10s "$@"
	refused_status=$?
	raftlab start "$away" && raftctl -t 60s wait healthy &&
	    return $refused_status
}
is_voter() { # ID
	raftctl members -j | jq -se "any(.[]; .id == $1 and .voter)"
}
for command in demote remove; do
	must_fail "$command that would lose the majority exits with 1" 1 \
	    refused $command "$one"
	ok "$command -w waits until the missing server is back" \
	    waits $command -w "$one"
	must_fail "the server has no vote after $command -w" 1 is_voter "$one"
	[ $command = remove ] ||
	    ok "promote restores the vote after $command -w" \
	        raftctl -t 60s promote -w "$one"
done
end
