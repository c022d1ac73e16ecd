#!/bin/sh
# test_kafka_grow.sh: one server grows to five in three zones, with TLS and
# while a producer runs.  Each administrative command is killed halfway, and a
# lost machine is rebuilt without a command.
# long: producers and consumers run for a minute
# seconds: 300 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments

python=$(find_python confluent_kafka)
if [ -z "$python" ]; then
	skip "Kafka clients while the cluster grows" \
	    "python3-confluent-kafka is missing"
	end
fi
export RAFT_TIMEOUT=60s RAFTKIT_TLS=1

has_zones() {
	{ raftctl members -j && raftctl group ls -j; } | jq_true -s '
	    (map(select(.role) | {key: "\(.id)", value: .zone}) | from_entries)
	    as $zone | map(select(.members)) | length == 2 and
	    all(.members | map(select(.voter) | $zone["\(.server)"]) | sort ==
	    ["a", "b", "c"])'
}
finishes() { # ARGUMENT...
	ok "$1 $2 is killed halfway" kill_halfway "$@"
	ok "the servers finish it" wait_for 90 has_no_changes ||
	    note "$(raftctl group changes -j)"
	ok "the cluster is healthy" raftctl wait healthy
}
start_server() { # ID
	raftlab add -- -n >/dev/null
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of "$1")
}
add_server() { # ID ZONE
	start_server "$1"
	ok "add $1 is killed halfway" \
	    kill_halfway add --wait --zone "$2" "$1=$(server_field "$1" peer)"
	ok "server $1 becomes a voter" \
	    wait_for 60 members_show "any(.id == $1 and .voter)"
	ok "the groups have their copies" raftctl wait healthy
}
# Print the server in zone b that has a replica of the group.
in_zone_b() { # GROUP
	raftctl group ls -j | jq --arg name "$1" \
	    'select(.name == $name).servers[] | select(. == 3 or . == 4)'
}
written() {
	timeout 20 kcat -b "$brokers" -Q -t flow:0:-1 | awk '{ print $4 }'
}
has_written() { # COUNT
	[ "$(written)" -ge "$1" ]
}

lab -n 1 -- --kafka 127.0.0.1:0 --kafka-partitions 4 --election 2s \
    --rebuild-after 10s
settles "one server has a group for Kafka" "streams=1"
raftctl tune --zone a 1
raftctl group add --streams -r 1 more >/dev/null
brokers=$(kafka_of 1)
"$python" "$top/tests/interop/kafka/kafka_flow.py" "$brokers" flow 4 50 \
    "$T/stop" >"$T/flow" 2>"$T/flow.err" &
flow=$!
child $flow
ok "the producer writes" wait_for 60 has_written 50

add_server 2 a
add_server 3 b
add_server 4 b
add_server 5 c
is "the group of Kafka has grown by itself" "$(placed)" "streams=1,2,3 more=1"
finishes group grow more
finishes group grow more
finishes group balance
ok "each group is in three zones" has_zones || note "$(placed)"

from=$(in_zone_b streams)
finishes group move streams "$from" $((7 - from))
finishes group drain $((7 - from))
is "the drain has stayed in the zone" "$(in_zone_b streams)" "$from"
start_server 6
finishes replace 5 6="$(server_field 6 peer)"
finishes group balance

lost=$(in_zone_b streams)
raftlab kill "$lost"
rm -r "${RAFT_LAB:?}/$lost"
is_rebuilt() {
	has_no_changes && raftctl group ls -j |
	    jq_true -s "all(.ok and (.servers | index($lost) | not))"
}
ok "the replicas of a lost machine are rebuilt" wait_for 90 is_rebuilt
ok "remove is killed halfway" kill_halfway remove -w "$lost"
ok "the cluster is healthy at the end" raftctl wait healthy
ok "each group ends with three replicas in three zones" has_zones ||
    note "$(placed)"
ok "the producer still writes" wait_for 60 has_written $(($(written) + 20))

touch "$T/stop"
wait $flow
is "the producer and the consumers exit with 0" $? 0 || show "$T/flow.err"
note "$(cat "$T/flow")"
is "no record is lost, repeated or reordered" "$(jq -c \
    '[.acked > 1000, .failed, .lost, .repeated, .disordered]' "$T/flow")" \
    '[true,0,0,0,0]' || show "$T/flow.err"
end
