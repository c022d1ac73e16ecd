#!/bin/sh
# test_limping_leader.sh: a leader hands over if its link becomes too narrow for
# the load, however long its queues are.  tests/sim/limping.c has other cases.
# long: a link counts as slow only after some seconds
# alone: the leader compares round trips, which other tests would lengthen
. "$(dirname "$0")/../../common/lib.sh"
own_network "a leader with a slow link"
needs "a leader with a slow link" iptables
ip link set lo mtu 1500
# No ordinary election may replace the leader.  After a stall of 0.3 s, the next
# batch of entries occupies the narrow links for 4 s.
export RAFT_ELECTION=6s
lab -n 3 --tcp -- --http 127.0.0.1:0
ok "the cluster is healthy" raftctl -t 30s wait healthy

loadgen run --clients 400 --rate 200 --mix put=1 --keys 1000 --time 5m \
    --value-size 2000 --timeout 1m --warmup 0s --history "$T/history" \
    --progress none >/dev/null &
load=$!
child $load
ok "the load has begun" raftctl -t 1m wait applied 400
sick=$(leader)
other=$((sick % 3 + 1))
pages=$(patient status --all -j |
    jq -r "select(.id != $sick) | \"http://\(.http)/metrics\"")

# After the handover, only the link from the next leader stays full.
is_reported() { # 0|1
	# shellcheck disable=SC2086 # into words
	[ "$(curl -s $pages | sed -n "s/^raftd_peer_slow{peer=\"$sick\"} //p" |
	    sort | tail -n 1)" = "$1" ]
}
doctor_names_server() {
	raftctl -t 10s doctor -j >"$T/doctor"
	jq -se "any((.ok | not) and .what == \"server $sick\" and
	    (.detail | test(\"^sick\")))" "$T/doctor"
}

ok "the link is not slow at first" is_reported 0
ok "the leader's links become narrow" \
    faults rate "$sick|$other,$((other % 3 + 1))" 500kbit
ok "the metrics name the link" wait_for 60 is_reported 1
ok "the leader hands over" wait_for 60 \
    grep -q 'event=handover .*reason="slow links"' "$RAFT_LAB/$sick.log"
# The packets that the narrow links have queued can take 20 s to arrive.
ok "another server leads, and marks the slow one" wait_for 60 \
    members_show "any(.id == $sick and .role == \"follower\" and .limping)"
ok "doctor calls the server sick" wait_for 60 doctor_names_server ||
    show "$T/doctor"

ok "the fault ends" faults heal
ok "the link is quick again" wait_for 60 is_reported 0
kill $load
wait $load
ok "no client has got a wrong response" loadgen check "$T/history"
ok "the servers have the same state" same_hash
end
