#!/bin/sh
# test_kafka_topic_ids.sh: late calls for a deleted topic leave its successor
# alone, also for an early record, and after a restart or a restore.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
small_segments

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "IDs of topics" "python3-msgpack is missing"
	end
fi
export RAFT_ENDPOINTS="unix:$T/d/raftd.sock" RAFT_TIMEOUT=30s
serve() {
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --kafka 127.0.0.1:0 2>>"$T/log" &
	server=$!
	child $server
	raftctl wait healthy >/dev/null
	wait_for 60 raftctl -t 10s -g streams wait healthy
}
stop() {
	raftctl -g streams snapshot >/dev/null
	kill "$server"
	wait "$server"
}
kafka() { # EXPRESSION: evaluate it with the client `c` of kafka_raw.py
	PYTHONPATH=$top/tests/interop/kafka "$python" -c "
from kafka_raw import *
broker = sys.argv[1]
c = Client(broker)
print($1)" "$(raftctl status -j | jq -r .kafka)"
}
produce() { # print the error and the offset of a new record
	kafka '*produce(c, "t", [1])[1:3]'
}
accepts_record() {
	produce | grep -q '^0 '
}
topic_id() {
	raftctl -j get raftkit/topics/t | jq -r .create_rev
}
call() { # METHOD PARAMS
	RAFT_GROUP=streams "$python" "$top/tests/common/rpc.py" \
	    "$RAFT_ENDPOINTS" call "$@" 2>&1
}
replace_with_id() {
	old=$(topic_id)
	kafka 'delete(broker, "t"), create(c, "t")' >/dev/null
	[ -n "$(topic_id)" ] &&
	    call stream.trim "[\"t\", 0, 0, {\"topic_id\": $old}]" |
	    grep -q 'this ID was deleted'
}
check_late_calls() { # WHEN
	ok "$1, the new topic accepts records" wait_for 60 accepts_record
	next=$(kafka 'end_offset(broker, "t")')
	like "$1, a late append is refused" \
	    "$(call stream.append "[\"t\", 0, \"x\", {\"topic_id\": $old}]")" \
	    "*this ID was deleted*"
	like "$1, a late deletion has no effect" \
	    "$(call stream.delete "[\"t\", {\"topic_id\": $old}]")" \
	    '*"deleted": 0*'
	is "$1, the new topic continues" "$(produce)" "0 $next"
}

serve
# Early releases wrote this record, and sent no ID to the group.
RAFT_WHO=raftd "$python" "$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" \
    call put '["raftkit/topics/t", "604800000 0 1=2"]' >/dev/null
call stream.create '["t", [0], {"retention_ms": 604800000}]' >/dev/null
call append '["t", ["early"], {}]' >/dev/null
first=$(topic_id)
stop

serve
is "a topic of an early release continues" "$(produce)" "0 1"
is "that topic keeps its ID" "$(topic_id)" "$first"
ok "the ID of a deleted topic is refused" replace_with_id
check_late_calls "after the deletion"
id=$(topic_id)
stop

serve
check_late_calls "after a restart"
raftsnap save --streams "$T/backup"
is "deletions of topics cause no warning" "$(grep ': warning' "$T/log")" ""

# Delete the topic only in its group, as if group 1 had lost the deletion.
warns_of_refusal() {
	produce >/dev/null
	grep -q "topic 't' refuses writes.*raftctl topic rm" "$T/log"
}
raftctl group add --streams other >/dev/null
call stream.delete "[\"t\", {\"topic_id\": $id}]" >/dev/null
RAFT_GROUP=other "$python" "$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" \
    call stream.create '["t", [0], {}]' >/dev/null
like "topic ls warns of a topic that Kafka clients cannot see" \
    "$(raftctl topic ls 2>&1)" "*'t' in group 'other' is hidden from Kafka*"
ok "the server warns of a topic that refuses all writes" \
    wait_for 60 warns_of_refusal
ok "the server warns of the hidden topic" \
    wait_for 60 grep -q "'t' in group 'other' is hidden from Kafka" "$T/log"
ok "the advice works" raftctl -g streams topic rm t
stop

# Like a recovery, the gap of a restore would forget the deleted IDs.
restore_cluster "$T/backup" new 1 --reuse-offsets >/dev/null
start_restored new --kafka 127.0.0.1:0
RAFT_ENDPOINTS=$restored
is "a backup keeps the ID" "$(topic_id)" "$id"
check_late_calls "after a restore"
stop_restored
end
