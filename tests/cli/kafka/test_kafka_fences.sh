#!/bin/sh
# test_kafka_fences.sh: delayed requests of Kafka's transactions and consumer
# groups have no effect.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,kafka,msgpack)
if [ -z "$python" ]; then
	skip "fences" "python3-kafka or python3-confluent-kafka is missing"
	end
fi
export RAFT_ENDPOINTS="$T/d/raftd.sock"
serve() {
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --kafka 127.0.0.1:0 2>>"$T/log" &
	server=$!
	child $server
	raftctl -t 20s wait healthy >/dev/null
	wait_for 60 raftctl -t 10s -g streams wait healthy
	broker=$(raftctl -t 20s status -j | jq -r .kafka)
}
step() { # STEP [ARGUMENT]
	SOCKET="unix:$RAFT_ENDPOINTS" \
	    KAFKA_PID=$(pgrep -P "$server" -x raftd-kafka) "$python" \
	    "$top/tests/interop/kafka/kafka_fences.py" "$broker" "$@" 2>&1
}

serve
is "transaction version 2 is finalized" "$(step feature)" ok
is "a transaction gets the record of an early release" "$(step begin_early)" ok
raftctl -t 10s -g streams snapshot >/dev/null
kill "$server"
wait "$server"
serve
is "that transaction continues" "$(step continue_early)" ok

pids=
for name in late_write late_end many_targets epochs parallel zombie overflow \
    timeout java_timeout ended_after_check reused_sequence; do
	step $name >"$T/$name" &
	child $!
	pids="$pids $!"
done
# shellcheck disable=SC2086
wait $pids
passed() { # STEP DESCRIPTION
	is "$2" "$(cat "$T/$1")" ok
}
passed late_write "a write needs a partition or group of the open transaction"
passed reused_sequence "a new batch is not dropped as a copy of an aborted one"
passed late_end "a delayed EndTxn on an old connection ends no transaction"
passed many_targets "a transaction can have more partitions than are listed"
passed epochs "each transaction has its own epoch, and EndTxn can be repeated"
passed parallel "parallel writes begin one transaction"
passed zombie "a fenced producer does not learn the new epoch"
passed overflow "the end of the last epoch returns a new producer ID"
passed timeout "a producer can abort after a timeout, and gets the new epoch"
passed java_timeout "after a timeout, Java is treated as fenced"
passed ended_after_check "a timeout during a write causes the same errors"

is "the write of a client that gave up during a stall is dropped" \
    "$(step stalled_write)" ok
# No group has members yet, so no other write raises the fence.
for kind in empty stable; do
	is "a commit of the previous process is refused: $kind group" \
	    "$(step restart $kind)" ok
done
for kind in left static deleted; do
	is "a former member's delayed commit is refused: $kind" \
	    "$(step late_commit $kind)" ok
done
is "a member's overtaken commit is repeated" "$(step overtaken)" ok
is "a member that a later coordinator has removed cannot commit" \
    "$(step superseded)" ok
is "commits and deletions of offsets are checked as in Kafka" \
    "$(step checks)" ok
end
