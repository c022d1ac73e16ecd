#!/bin/sh
# test_kafka_block.sh: producers and consumers of librdkafka wait during a
# block, lose nothing, and continue by themselves.
# long: needs a current librdkafka
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/interop/kafka/kafka_consumers.sh"

lab -n 1 -- --kafka 127.0.0.1:0
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
run_consumers "all clients continue after the block" 200 kafka_block.py \
    "$(kafka_of 1)"
is "nothing is written or read during the block" "$(result .early)" 0
is "idempotent producers deliver each record" "$(result .errors)" "[]"
is "both kinds of groups read exactly these records" \
    "$(result .complete)" "[true,true,true]"
end
