#!/bin/sh
# test_kafka_streams.sh: the limits of a group keep applying to the streams of
# raftctl, but not to old Kafka topics.  A commit can extend its own retention.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python json)
if [ -z "$python" ]; then
	skip "limits of streams" "python3 is missing"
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
call() { # GROUP METHOD PARAMS
	RAFT_WHO=raftd RAFT_GROUP=$1 "$python" "$top/tests/common/rpc.py" \
	    "$(client_of 1)" call "$2" "$3"
}
listed() { # TOPIC FILTER: print a field of the topic in its group
	call streams stream.topics "[\"$1\"]" | jq -c ".[-1].topics[0]$2"
}
is_kafka() { [ "$(listed "$1" .kafka)" = true ]; }
has_no_notes() { [ -z "$(raftctl ls raftkit/kafka/settings/)" ]; }
ages() { # TOPIC: print its own limit, and those that both programs report
	wait_for 60 has_no_notes
	echo "$(listed "$1" .retention_ms)" \
	    "$(raftctl -j topic show "$1" | jq -r '.settings["retention.ms"]')" \
	    "$(kafka "r = c.ask(32, 0, [[[2, '$1', [['retention.ms']]]], 0, 0])
print(r[1][0][4][0][1].decode())")"
}

raftctl group keep --keep 1h --keep-size 1G streams 2>/dev/null
for topic in by-raftctl by-kafka replaced forever own; do
	raftctl -g streams append "$topic" first >/dev/null
done
raftctl topic set --keep 2h own
# An early release, or a restore, gives a group no version of a Kafka topic.
group=$(raftctl -g streams status -j | jq .group)
for topic in old unknown; do
	call streams stream.create \
	    "[\"$topic\", [0], {\"retention_ms\": 7200000}]" >/dev/null
done
call 1 put "[\"raftkit/topics/old\", \"7200000 00 1=$group\"]" >/dev/null
# A new default makes Kafka examine all topics at once.
kafka "c.ask(44, 1, [[[4, '', [['log.retention.ms', 0, '5000']]]], 0])"
wait_for 60 raftctl get raftkit/topics/unknown >/dev/null
ok "a topic is exempt if its record is Kafka's" wait_for 60 is_kafka old
like "doctor names only the topic of unknown origin" "$(raftctl doctor)" \
    "*applies to 1 topic that a Kafka client may have created*'unknown'*"

follows="null 3600000 3600000"
is "a stream reports the age limit of its group" "$(ages by-kafka)" "$follows"
raftctl topic set --keep-size 1M by-raftctl
is "topic set keeps that limit" "$(ages by-raftctl)" "$follows"
kafka "c.ask(44, 1, [[[2, 'by-kafka', [['retention.bytes', 0, '9000']]]], 0])
c.ask(33, 0, [[[2, 'replaced', [['retention.bytes', '9000']]]], 0])"
for topic in by-kafka replaced; do
	is "Kafka's client keeps it: $topic" "$(ages "$topic")" "$follows"
	is "it sets the named limit" "$(listed "$topic" .retention_bytes)" 9000
done
raftctl topic set --keep-size 1M own
is "the group's size limit applies to all of them" \
    "$(listed by-kafka .kafka) $(listed own .kafka)" "null null"
raftctl topic set --keep forever forever
raftctl topic set --keep-size 1M forever
is "a stream can become permanent" "$(ages forever)" "0 -1 -1"

# Only a backup shows the retention time of a reader.
commit() {
	kafka "sys.exit(ask(c, 'OffsetCommit', 2, group='g', generation=-1,
    retention=0x4b4b4b4b4b4b, topics=[{'name': 'old', 'parts': [
    {'number': 0, 'offset': 0}]}])['topics'][0]['parts'][0]['error'])"
}
wait_for 60 commit
raftsnap save "$T/backup" 2>/dev/null
ok "the group stores the retention time" grep -qa KKKKKK "$T/backup"
raftctl topic rm old
raftsnap save "$T/before" 2>/dev/null
ok "the topic is restored" raftsnap load --topic old "$T/backup"
raftsnap save "$T/after" 2>/dev/null
count() { grep -ao KKKKKK "$1" | wc -l; }
ok "the restore brings back the retention time" \
    test "$(count "$T/after")" -gt "$(count "$T/before")"
end
