#!/bin/sh
# test_stop_with_cut.sh: a leader cannot stop while its followers do not reach
# each other, and all commands and the metrics say so.
# long: each refusal waits for an election timeout
. "$(dirname "$0")/../../common/lib.sh"
own_network "a stop while a link is cut"
needs "a stop while a link is cut" iptables
export RAFT_ELECTION=4s RAFT_TIMEOUT=60s
lab -n 3 --tcp -- --http 127.0.0.1:0
raftctl group add orders >/dev/null

# Print the groups that forbid the stop of a server.
obstacles() { # ID
	raftctl health -j --can-stop "$1" |
	    jq -r 'select(.ok | not).what' | xargs
}
# Print the servers that the group orders can lose, according to each source.
counts() {
	{
		raftctl doctor -j |
		    sed -n 's/.*orders can .* loss of \([0-9]*\).*/\1/p'
		raftctl group ls -j | jq .can_lose_servers
		curl -s "http://$(raftctl -s "$(client_of 1)" status -j |
		    jq -r .http)/groups/metrics" |
		    sed -n 's/^raftd_failures_tolerated.*"orders".* //p'
	} | xargs
}
# Print the links of each member, from `members` and from `group ls`.
count_links() {
	{ raftctl -g orders members -j && raftctl group ls -j; } |
	    jq '(.members[]? // .).links | length' | xargs
}
has_only_leader_links() {
	[ "$(count_links)" = "2 1 1 2 1 1" ]
}

raftctl wait healthy && raftctl transfer 1 && raftctl -g orders transfer 1
ok "the leader of a new cluster can stop" raftctl health --can-stop 1
is "doctor, group ls and the metrics agree" "$(counts)" "1 1 1"

for fault in "cut 2 3" "oneway 3 2"; do
	# shellcheck disable=SC2086 # words
	faults $fault >/dev/null
	is "$fault: the leader cannot stop, even at once" "$(obstacles 1)" \
	    "group 1 group orders"
	is "$fault: a follower can" "$(obstacles 2)" ""
	ok "$fault: the leader learns of it" wait_for 60 has_only_leader_links
	is "$fault: the group can lose no server" "$(counts)" "0 0 0"
	like "$fault: wait names the link" \
	    "$(raftctl -t 1s wait --can-stop 1 2>&1)" \
	    "*server 2 has no working link to server 3*"
	faults heal --reset >/dev/null
	ok "$fault: wait ends after the repair" raftctl wait --can-stop 1
done
raftlab stop 1
ok "the followers then take over" raftctl -g orders put fruit fig
end
