#!/bin/sh
# test_kafka_old.sh: python3-kafka with old protocol versions works with raftd
# --kafka.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# With the long election timeout, a short stall does not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --kafka-partitions 2 --election 2s
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
brokers=$(kafka_of 1 2 3)

python=$(find_python kafka)
if [ -n "$python" ]; then
	is "python3-kafka writes and reads with old protocol versions" \
	    "$(timeout 100 "$python" \
	    "$top/tests/interop/kafka/kafka_old.py" "$brokers" 2>"$T/err" |
	    tail -n 1)" "all is read" || show "$T/err"
else
	skip "python3-kafka writes and reads with old protocol versions" \
	    "python3-kafka is not installed"
fi
end
