#!/bin/sh
# test_kafka_node.sh: kafka-node, a client without support for record batches,
# works with raftd --kafka.
# long: needs a client from npm
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# With the long election timeout, a short stall does not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --kafka-partitions 2 --election 2s
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
brokers=$(kafka_of 1 2 3)

if npm_packages; then
	# This client exits with an error if a leader changes.
	ok "the leaders are balanced before kafka-node starts" \
	    "$top/tests/interop/kafka/kafka_balanced.sh"
	is "a group of kafka-node reads all records that it wrote" "$(
	    timeout 60 node \
		"$top/tests/interop/kafka/kafka_node.js" "$brokers" node 2000 \
		2>"$T/err")" 2000 || show "$T/err"
else
	skip "kafka-node" "it is not installed"
fi
end
