#!/bin/sh
# test_kafka_coordinator.sh: all versions of Kafka's requests about consumer
# groups and transactions.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,kafka,msgpack)
if [ -z "$python" ]; then
	skip "coordinator" "python3-kafka or python3-confluent-kafka is missing"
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
steps() { # STEP...
	SOCKET="unix:$RAFT_ENDPOINTS" "$python" -B \
	    "$top/tests/interop/kafka/kafka_coordinator.py" "$broker" "$@" \
	    >"$T/steps" 2>&1
}
passed() { # STEP DESCRIPTION
	is "$2" "$(grep "^$1 " "$T/steps" || cat "$T/steps")" "$1 ok"
}

serve
steps early offered find lifetimes static offsets batches recreated unnamed \
    limits large acls transactions plain hanging filters ending pages
passed early "a transaction of an early release is described"
passed offered "the versions of Kafka 4.2 are offered"
passed find "FindCoordinator returns a server for each key"
passed lifetimes "a group is joined, described and left in each version"
passed static "a restarted static leader leads, and keeps its assignment"
passed offsets "each version fetches the offsets and epochs of each version"
passed batches "OffsetFetch answers for each group"
passed recreated "the ID of a deleted topic has no offsets"
passed unnamed "the group with the empty name has offsets, but no members"
passed limits "a long name and too many offsets get permanent errors"
passed large "the groups beyond a large response can be fetched again"
passed acls "the ACL requests get SECURITY_DISABLED"
passed transactions "a transaction commits offsets and epochs in each version"
passed plain "a batch without the transactional flag is checked"
passed hanging "a transaction hangs only if its record has lost it"
passed filters "ListTransactions applies its filters"
passed ending "DescribeTransactions follows a transaction to its end"
passed pages "long lists of producers and IDs are complete"
end
