#!/bin/sh
# test_kafka_fetch.sh: raftd --kafka with many consumers of large records, and
# with a consumer of many partitions.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# With the low limit, a few large replies would exceed it.
lab -n 1 -- --kafka 127.0.0.1:0 --client-output 4M
ok "the server becomes healthy" raftctl -t 20s wait healthy
broker=$(kafka_of 1)
python=$(find_python json)
fetch() { # CASE COUNT
	timeout 200 "$python" -B "$top/tests/interop/kafka/kafka_fetch.py" "$1" \
	    "$broker" "$2" 2>"$T/err" || show "$T/err"
}

is "40 waiting consumers get a record of 900 KB" "$(fetch crowd 40)" 40
is "30 pipelined responses have short and long batches" "$(fetch mixed 30)" 30
is "ListOffsets finds a large batch 40 times by its time" \
    "$(fetch times 40)" "(40, {(0, 0)})"
is "30 clients get 1 MB of committed offsets each" "$(fetch offsets 30)" 30
is "raftd closes none of its own connections" \
    "$(raftlab logs | grep -c event=client.slow)" 0

is "a Fetch reports all 300 partitions" "$(fetch wide 300)" 300
is "idle partitions have their offsets" "$(fetch idle 300)" \
    "{(300, (0, 0, 0, 0))}"
is "a consumer sees each write, trim and deletion at once" \
    "$(fetch wake 300)" "7:0:0:1 7:0:0:2 3:0:0:1 7:0:2:2 error"
end
