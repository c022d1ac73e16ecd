#!/bin/sh
# test_kafka_rolling.sh: five slow Kafka consumers keep their partitions during
# a rolling restart of all servers, and handle each record once.
# long: each record takes 8 seconds
# seconds: 300 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

if ! python=$(find_python confluent_kafka); then
	skip "slow consumers during a rolling restart" \
	    "python3-confluent-kafka is not installed"
	end
fi

# Each server restarts on its first port.  Other tests could take that port on
# 127.0.0.1 in the meantime.
lab -n 3 -- --kafka 127.0.0.93:0
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
keep_kafka_ports 1 2 3
brokers=$(kafka_of 1 2 3)

: >"$T/out"
timeout 280 "$python" "$top/tests/interop/kafka/kafka_slow_group.py" "$brokers" \
    "$T/stop" >"$T/out" 2>"$T/err" &
group=$!
child $group
has_handled() { # COUNT
	[ "$(grep -c handled "$T/out")" -ge "$1" ]
}
for i in 1 2 3; do
	wait_for 60 has_handled $(($(grep -c handled "$T/out") + 1))
	ok "server $i restarts while the consumers work" restart_in_turn $i
done
: >"$T/stop"
wait $group
is "the consumers exit with 0" $? 0 || show "$T/err"

result() { # FILTER
	tail -n 1 "$T/out" | jq -c "$1"
}
is "each consumer gets one partition" "$(result .owners)" \
    "[[0],[1],[2],[3],[4]]"
is "no partition changes its owner" "$(result .changes)" 0 || show "$T/err"
is "no commit is refused" "$(result .refused)" "[]"
is "each record is handled once" "$(result .once)" true
is "the committed offsets match the handled records" \
    "$(result .committed)" true
end
