#!/bin/sh
# test_kafka_settings.sh: the origin of settings, max.message.bytes and
# timestamps.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python json)
if [ -z "$python" ] || ! command -v kcat >/dev/null; then
	skip "settings of topics" "kcat or python3 is missing"
	end
fi
echo "uid:$(id -u) admin
* write" >"$T/access"
lab -n 1 -- --kafka 127.0.0.1:0 --value-max 64K --access "$T/access"
ok "a new cluster becomes healthy" raftctl -t 20s wait healthy
broker=$(kafka_of 1)
step() { # STEP
	"$python" -B "$top/tests/interop/kafka/kafka_settings.py" "$broker" \
	    "$1" 2>&1
}
is "DescribeConfigs returns what was set, and only that" "$(step origins)" ok
is "max.message.bytes and --value-max limit a batch" "$(step sizes)" ok
is "the limits for timestamps apply" "$(step time_limits)" ok
is "a record without a key is refused with a message" "$(step missing_key)" ok
is "LogAppendTime holds for retries, searches, old clients and compaction" \
    "$(step append_time)" ok
is "the log does not report compaction as the work of an administrator" \
    "$(raftlab logs | grep -c 'event=admin who=raftd method=stream')" 0

ok "raftctl changes the new settings" raftctl -t 20s topic set small \
    message.timestamp.type=LogAppendTime max.message.bytes=5000 \
    max.compaction.lag.ms=9000 cleanup.policy=compact
is "raftctl shows them" "$(raftctl -t 20s -j topic show small | jq -r '
    .settings | .["message.timestamp.type", "max.message.bytes",
    "max.compaction.lag.ms"]' | xargs)" "LogAppendTime 5000 9000"
must_fail "raftctl refuses lags that contradict each other" 64 \
    raftctl -t 20s topic set small min.compaction.lag.ms=9001

is_stamped() {
	echo key:value | timeout 60 kcat -b "$broker" -P -t small -K :
	timeout 60 kcat -b "$broker" -C -t small -o -1 -c 1 -J |
	    jq_true '.tstype == "logappend"'
}
ok "kcat then sees the type LogAppendTime" wait_for 60 is_stamped
times_of() { # TOPIC
	group=$(raftctl -t 20s -j topic show "$1" | jq -r '.groups[0]')
	raftctl -t 20s -g "$group" tail -j --all "$1" | jq .time | xargs
}
is "raftctl tail prints the same times as kcat" "$(times_of stamped)" \
    "$(timeout 60 kcat -b "$broker" -C -t stamped -e -q -f '%T\n' | xargs)"
ok "raftctl changes a topic that is not compacted" \
    raftctl -t 20s topic set huge message.timestamp.type=LogAppendTime
has_same_times() {
	echo value | timeout 60 kcat -b "$broker" -P -t huge
	timeout 60 kcat -b "$broker" -C -t huge -o -1 -c 1 -J |
	    jq_true --arg tail "$(times_of huge)" '.tstype == "logappend" and
	    (.ts | tostring) == ($tail | split(" ") | last)'
}
ok "the times are also the same before a compaction" wait_for 60 has_same_times
end
