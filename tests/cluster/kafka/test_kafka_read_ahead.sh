#!/bin/sh
# test_kafka_read_ahead.sh: a server reads ahead only for a consumer that reads
# in order, and compaction and retention during the read give no wrong bytes.
# check-all: waits for a compaction and for retention
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

lab -n 1 -- --kafka 127.0.0.1:0 --cache 64K --scrub 0s
ok "the server becomes healthy" raftctl -t 20s wait healthy
python=$(find_python msgpack)
broker=$(kafka_of 1)
consume() { # CASE [ARGUMENT...]
	name=$1
	shift
	timeout 100 "$python" -B "$top/tests/interop/kafka/kafka_read_ahead.py" \
	    "$name" "$broker" "$@" 2>"$T/err" || show "$T/err"
}
lacks_warning() {
	! grep -q event=kafka.unshared "$RAFT_LAB/1.log"
}

is "a producer writes a backlog" "$(consume write)" 200
group=$(sed -n 's/.*event=group.start group=2.* pid=\([0-9]*\).*/\1/p' \
    "$RAFT_LAB/1.log" | tail -n 1)
is "a single request reads nothing ahead" \
    "$(consume count_reads "$group" 1)" 1
is "two requests in order read one response ahead" \
    "$(consume count_reads "$group" 2)" 3
is "another client gets its records without the shared buffer" \
    "$(consume other_client "$RAFT_LAB/1.sock")" True
is "a record that was read ahead and then deleted is not sent" \
    "$(consume trim "$RAFT_LAB/1.sock")" "(None, 1)"
is "a consumer gets right records during a compaction" \
    "$(consume compact)" True
is "a consumer gets right records until they expire" "$(consume expire)" True
ok "the server has not warned of missing buffers" lacks_warning
raftlab down

# The memory counts as a file, and has more than 32 MiB.
ulimit -f 30000
lab -n 1 -- --kafka 127.0.0.1:0
ok "a server without shared buffers says so" \
    wait_for 20 grep -q 'level=warn event=kafka.unshared' "$RAFT_LAB/1.log"
end
