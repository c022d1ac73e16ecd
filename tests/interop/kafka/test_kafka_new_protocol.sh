#!/bin/sh
# test_kafka_new_protocol.sh: consumers of a current librdkafka with
# group.protocol=consumer join, leave and die while the coordinator fails.
# long: the session of a dead consumer lasts 45 seconds
# seconds: 400 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/interop/kafka/kafka_consumers.sh"

# A server restarts on its first port.  Other tests could take that port on
# 127.0.0.1 in the meantime.  A short stall must not change a leader.
lab -n 3 -- --kafka 127.0.0.94:0 --election 2s
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
keep_kafka_ports 1 2 3
ok "the leaders are balanced" "$top/tests/interop/kafka/kafka_balanced.sh"

run_consumers "all consumers get their partitions" 360 kafka_new_protocol.py \
    "$(kafka_of 1)" "$(kafka_of 2)" "$(kafka_of 3)"

whole='{"commits":true,"skipped":0,"twice":0}'
is "a join takes one partition from each consumer, and stops no other" \
    "$(result .moved)" "[1,1]"
is "a consumer keeps its partitions when the coordinator fails" \
    "$(result .lost)" 0
is "the commit of an expelled consumer is refused" "$(result .stalled)" \
    '"refused"'
is "no record is skipped, or committed by two consumers" \
    "$(result .faults)" "$whole"
is "a rolling restart changes the protocol in both directions" \
    "$(result .kinds)" '["consumer","consumer","consumer","classic"]'
is "these restarts keep the offsets" "$(result .rolling)" "$whole"
is "a static member with a pattern commits offsets in transactions" \
    "$(result .txn)" "$whole"
end
