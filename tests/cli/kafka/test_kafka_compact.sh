#!/bin/sh
# test_kafka_compact.sh: the settings of Kafka topics, and compaction.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python confluent_kafka,kafka)
if [ -z "$python" ] || ! command -v kcat >/dev/null; then
	skip "settings and compaction" \
	    "kcat, python3-kafka or python3-confluent-kafka is missing"
	end
fi
lab -n 1 -- --kafka 127.0.0.1:0
ok "a new cluster becomes healthy" raftctl -t 20s wait healthy
broker=$(raftctl -t 20s status -j | jq -r .kafka)
step() { # STEP
	"$python" "$top/tests/interop/kafka/kafka_compact.py" "$broker" "$1" 2>&1
}
is "settings are checked, changed and described" "$(step settings)" ok

# These steps wait for the cleaner, so they run at the same time.
pids=
for name in retention codecs keyless tombstones large both churn packed trim \
    malformed; do
	step $name >"$T/$name" &
	child $!
	pids="$pids $!"
done
wait $pids
is "a new retention.ms deletes old records" "$(cat "$T/retention")" ok
is "compaction keeps offsets, times and headers for all codecs and formats" \
    "$(cat "$T/codecs")" ok
is "a compacted topic refuses records without a key" "$(cat "$T/keyless")" ok
is "tombstones and young records stay as long as configured" \
    "$(cat "$T/tombstones")" ok
is "a record that is large when decompressed survives" "$(cat "$T/large")" ok
is "compact,delete also deletes compacted records" "$(cat "$T/both")" ok
is "random writes and deletions leave the newest values" "$(cat "$T/churn")" ok
is "compaction keeps compressed records within retention.bytes" \
    "$(cat "$T/packed")" ok
is "DeleteRecords needs a policy that contains delete" "$(cat "$T/trim")" ok
is "producers cannot store malformed batches" "$(cat "$T/malformed")" ok

is "kcat reads from an offset in a gap" \
    "$(timeout 60 kcat -b "$broker" -C -t lz4 -o 10 -e -q -f '%o\n' | xargs)" \
    "93 94 95 96 97 98 99 100"
group=$(raftctl -t 10s get raftkit/topics/lz4 | sed 's/.*=//')
tailed() { # OPTION...
	raftctl -t 10s -g "$group" tail -j "$@" lz4 |
	    jq -r '"\(.offset):\(.time % 1000)"' | xargs
}
is "raftctl tail prints the offsets and times of the survivors" \
    "$(tailed --all --count 3)" "3:3 93:93 94:94"
is "raftctl tail starts in a gap" "$(tailed --from 50 --count 1)" "93:93"
is "raftctl tail starts at a time in a compacted range" \
    "$(tailed --from 2023-11-14T22:13:20Z --count 1)" "3:3"
is "raftctl tail accepts a time with an offset" \
    "$(tailed --from 2023-11-14T23:13+01:00 --count 1)" "3:3"
end
