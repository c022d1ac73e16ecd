#!/bin/sh
# test_backup_whole.sh: without options, save and restore bring back everything
# that a destroyed cluster had, and each consumer gets each new record.
# no-tls: the restored servers have no certificates
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
. "$top/tests/common/whole_cluster.sh"
small_segments

python=$(find_python confluent_kafka)
if [ -z "$python" ] || ! command -v kcat >/dev/null; then
	skip "a whole backup" "python3-confluent-kafka or kcat is missing"
	end
fi
cd "$T" || exit 71
export RAFT_TIMEOUT=60s
commit() { # GROUP OFFSET
	"$python" "$top/tests/interop/kafka/kafka_topics.py" "$brokers" \
	    commit "$1" orders 0 "$2"
}
consume() { # TOPIC OFFSET [GROUP]
	kafka_client -C -t "$1" -p 0 -o "$2" -e -X fetch.wait.max.ms=10 \
	    -X auto.offset.reset=error ${3:+-X "group.id=$3"} 2>&1
}

lab -n 3 -- --kafka 127.0.0.1:0
ok "the cluster becomes healthy" raftctl wait healthy
brokers=$(kafka_of 1 2 3)
fill_cluster
commit current 30
ok "save needs no option" raftsnap -t 60s save backup
ok "verify accepts the backup" raftsnap verify backup
outrun_backup
seq 20 | kafka_client -P -t later -p 0
raftlab down

ok "restore needs no option" restore_cluster backup new 3
start_restored new --kafka 127.0.0.1:0
export RAFT_ENDPOINTS="$restored"
brokers=$(restored_brokers)
is "a consumer in the gap waits for records" "$(consume orders 50)" ""
check_restored
is "a consumer group at the start of the gap gets each new record" \
    "$(consume orders stored current)" "$(seq 51 80)"
commit ahead 50
is "so does one in the gap" "$(consume orders stored ahead)" "$(seq 51 80)"
seq 51 80 | kafka_client -P -t later -p 0
is "so does a consumer of a topic that the backup lacks" \
    "$(consume later 20)" "$(seq 51 80)"
is "the gaps do not count as records" \
    "$(raftctl topic ls | jq -r 'select(.topic | test("/") | not) |
    "\(.topic) \(.records)"' | xargs)" "later 30 news 60 orders 60 web 60"
raftctl lease revoke "$whole_lease"
must_fail "a key still ends with its lease" 1 raftctl get whole/leased
stop_restored
end
