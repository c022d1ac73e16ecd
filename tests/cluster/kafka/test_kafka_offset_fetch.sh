#!/bin/sh
# test_kafka_offset_fetch.sh: a consumer of librdkafka neither stops nor skips
# records if its first request for the committed offsets fails.  A known gap
# remains: the library can stop reading if its connection breaks while its
# assignment changes.
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka)
if [ -z "$python" ]; then
	skip "committed offsets" "python3-confluent-kafka is missing"
	end
fi
step() { # STEP
	"$python" -B "$top/tests/interop/kafka/kafka_offset_fetch.py" "$1" \
	    "$(kafka_of 1)" "$(kafka_of 2)" "$(kafka_of 3)" 2>&1
}

# A short stall must not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --election 2s
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
is "a consumer gets its offsets after a transaction" "$(step pending)" ok
is "other clients get only the error of the group" "$(step others)" ok
is "offsets belong to the topic that another server has created again" \
    "$(step recreated)" ok
is "a consumer gets its offsets from the new coordinator" "$(step moved)" ok
end
