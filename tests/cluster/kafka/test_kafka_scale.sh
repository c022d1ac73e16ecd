#!/bin/sh
# test_kafka_scale.sh: list and delete 10,000 partitions, 1,000 consumer groups
# and 4,000 lock waiters, and then reach the limits of a stream group.
# long: fills three servers with large lists
# seconds: 300 on a busy machine
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "large lists" "python3-msgpack is missing"
	end
fi
export RAFT_TIMEOUT=60s
has_voters() {
	raftctl -g streams members -j |
	    jq_true -s 'map(select(.voter)) | length == 3'
}
terms() {
	{ raftctl status -j && raftctl -g streams status -j; } |
	    jq .term | xargs
}
step() { # NAME
	PYTHONPATH=$top/tests/common "$python" -B \
	    "$top/tests/interop/kafka/kafka_scale.py" "$1" "$(kafka_of 1)" \
	    "$(client_of 1)"
}
streams() {
	raftctl -g streams "$@"
}
listed() {
	raftctl topic ls -j >"$T/topics" &&
	    jq -s 'map(.partitions) | add // 0' "$T/topics"
}

# Begin with one server, so that a single stream group gets all the load.
lab -n 1 -- --kafka 127.0.0.1:0 --election 2s
ok "the stream group starts" \
    wait_for 60 raftctl -t 10s -g streams wait healthy
ok "a second server joins" raftlab add
ok "a third server joins" raftlab add
ok "the stream group gets three voters" wait_for 60 has_voters
ok "the cluster becomes healthy" raftctl wait healthy
before=$(terms)

ok "the topics and consumer groups are created" step fill
is "raftctl lists all partitions" "$(listed)" 10000
ok "the stream group takes a snapshot" streams compact
ok "partitions, groups and waiters are listed and deleted" step list_and_delete
is "no partition is left" "$(listed)" 0

ok "Kafka clients see a topic with 16384 partitions" step widest_topic
is "raftctl lists this topic" "$(listed)" 16384
is "raftctl reads its last partition" \
    "$(streams tail --all --partition 16383 wide)" last
ok "raftctl shows the limits of its group" raftctl group keep streams
ok "16384 transactional IDs are listed" step most_transactions
ok "65536 consumer groups are listed, and the next is refused" step most_groups

is "there was no election" "$(terms)" "$before"
problems() {
	{ raftctl -j status --all && streams -j status --all; } |
	    jq -r '.problems[] | sub(" [(].*"; "")' | sort -u | paste -sd ,
}
has_only_full_tables() {
	[ "$(problems)" = \
	    "the table 'partitions' is full,the table 'readers' is full" ]
}
ok "the only problems are the full tables" wait_for 60 has_only_full_tables
note "problems: $(problems)"
end
