#!/bin/sh
# test_kafka_groups.sh: raftd --kafka spreads the partitions of a topic over
# several stream groups.  Clients find them after changes and interruptions.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
admin=$(find_python kafka)
if ! command -v kcat >/dev/null || [ -z "$python" ] || [ -z "$admin" ]; then
	skip "partitions in several stream groups" \
	    "kcat, python3-kafka or python3-msgpack is missing"
	end
fi

# Run one server.  A later call with the same name uses the same directory.
serve() { # NAME OPTIONS...
	name=$1
	shift
	raftd -n 1 -d "$T/$name" -p "unix:$T/$name.p" \
	    --bootstrap "1=unix:$T/$name.p" "$@" 2>>"$T/$name.log" &
	server=$!
	child $server
	RAFT_ENDPOINTS=$T/$name/raftd.sock
	export RAFT_ENDPOINTS
	raftctl -t 20s wait healthy >/dev/null
}
stop() {
	kill $server
	wait $server
}
k() { # KCAT'S ARGUMENTS
	timeout 60 kcat -b "$(raftctl -t 10s status -j | jq -r .kafka)" "$@"
}
kinds() {
	raftctl -t 10s group ls -j | jq -r '"\(.name) \(.kind)"' | sort |
	    paste -sd , -
}

# ---- a group name that is in use --------------------------------------------

serve plain
raftctl -t 20s group add streams >/dev/null
stop
serve plain --kafka 127.0.0.1:0
with_streams() {
	[ "$(kinds)" = "streams kv,streams-2 streams" ]
}
ok "raftd creates 'streams-2' if 'streams' is a key-value group" \
    wait_for 30 with_streams || note "$(kinds)"
writes() { # TOPIC
	echo one | k -P -t "$1"
}
ok "a topic works despite a key-value group called 'streams'" \
    wait_for 30 writes first
count_partitions() { # TOPIC ALLOWS_CREATION
	k -L -t "$1" -X "allow.auto.create.topics=$2" -J |
	    jq '.topics[0].partitions | length'
}
is "no topic is created for a client that forbids it" \
    "$(count_partitions second false)" 0
stop
serve plain --kafka 127.0.0.1:0 --kafka-no-create
ok "--kafka-no-create allows writes to a topic" wait_for 30 writes first
is "it creates no topic" "$(count_partitions second true)" 0
is "raftd creates no stream group if it has one" "$(kinds)" \
    "streams kv,streams-2 streams"
stop
is "raftd starts its Kafka process only once per start" \
    "$(grep -c event=kafka.start "$T/plain.log")" 2

# ---- existing groups --------------------------------------------------------

serve old
is "group add creates two groups at once" \
    "$(raftctl -t 20s group add --streams old new | paste -sd , -)" 2,3
must_fail "group add creates no group if one name exists" 1 \
    raftctl -t 20s group add --streams newer old
is "a failed group add leaves the two existing groups" \
    "$(kinds)" "new streams,old streams"
seq 1 10 | raftctl -g new append lines
# Write offsets like an earlier release, which kept the offsets of all consumers
# in the first group.  The consumer group 'h' would move to the other group.
ok "a consumer group has offsets from an earlier release" \
    "$python" - "$top" <<END
import sys
sys.path.insert(0, "$top/tests/common")
from rpc import Client
client = Client("unix:$RAFT_ENDPOINTS")
client.call("hello", {"group": "old"})
error, _ = client.call("stream.commit", "h", [["lines", 0, 7, b""]])
sys.exit(error is not None)
END
stop
serve old --kafka 127.0.0.1:0
shared() { # COUNTS: the number of slots and the ID of each stream group
	raftctl -t 10s get raftkit/kafka/readers | tr , '\n' | sort | uniq -c |
	    xargs | grep -x "$1"
}
ok "two stream groups share the consumer groups" wait_for 30 shared '60 2 60 3'
raftctl -t 20s group add --streams newer >/dev/null
ok "a third stream group gets its share" wait_for 30 shared '40 2 40 3 40 4'
reads() {
	k -G h -X auto.offset.reset=earliest -e -q lines 2>/dev/null | xargs |
	    grep -x '8 9 10'
}
ok "a consumer group continues after its old offsets" wait_for 60 reads
is "kcat reads a topic that raftctl created" \
    "$(k -C -t lines -o beginning -e -q | wc -l)" 10
stop

# ---- partitions on several servers ------------------------------------------

# With the last two options, a short stall does not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --kafka-partitions 9 --election 2s \
    --keep-slow-leader
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
brokers=$(kafka_of 1 2 3)
k() { # KCAT'S ARGUMENTS
	timeout 60 kcat -b "$brokers" "$@"
}
led() { # TOPIC: print how many partitions each server leads
	k -L -t "$1" -J | jq -c --arg t "$1" '[.topics[] |
	    select(.topic == $t).partitions[].leader] | group_by(.) | map(length)'
}
ok "three servers lead one group each" "$top/tests/interop/kafka/kafka_balanced.sh"
# A leader that was slow for a moment may have lost its leadership.
three_each() {
	[ "$(led wide)" = "[3,3,3]" ]
}
ok "three servers lead three of nine partitions each" \
    wait_for 90 three_each || note "$(led wide)"
seq 1 9000 | k -P -t wide -X sticky.partitioning.linger.ms=0
is "kcat reads all records from nine partitions" \
    "$(k -C -t wide -o beginning -e -q | sort -n | md5sum)" \
    "$(seq 1 9000 | md5sum)"
is "the records are spread over nine partitions" \
    "$(k -C -t wide -o beginning -e -q -f '%p\n' | sort -u |
    wc -l)" 9
homes() { # TOPIC: print the groups with its partitions
	raftctl -t 10s get "raftkit/topics/$1" | sed 's/.*=//'
}
is "three groups have the nine partitions" \
    "$(homes wide | tr , '\n' | sort -u | wc -l)" 3

# ---- concurrent and interrupted creation ------------------------------------

# Error 36 is TOPIC_ALREADY_EXISTS.
is "only one of three servers creates a topic" \
    "$(timeout 60 "$python" "$top/tests/interop/kafka/kafka_raw.py" contend \
	"$brokers")" "[(0, 36, 36)]"
is "each topic from concurrent clients has seven partitions" \
    "$(k -L -J | jq -c '[.topics[] |
    select(.topic | startswith("race")).partitions | length] | unique')" '[7]'

# Write only the record of a topic, like a server that dies right after the
# transaction that creates the record.
first=$(homes wide | cut -d , -f 1)
second=$(homes wide | cut -d , -f 2)
RAFT_WHO=raftd "$python" "$top/tests/common/rpc.py" "$(client_of 1)" call \
    put "[\"raftkit/topics/half\", \"0 0 4=$first,$second\"]" >/dev/null
is "a topic has a record but no partitions" "$(homes half)" "$first,$second"
seq 1 400 | k -P -t half
is "raftd completes a topic whose creation was interrupted" \
    "$(k -C -t half -o beginning -e -q | sort -n | md5sum)" \
    "$(seq 1 400 | md5sum)"

# ---- growth and deletion ----------------------------------------------------

ask() { # PYTHON: run a script with the brokers as its argument
	cat >"$T/ask.py"
	timeout 60 "$admin" "$T/ask.py" "$brokers" 2>"$T/ask.err" ||
	    show "$T/ask.err"
}
is "a topic can grow, and be replaced by a smaller one" "$(ask <<'END'
import sys
from kafka import KafkaConsumer
from kafka.admin import KafkaAdminClient, NewPartitions, NewTopic
brokers = sys.argv[1].split(",")
admin = KafkaAdminClient(bootstrap_servers=brokers)
def parts():
    return len(KafkaConsumer(bootstrap_servers=brokers).partitions_for_topic("wide") or [])
seen = [parts()]
admin.create_partitions({"wide": NewPartitions(11)})
seen.append(parts())
admin.delete_topics(["wide"])
admin.create_topics([NewTopic("wide", 2, 3)])
seen.append(parts())
print(seen)
END
)" "[9, 11, 2]"
is "a replaced topic is empty" "$(k -C -t wide -o beginning -e -q | wc -l)" 0
without_notes() { # test if no deleted topic is left to clean up
	[ -z "$(raftctl -t 10s ls raftkit/kafka/removed/)" ]
}
ok "raftd removes all data of the old topic" wait_for 20 without_notes

# Delete a topic through one server, and create it again in a group that a
# second server leads.  The second server has cached the old group.  It receives
# no Metadata request, which would refresh its cache.
raw() { # CASE SERVER TOPIC
	timeout 60 "$python" "$top/tests/interop/kafka/kafka_raw.py" "$1" \
	    "$(echo "$brokers" | cut -d , -f "$2")" "$3"
}
group_led_by() { # SERVER
	raftctl -t 10s group ls -j | jq -s "map(select(.leader == $1))[0].group"
}
raftctl -t 20s -g "$(group_led_by 1)" append moved old >/dev/null
is "a server refuses a request for a partition that it does not lead" \
    "$(raw end_offset 2 moved)" "error 6"
is "another server deletes the topic" "$(raw delete 1 moved)" 0
wait_for 20 without_notes
seq 1 3 | raftctl -t 20s -g "$(group_led_by 2)" append moved
serves_moved() {
	[ "$(raw end_offset 2 moved)" = 3 ]
}
ok "a server finds a topic that was created again in another group" \
    wait_for 20 serves_moved

# ---- consumer groups --------------------------------------------------------

coordinators() {
	ask <<'END'
import sys
from kafka.admin import KafkaAdminClient
admin = KafkaAdminClient(bootstrap_servers=sys.argv[1].split(","))
print(len(set(admin._find_coordinator_ids(["g%d" % i for i in range(60)]).values())))
END
}
all_coordinate() {
	[ "$(coordinators)" = 3 ]
}
ok "three servers coordinate consumer groups" wait_for 60 all_coordinate
is "deletion of an unknown consumer group returns error 69" "$(ask <<'END'
import sys
from kafka.admin import KafkaAdminClient
admin = KafkaAdminClient(bootstrap_servers=sys.argv[1].split(","))
print([e.errno for _, e in admin.delete_consumer_groups(["nobody"])])
END
)" "[69]"

# Static members with cooperative rebalancing.
python=$(find_python confluent_kafka)
if [ -n "$python" ]; then
	ask <<-'END'
		import sys
		from kafka.admin import KafkaAdminClient, NewTopic
		admin = KafkaAdminClient(bootstrap_servers=sys.argv[1].split(","))
		admin.create_topics([NewTopic("members", 6, 3)])
	END
	is "static members keep their partitions in a rebalance" \
	    "$(timeout 200 "$python" "$top/tests/interop/kafka/kafka_members.py" \
		"$brokers" members 2>"$T/members.err")" \
	    '{"shared": [2, 2, 2], "revoked": 2, "same": true, "noticed": 0, "times": [0, 50, -1], "seen": 600}' ||
	    show "$T/members.err"
else
	skip "static members keep their partitions in a rebalance" \
	    "python3-confluent-kafka is not installed"
fi

# ---- new groups -------------------------------------------------------------

# The servers poll the list of groups only once a second.
is "new partitions use a group that was just added" "$(ask <<'END'
import subprocess
import sys
from kafka.admin import KafkaAdminClient, NewPartitions, NewTopic
brokers = sys.argv[1]
admin = KafkaAdminClient(bootstrap_servers=brokers.split(","))
def run(*args):
    return subprocess.check_output(args, text=True).strip()
def uses(name, topic, create):
    group = run("raftctl", "-t", "20s", "group", "add", "--streams", name)
    create()
    record = run("raftctl", "-t", "10s", "get", "raftkit/topics/" + topic)
    return group in record.split("=")[-1].split(",")
print(uses("a", "new", lambda: admin.create_topics([NewTopic("new", 9, 3)])),
      uses("b", "new", lambda: admin.create_partitions({"new": NewPartitions(18)})),
      uses("c", "auto", lambda: run("kcat", "-b", brokers, "-L", "-t", "auto")))
END
)" "True True True"

raftctl -t 20s group add --streams --replicas 1 single >/dev/null
is "a topic keeps its replication factor, in groups that have the copies" \
    "$(timeout 200 "$admin" -B "$top/tests/interop/kafka/kafka_versions.py" \
	factors "$brokers" 2>&1)" ok
end
