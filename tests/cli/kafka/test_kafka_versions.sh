#!/bin/sh
# test_kafka_versions.sh: all versions of the requests for records and topics,
# and the IDs that clients get for topics.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
small_segments

python=$(find_python json)
export RAFT_ENDPOINTS="unix:$T/d/raftd.sock" RAFT_TIMEOUT=30s
run_case() { # CASE [ARGUMENT]
	timeout 120 "$python" -B "$top/tests/interop/kafka/kafka_versions.py" \
	    "$1" "$(raftctl status -j | jq -r .kafka)" ${2:+"$2"} 2>&1
}
serve() { # [OPTION...]
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --kafka 127.0.0.1:0 "$@" 2>>"$T/log" &
	server=$!
	child $server
	raftctl wait healthy >/dev/null
	wait_for 60 raftctl -t 10s -g streams wait healthy
}
stop() {
	kill "$server"
	wait "$server"
}

serve
raftctl -g streams append plain value >/dev/null
id=$(run_case uuid_of plain)
like "a topic of raftctl has an ID" "$id" "00000000*[1-9a-f]*"
is "all versions are offered" "$(run_case offered)" "[]"
is "batches have the leader epoch 0" "$(run_case epoch plain)" 0
is "Metadata has the epoch of the batches up to version 9" \
    "$(run_case epochs plain)" "[0, 0, 0, -1, -1, -1, -1]"
is "each version writes, finds and reads records" "$(run_case records)" ok
is "each version creates, describes and deletes topics" "$(run_case topics)" ok
is "DescribeCluster agrees with Metadata" "$(run_case racks)" "[None]"
is "a partition with a leader needs no election" "$(run_case elections)" ok
is "there are no quotas" "$(run_case quotas)" ok
is "the resources with settings are listed" "$(run_case resources)" ok
like "the newest settings are known, and an unknown one is named" \
    "$(run_case settings)" "cannot set 'retention.days': unknown*"
is "Java's client gets no null name for a deleted topic" "$(run_case java)" ok
is "the ID of a deleted topic does not reach its successor" \
    "$(run_case replaced)" ok
is "a Produce with an ID of zeros ends the connection, and writes nothing" \
    "$(run_case without_id)" ok
is "an unknown producer continues with its oldest batch" \
    "$(run_case resumed)" "[19, 19, 19, 0, 0, 45]"
is "only the first batch of a Fetch can exceed its limit" \
    "$(run_case limit)" "['100', '100', '110']"
is "a search by time skips deleted records" \
    "$(run_case trimmed)" "1@10 2@20 4@40 4@40"
raftctl tune --zone north 1
has_rack() { [ "$(run_case racks)" = "['north']" ]; }
ok "the zone of a server is its rack" wait_for 60 has_rack
raftsnap save --streams "$T/backup"
stop

printf 'uid:%s admin\n* write * other/\n' "$(id -u)" >"$T/rules"
serve --access "$T/rules"
is "an ID gives neither a right nor a name" "$(run_case denied "$id")" ok
stop

restore_cluster "$T/backup" new 1 >/dev/null
start_restored new --kafka 127.0.0.1:0
RAFT_ENDPOINTS=$restored
is "a restored cluster keeps the ID" "$(run_case uuid_of plain)" "$id"
stop_restored
end
