#!/bin/sh
# test_kafka_zones.sh: six servers lose each of their three zones in turn, while
# a producer runs.  The replicas leave and return without a command.
# long: three outages, each with a rebuild and a return
# seconds: 400 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments

python=$(find_python confluent_kafka)
if [ -z "$python" ]; then
	skip "Kafka clients while zones fail" \
	    "python3-confluent-kafka is missing"
	end
fi
export RAFT_TIMEOUT=60s

# Servers 1 and 2 are zone 0, and so on.
groups_are() { # CONDITION
	has_no_changes && raftctl group ls -j | jq_true -s "length == 6 and
	    all(.ok and
	    (.members | length == 3 and all(.voter and .in_sync)) and
	    (.servers | map((. - 1) / 2 | floor) | unique | $1))"
}
await_groups() { # NAME CONDITION
	ok "$1" wait_for 120 groups_are "$2" ||
	    note "$(placed; raftctl group changes -j)"
}
written() {
	timeout 20 kcat -b "$brokers" -Q -t flow:0:-1 2>/dev/null |
	    awk '{ print $4 }' | grep .
}
has_written() { # COUNT
	count=$(written) && [ "$count" -ge "$1" ]
}

lab -n 6 -- --kafka 127.0.0.1:0 --kafka-partitions 6 --election 2s \
    --rebuild-after 3s
await_groups "Kafka has its groups" true
brokers=$(kafka_of 1 2 3 4 5 6)
keep_kafka_ports 1 2 3 4 5 6
for id in 1 2 3 4 5 6; do
	printf '%s\n' RAFT_KAFKA_PARTITIONS=6 RAFT_ELECTION=2s \
	    RAFT_REBUILD_AFTER=3s >>"$RAFT_LAB/$id.env"
	raftctl tune --zone "z$(((id - 1) / 2))" $id
done
"$python" "$top/tests/interop/kafka/kafka_flow.py" "$brokers" flow 6 20 \
    "$T/stop" >"$T/flow" 2>"$T/flow.err" &
flow=$!
child $flow
ok "the producer writes" wait_for 60 has_written 20
await_groups "the groups spread over the new zones" 'length == 3'

for zone in 0 1 2; do
	servers="$((2 * zone + 1)) $((2 * zone + 2))"
	ok "zone $zone can stop" \
	    wait_for 60 raftctl health --can-stop-zone z$zone
	# shellcheck disable=SC2086
	raftlab kill $servers
	await_groups "its replicas are rebuilt" "index($zone) | not"
	wait_for 60 has_written 0
	ok "the producer writes without it" \
	    wait_for 60 has_written $((count + 5))
	# shellcheck disable=SC2086
	raftlab start $servers
	await_groups "each group returns to three zones" 'length == 3'
done

touch "$T/stop"
wait $flow
is "the producer and the consumers exit with 0" $? 0 || show "$T/flow.err"
note "$(cat "$T/flow")"
is "no record is lost, repeated or reordered" "$(jq -c \
    '[.acked > 1000, .lost, .repeated, .disordered]' "$T/flow")" \
    '[true,0,0,0]' || show "$T/flow.err"
ok "the cluster is healthy at the end" raftctl wait healthy
end
