#!/bin/sh
# test_kafka_scratch.sh: Kafka's topics and offsets do not suffer from the size
# limit or the removal of a group that was added for something else.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python json)
if [ -z "$python" ]; then
	skip "scratch groups" "python3 is missing"
	end
fi
export RAFT_TIMEOUT=30s
lab -n 1 -- --kafka 127.0.0.1:0
wait_for 60 raftctl -t 10s -g streams wait healthy
kafka() { # STATEMENTS: run them with the client `c` of kafka_raw.py
	PYTHONPATH=$top/tests/interop/kafka "$python" -B -c "
from kafka_raw import *
from kafka_fields import ask
c = Client(sys.argv[1])
$1" "$(kafka_of 1)"
}
create() { # TOPIC: create it with two partitions, and print their groups
	kafka "create(c, '$1', partitions=2)"
	raftctl -j topic show "$1" | jq -r '.groups | sort | join(" ")'
}
has_records() { # TOPIC
	kafka "sys.exit(any(produce(c, '$1', [1], partition=p)[1] for p in (0, 1)))"
}
starts() { # TOPIC
	raftctl -j topic show "$1" | jq -c '[.ranges[].start]'
}
is_trimmed() { # print true if a flood makes `trace` lose its first record
	seq -f '%0999g' 2000 | raftctl -g debug append trace >/dev/null
	starts trace | jq '.[0] > 0'
}

create first >/dev/null
raftctl group add --streams debug >/dev/null
raftctl -g debug append trace first >/dev/null
raftctl -g debug append permanent first >/dev/null
is "a topic uses all groups without a limit" "$(create orders)" "debug streams"
wait_for 60 has_records orders
raftctl group keep --keep-size 512K debug 2>"$T/err"
like "group keep says that the limit spares Kafka's topics" "$(cat "$T/err")" \
    "*do not apply to its Kafka topics*topic set*"
is "a new topic avoids the group with a size limit" "$(create bills)" streams

# A default reaches each topic that has a record, also the stream.
follows_default() {
	raftctl get raftkit/topics/trace | grep -q max.message.bytes &&
	    [ -z "$(raftctl ls raftkit/kafka/settings/)" ]
}
kafka "c.ask(44, 1, [[[4, '', [['message.max.bytes', 0, '900000']]]], 0])"
ok "the stream follows a default of the cluster" wait_for 60 follows_default
kafka "c.ask(44, 1, [[[2, 'permanent', [['retention.ms', 0, '-1']]]], 0])"
wait_for 60 follows_default
raftsnap save "$T/backup"
raftctl topic rm trace
ok "the stream is restored" raftsnap load --topic trace "$T/backup"
is "the limit still applies to the stream" "$(is_trimmed)" true
is "it spares a stream that Kafka's client has made permanent" \
    "$(starts permanent)" "[0]"
is "the limit deletes no record of the Kafka topic" "$(starts orders)" "[0,0]"
raftctl topic set --keep 2h trace
like "doctor names the topic that no size limit bounds" "$(raftctl doctor)" \
    "*group 'debug' does not apply to 2 topics *'orders'*"

for option in -n ''; do
	# shellcheck disable=SC2086 # no word if empty
	must_fail "group rm $option refuses" 1 raftctl group rm $option debug
	like "group rm $option names the Kafka topic" "$(cat "$T/err")" \
	    "*partitions of the Kafka topic 'orders': *--force*"
done
raftctl topic rm orders

# Of these consumer groups, some have their coordinator in `debug`.
commits() {
	kafka "sys.exit(any(ask(c, 'OffsetCommit', 2, group='g%d' % i,
    generation=-1, topics=[{'name': 'bills', 'parts': [
    {'number': 0, 'offset': 1}]}])['topics'][0]['parts'][0]['error'] for i in range(8)))"
}
wait_for 60 commits
must_fail "group rm refuses to destroy offsets" 1 raftctl group rm debug
like "it names the consumer groups" "$(cat "$T/err")" \
    "*offsets of the Kafka consumer group*'g[0-7]'*"
raftctl topic rm bills
ok "a group with only its own topics is removed" raftctl group rm debug

wait_for 60 has_records first
must_fail "group keep refuses a size limit without effect" 1 \
    raftctl group keep --keep-size 1G streams
raftctl group keep --force --keep-size 1G streams 2>/dev/null
is "without a suitable group, Kafka adds one" "$(create last)" streams-2
ok "the topic works there" wait_for 60 has_records last
ok "--force removes a group with a Kafka topic" \
    raftctl group rm --force streams-2
end
