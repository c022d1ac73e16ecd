#!/bin/sh
# test_topic.sh: raftctl topic lists, shows, configures and deletes the topics
# of both kinds of group, and those of Kafka with or without its service.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,msgpack)
if [ -z "$python" ]; then
	skip "topics" "python3-confluent-kafka or python3-msgpack is missing"
	end
fi
cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/d/raftd.sock" RAFT_TIMEOUT=30s
serve() { # OPTION...
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --store-max 1M "$@" 2>>log &
	server=$!
	child $server
	raftctl wait healthy >/dev/null
	broker=$(raftctl status -j | jq -r .kafka)
}
restart() { # OPTION...
	kill "$server"
	wait "$server"
	serve "$@"
}
kafka() { # STEP ARGUMENT...
	"$python" "$top/tests/interop/kafka/kafka_topics.py" "$broker" "$@" 2>&1
}
call() { # GROUP METHOD PARAMS
	RAFT_GROUP=$1 "$python" "$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" \
	    call "$2" "$3"
}
listed() { # FILTER OPTION...
	filter=$1
	shift
	raftctl topic ls "$@" | jq -r "$filter | join(\":\")" | xargs
}
setting() { # TOPIC NAME
	raftctl topic show "$1" | jq -r --arg name "$2" '.settings[$name]'
}
notes() {
	raftctl ls raftkit/kafka/ | grep -c 'removed/\|settings/'
}

# ---- topics without Kafka ---------------------------------------------------

serve
raftctl group add --streams a b >/dev/null
raftctl group add keys >/dev/null
seq 2500 | raftctl append events
raftctl append events/inner x
raftctl put events/name kept
raftctl put events@home kept
raftctl tail --reader mailer --count 1 events >/dev/null
raftctl job add mail x >/dev/null
raftctl -g keys append twin x
seq 3 | raftctl -g a append web
raftctl -g a append twin x
raftctl -g a tail --reader audit web >/dev/null

is "ls lists the topics of all groups, but no job queue" \
    "$(listed '[.topic, .kind, .groups[0], .records]')" \
    "events:kv:1:2500 events/inner:kv:1:1 twin:stream:a:1 twin:kv:keys:1 web:stream:a:3"
is "ls selects a group and a prefix" "$(listed '[.topic]' -g a t)" twin
like "show prints a table, the settings and the partitions" \
    "$(raftctl -o text topic show web | xargs)" \
    "TOPIC * web stream a 1 3 * ok retention.bytes=-1 retention.ms=-1 PART* 0 a 0 3 *"
is "the shell completes subcommands and topics" \
    "$({ raftctl complete topic s; raftctl complete topic rm t; } | xargs)" \
    "show set twin"
must_fail "show fails for a missing topic" 1 raftctl topic show we
must_fail "rm fails for a missing topic" 1 raftctl topic rm we
must_fail "rm refuses a name that two groups have" 64 raftctl topic rm twin
must_fail "a key-value topic has no settings" 64 \
    raftctl topic set events --keep 1d
for words in "" frob rm "rm web twin" "set web" "set web keep" "ls -n" \
    "rm web --keep 1d" "set web --keep 0s" "set web retention.ms=x" \
    "set web cleanup.policy=compact" "ls -g none" "rm --id x web"; do
	# shellcheck disable=SC2086
	must_fail "'topic $words' is refused" 64 raftctl topic $words
done

raftctl group keep --keep 30d a
ok "set changes a limit" raftctl topic set web --keep 2h
ok "set changes the other limit" raftctl topic set web --keep-size 1M
is "set keeps the limit that it does not name" \
    "$(setting web retention.ms) $(setting web retention.bytes)" \
    "7200000 1048576"
is "an empty value restores the limit of the group" \
    "$(raftctl -j topic set web retention.ms= | jq -r '.settings[]' | xargs)" \
    "1048576 2592000000"

ok "rm -n changes nothing" raftctl topic rm -n events
ok "rm deletes a topic of keys" raftctl topic rm events
is "rm deletes its entries and readers, and no other key" \
    "$(raftctl ls events | sed 's/[0-9-]*$//' | xargs)" \
    "events/inner/ events/name events@home"
is "rm deletes a topic of a stream group" "$(raftctl -j topic rm web)" \
    '{"topic":"web","deleted":true}'
ok "rm deletes a topic in the selected group" raftctl -g a topic rm twin
raftctl -g a append web again
is "a new topic with the name has neither old records nor readers" \
    "$(raftctl -g a tail --reader audit web)" again
ok "the new topic can be configured" raftctl topic set web --keep 1d
is "the topics of other groups remain" "$(listed '[.topic, .groups[0]]')" \
    "events/inner:1 twin:keys web:a"
ok "rm deletes the new topic, too" raftctl topic rm web

# ---- Kafka's topics ---------------------------------------------------------

restart --kafka 127.0.0.1:0
for topic in orders doomed full halfway stuck; do
	kafka create $topic 4
done
for partition in 0 1 2 3; do
	echo "key:$partition" | kcat -b "$broker" -t orders -p $partition -K : -P
done
kafka commit billing orders 1 1
is "show describes a topic that spans two groups" \
    "$(raftctl topic show orders | jq -c '[.kind, (.groups | sort), .records,
	(.ranges | map(.end)), .settings["retention.ms"]]')" \
    '["kafka",["a","b"],4,[1,1,1,1],"604800000"]'
is "ls -g counts the records of all groups of a topic" \
    "$(listed '[.topic, .partitions, .records]' -g a ord)" orders:4:4
ok "set changes a Kafka topic" raftctl topic set orders --keep 1d \
    cleanup.policy=compact,delete segment.ms=5
is "a Kafka client sees the settings" \
    "$(kafka settings orders cleanup.policy retention.ms)" \
    "compact,delete 86400000"
for words in retention.mss=1 retention.mss= cleanup.policy=x \
    min.insync.replicas=2 message.timestamp.type=Never; do
	must_fail "set refuses $words" 64 \
	    raftctl topic set orders retention.ms=5 $words
done
is "a refused command changes nothing" "$(setting orders retention.ms)" 86400000

old=$(raftctl topic show orders | jq -r .id)
ok "rm deletes a Kafka topic" raftctl topic rm --id "$old" orders
is "a Kafka client no longer sees it" "$(kafka names)" "doomed full halfway stuck"
is "a Kafka client can create it again" "$(kafka create orders 4)" ""
is "the committed offsets were deleted" "$(kafka committed billing orders 1)" -1
must_fail "rm --id spares the new topic" 1 raftctl topic rm --id "$old" orders
echo new | kcat -b "$broker" -t orders -p 1 -P
is "the new topic has only new records" \
    "$(kcat -b "$broker" -t orders -C -e -q -f '%o %s')" "0 new"

# A topic that is being restored refuses its new settings.
has_no_note() {
	! raftctl get raftkit/kafka/settings/2/orders
}
call a stream.create '["hidden", [0], {"restore": 1}]' >out
call 1 txn '[{"then": [
    {"put": {"key": "raftkit/topics/hidden", "value": "0 0 1=2"}},
    {"put": {"key": "raftkit/kafka/settings/2/hidden", "value": ""}},
    {"put": {"key": "raftkit/kafka/settings/2/orders", "value": ""}}]}]' >out
ok "such a topic does not hold up the settings of others" \
    wait_for 60 has_no_note
is "its own note stays" "$(notes)" 1
raftctl topic rm hidden
has_no_notes() {
	[ "$(notes)" = 0 ]
}
ok "the note goes with the topic" wait_for 60 has_no_notes

# ---- without the Kafka service, and with access rules -----------------------

as() { # RULE: give this user only one rule
	echo "uid:$(id -u) $1" >access
	reloads=$(grep -c 'event=reload$' log)
	kill -s HUP "$server"
	# Each group has a process.
	wait_for 60 sh -c "[ \$(grep -c 'event=reload\$' log) -ge $((reloads + 4)) ]"
}
echo "uid:$(id -u) admin" >access
restart --access access
as "read * doomed/"
is "a reader can show its topic" \
    "$(raftctl topic show doomed | jq -c '[.partitions, .records]')" "[4,0]"
must_fail "a reader cannot delete its topic" 77 raftctl topic rm doomed
must_fail "a reader cannot configure its topic" 77 \
    raftctl topic set doomed --keep 1s
as "write * doomed/"
must_fail "a writer cannot delete another topic" 77 raftctl topic rm orders
ok "a writer can configure its topic" raftctl topic set doomed --keep 1h
is "each group has the new limit at once" "$(for group in a b; do
	call $group stream.topics '["doomed", {"exact": 1}]' |
	    jq '.. | .topics? // empty | .[0].retention_ms'
done | xargs)" "3600000 3600000"
ok "a writer can delete its topic" raftctl topic rm doomed
as admin
is "no note is left for the Kafka service" "$(notes)" 0
must_fail "a user cannot change a record by hand" 77 \
    raftctl put raftkit/topics/orders '0 0 1=2'

# This is the state after an interruption.
call 1 txn '[{"then": [{"del": {"key": "raftkit/topics/halfway"}},
    {"put": {"key": "raftkit/kafka/removed/2/halfway", "value": ""}},
    {"put": {"key": "raftkit/kafka/removed/3/halfway", "value": ""}}]}]' >out
is "an interrupted deletion has left its notes" "$(notes)" 2
ok "rm completes an interrupted deletion" raftctl topic rm halfway

# As on a full disk, group 1 refuses the transaction.
group_lacks() { # GROUP TOPIC
	call "$1" stream.topics "[\"$2\"]" |
	    jq_true '[.. | .topics? // empty] == [[]]'
}
has_limit() { # GROUP
	call "$1" stream.topics '["stuck"]' |
	    jq_true '[.. | .retention_ms? // empty] == [60000]'
}
call 1 alarm.activate '[1]' >out
raftctl -t 120s topic set stuck --keep 1m &
child $!
ok "set changes the groups first if group 1 is full" wait_for 60 has_limit b
call 1 alarm.deactivate '[1]' >out
wait $!
is "set then changes the record" "$? $(setting stuck retention.ms)" "0 60000"
call 1 alarm.activate '[1]' >out
raftctl -t 120s topic rm stuck &
child $!
ok "rm frees the groups first if group 1 is full" \
    wait_for 60 group_lacks b stuck
call 1 alarm.deactivate '[1]' >out
wait $!
is "rm then deletes the record" "$? $(raftctl ls raftkit/topics/s)" "0 "

head -c 600000 /dev/zero >large
for key in 1 2; do
	raftctl put "large/$key" @large
done
must_fail "the store is full" 75 raftctl put more x
ok "rm works although the store is full" raftctl topic rm full
is "only the remaining topic has partitions, and no note is left" \
    "$(listed '[.topic, .kind]' -g a) $(listed '[.topic]' -g b) $(notes)" \
    "orders:kafka orders 0"

end
