#!/bin/sh
# test_kafka_heartbeats.sh: the requests of Kafka's consumer protocol KIP-848.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,kafka,msgpack)
if [ -z "$python" ]; then
	skip "heartbeats" "python3-kafka or python3-confluent-kafka is missing"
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
}
steps() { # STEP...
	"$python" -B "$top/tests/interop/kafka/kafka_heartbeats.py" \
	    "$(raftctl -t 20s status -j | jq -r .kafka)" "$@" >"$T/steps" 2>&1
}
passed() { # STEP DESCRIPTION
	is "$2" "$(grep "^$1 " "$T/steps" || cat "$T/steps")" "$1 ok"
}

serve
steps handover mistakes restarts patterns replaced described in_transaction \
    mixed custom
passed handover "a partition moves only after its owner has given it up"
passed mistakes "an invalid heartbeat gets its error, and creates no group"
passed restarts "a static member keeps its partitions while it restarts"
passed patterns "a pattern follows the topics, and in RE2 no name ends it"
passed replaced "a member gives up a deleted topic before it gets the new one"
passed described "each request for lists and descriptions shows the group"
passed in_transaction "a transaction commits only for the member's partitions"
passed mixed "a group changes its protocol in both directions"
passed custom "a group with its own assignor keeps the classic protocol"
kill "$server"
wait "$server"

rm -r "$T/d"
serve
steps types
passed types "a group has no type until it has had members"
end
