#!/bin/sh
# test_kafka_stuck.sh: a client that keeps using the wrong server gets a
# Metadata response without a leader, because only that frees librdkafka.
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python json)
leaders() { # SERVER REQUESTS
	timeout 120 "$python" -B "$top/tests/interop/kafka/kafka_stuck.py" \
	    "$(kafka_of "$1")" "$2"
}
knows_leader() { # SERVER
	[ "$(leaders "$1" m)" = 1 ]
}

lab -n 2 -- --kafka 127.0.0.1:0 --election 2s
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
leaders 1 m >/dev/null
for group in streams streams-2; do
	ok "server 1 becomes the only voter of $group" \
	    raftctl -t 60s -g $group demote 2
done
wait_for 60 knows_leader 1
wait_for 60 knows_leader 2

is "a consumer gets no leader after it has ignored four responses" \
    "$(leaders 2 'fm fm fm fm fm fm fm fm fm fm')" "1 1 1 1 -1 1 1 1 1 -1"
is "the same holds for a producer" \
    "$(leaders 2 'pm pm pm pm pm m')" "1 1 1 1 -1 1"
is "many refusals before one response count once" \
    "$(leaders 2 'ffffffm fm')" "1 1"
is "the count starts again if the client has followed a response" \
    "$(leaders 2 'fm fm fm fm m fm')" "1 1 1 1 1 1"
is "a client of the leader always gets the leader" \
    "$(leaders 1 'pfm pfm pfm pfm pfm pfm')" "1 1 1 1 1 1"
end
