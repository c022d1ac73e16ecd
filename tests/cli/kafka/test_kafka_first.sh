#!/bin/sh
# test_kafka_first.sh: raftd --kafka handles the first request of a client that
# does not retry: during the start of a cluster, for a new topic, and after a
# change of the leader.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python kafka)
if [ -z "$python" ]; then
	skip "first requests of clients of Kafka" \
	    "python3-kafka is not installed"
	end
fi

# With the long election timeout, a short stall does not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --kafka-partitions 2 --election 2s
brokers=$(kafka_of 1 2 3)
timeout 400 "$python" "$top/tests/interop/kafka/kafka_first.py" "$brokers" \
    >"$T/first" 2>"$T/err"
is "all 62 first requests succeed without a retry" \
    "$(tail -n 1 "$T/first")" "62 of 62" ||
    show "$T/first" "$T/err"
end
