#!/bin/sh
# test_kafka_joins.sh: consumers of both protocols and of two versions of
# librdkafka join while their coordinator is transferred, drained and killed.
# long: it needs a current librdkafka, and has six rebalances
# seconds: 300 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/interop/kafka/kafka_consumers.sh"
small_segments

# The fourth server takes the drained replicas.  Other tests could take the port
# of the killed server on 127.0.0.1.  A short stall must not change a leader.
lab -n 4 -- --kafka 127.0.0.97:0 --election 2s
ok "the cluster becomes healthy" raftctl -t 60s wait healthy

run_consumers "each consumer reads again by itself after each fault" 270 \
    kafka_joins.py "$(kafka_of 1)" "$(kafka_of 2)" "$(kafka_of 3)" \
    "$(kafka_of 4)"
is "no group skips a record" "$(result '[.[]]')" "[0,0,0,0]"
end
