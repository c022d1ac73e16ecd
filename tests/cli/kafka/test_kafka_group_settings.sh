#!/bin/sh
# test_kafka_group_settings.sh: a consumer group chooses its session timeout and
# its heartbeat interval.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,kafka,msgpack)
if [ -z "$python" ]; then
	skip "settings" "python3-kafka or python3-confluent-kafka is missing"
	end
fi
steps() { # SERVER STEP...
	broker=$(kafka_of "$1")
	shift
	"$python" -B "$top/tests/interop/kafka/kafka_group_settings.py" \
	    "$broker" "$@" >"$T/steps" 2>&1
}
passed() { # STEP DESCRIPTION
	is "$2" "$(grep "^$1 " "$T/steps" || cat "$T/steps")" "$1 ok"
}

lab -n 1 -- --kafka 127.0.0.1:0
wait_for 60 raftctl -t 10s -g streams wait healthy
steps 1 mistakes changes reset
passed mistakes "an invalid change gets Kafka's error, and changes nothing"
passed changes "both requests change the settings of a group without members"
passed reset "a member follows a setting, and its removal"
is "a group without settings has no key" \
    "$(raftctl -t 20s ls --count raftkit/consumer-groups/)" 0
raftlab down

# A short stall must not change a coordinator.
lab -n 3 -- --kafka 127.0.0.1:0 --election 2s --kafka-session-min 2s \
    --kafka-heartbeat-min 500ms
wait_for 60 raftctl -t 10s -g streams wait healthy
ok "the leaders are balanced" "$top/tests/interop/kafka/kafka_balanced.sh"
steps 1 sessions coordinator
passed sessions "a silent member loses its partitions after its group's timeout"
for id in 1 2 3; do
	grep -qx "$(kafka_of $id)" "$T/steps" && old=$id
done
raftlab kill "$old"
steps $((old % 3 + 1)) kept
passed kept "a new coordinator has the settings"
for id in 1 2 3; do
	[ $id = "$old" ] || raftlab kill $id
done
for id in 1 2 3; do
	raftlab start $id
done
raftctl -t 60s wait healthy >/dev/null
steps 1 restarted
passed restarted "the settings survive a restart of all servers"
end
