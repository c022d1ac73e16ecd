#!/bin/sh
# test_kafka.sh: consumer groups of python3-kafka and kafkajs work with raftd
# --kafka while consumers join and leave and a leader is killed.
# long: consumers join and leave for a minute
# seconds: 400 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

# With the long election timeout, a short stall does not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --kafka-partitions 6 --election 2s
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
brokers=$(kafka_of 1 2 3)
find_leader() { # set $leader to the leader of the group 'streams'
	leader=$(raftctl -t 10s group ls -j |
	    jq 'select(.name == "streams").leader')
	[ "$leader" -gt 0 ]
}
ok "the group 'streams' has a leader" wait_for 60 find_leader

# ---- python3-kafka ----------------------------------------------------------

python=$(find_python kafka)
group() { # TOPIC
	timeout 300 "$python" "$top/tests/interop/kafka/kafka_group.py" "$brokers" \
	    "$1" 20000 20 >"$T/$1" 2>"$T/$1.err"
}
judge() { # TOPIC NAME
	is "$2: all records are acknowledged" "$(jq .acked "$T/$1")" 20000 ||
	    show "$T/$1.err"
	is "$2: the group reads all records" \
	    "$(jq .seen "$T/$1")" 20000 || show "$T/$1.err"
	note "$(cat "$T/$1")"
}
if [ -n "$python" ]; then
	group calm
	judge calm "five consumers join and leave"
	group killed &
	group=$!
	child $group
	acked() {
		kcat -b "$brokers" -C -t killed -o beginning -c 1 -e -q
	}
	wait_for 60 acked
	wait_for 60 find_leader
	raftlab kill "$leader"
	ok "the group 'streams' has a leader after a kill" \
	    wait_for 60 raftctl -t 5s -g streams members
	raftlab start "$leader"
	wait $group
	judge killed "consumers join and leave, leader killed"
else
	skip "python3-kafka" "it is not installed"
fi

# ---- kafkajs ----------------------------------------------------------------

if npm_packages; then
	ok "the leaders are balanced before kafkajs starts" \
	    "$top/tests/interop/kafka/kafka_balanced.sh"
	brokers=$(raftctl -t 20s status -j | jq -r .kafka)
	ok "the kafkajs client exits with 0" \
	    sh -c 'timeout 120 node "$2" "$3" js 2000 >"$1/js"' _ "$T" \
	    "$top/tests/interop/kafka/kafka.js" "$brokers"
	is "kafkajs creates a topic, reads and commits all, and deletes it" \
	    "$(cat "$T/js")" '{"created":true,"seen":2000,"committed":2000,"grouped":true,"left":false}'
else
	skip "kafkajs" "it is not installed"
fi
end
