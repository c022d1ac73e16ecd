#!/bin/sh
# test_kafka_no_replica.sh: a server without a replica of a stream group refers
# Kafka clients to the other servers.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

if ! command -v kcat >/dev/null; then
	skip "a server without a replica" "kcat is not installed"
	end
fi
client() { # ARGUMENT...
	timeout 30 kcat -b "$empty" "$@"
}
lists() { # FILTER
	client -L -J -m 2 | jq_true "$1"
}

lab -n 1 -- --kafka 127.0.0.1:0
echo first >"$T/first"
echo second >"$T/second"
ok "the first server stores a record" \
    timeout 30 kcat -b "$(kafka_of 1)" -P -t old -p 0 -l "$T/first"
timeout 30 kcat -b "$(kafka_of 1)" -P -t 00000001 -p 0 -l "$T/first"
must_fail "loadgen refuses to hide a Kafka topic" 73 \
    loadgen run --keys 3 --ops 20 --mix publish=1
like "it names the topic" "$(cat "$T/err")" "*the topic '00000001'*"
ok "a load on other topics runs" \
    loadgen run --keys 1 --ops 20 --mix publish=1 --timeout 30s
raftctl topic rm 00000001 >/dev/null
# A learner gets no replicas.
ok "a learner joins" raftlab add -- --learner --wait
empty=$(kafka_of 2)
ok "it lists the topics, and only the other server" wait_for 20 lists \
    '[.brokers[].id] == [1] and [.topics[].topic] == ["old"]' || end
ok "a producer with only its address creates a topic" \
    client -P -t new -p 0 -X enable.idempotence=true -l "$T/second"
is "a consumer reads the record" "$(client -C -q -e -t new -p 0)" second
is "a consumer group finds its coordinator" \
    "$(client -q -G readers -X auto.offset.reset=earliest -c 1 old)" first
is "the learner still has no replica" \
    "$(raftctl -j group ls | jq -sc 'map(.servers[]) | unique')" "[1]"
end
