#!/bin/sh
# test_kafka_removed_groups.sh: a new stream group takes the place of a removed
# one among the 64 that Kafka clients can use.
# long: it creates and removes 64 groups
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python kafka)
if [ -z "$python" ]; then
	skip "removed groups" "python3-kafka is not installed"
	end
fi

lab -n 1 -- --kafka 127.0.0.1:0
# Print the records of a topic.
consume() { # TOPIC
	timeout 60 "$python" -c 'import sys, kafka
c = kafka.KafkaConsumer(bootstrap_servers=sys.argv[1], consumer_timeout_ms=700)
p = kafka.TopicPartition(sys.argv[2], 0)
if p.topic in c.topics():
    c.assign([p])
    c.seek(p, 0)
    print(*(r.value.decode() for r in c))' "$(kafka_of 1)" "$1" 2>"$T/err"
}
is_served() { # GROUP
	[ "$(consume "$1")" = "in-$1" ]
}
add() { # GROUP...
	raftctl -t 60s group add --streams "$@" >/dev/null &&
	    raftctl -t 20s -g "$1" append "$1" "in-$1" >/dev/null
}

ok "a group that stays is added" add stays
for round in 1 2 3 4; do
	names=$(seq -f "old$round-%g" $((round < 4 ? 16 : 14)))
	# shellcheck disable=SC2086 # words
	add $names
	ok "Kafka clients see round $round" wait_for 30 is_served "old$round-1"
	for name in $names; do
		raftctl -t 20s group rm "$name" >/dev/null
	done
done
ok "two more groups are added" add other new
ok "a last group is added" add last
ok "Kafka clients read the last one" wait_for 30 is_served last
ok "they still read the first one" wait_for 30 is_served stays
end
