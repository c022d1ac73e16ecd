#!/bin/sh
# test_kafka.sh: kcat writes a million lines while leaders are killed and a
# server is replaced.  No line is lost, repeated or reordered.
#
# LINES is the number of lines (default 1000000).
# long: writes and reads a million lines while servers are killed
# seconds: 900 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

if ! command -v kcat >/dev/null; then
	skip "a million lines through kcat" "kcat is not installed"
	end
fi
lines=${LINES:-1000000}
parts=10

# With the long election timeout, a short stall does not change a leader.
lab -n 4 -- --kafka 127.0.0.1:0 --election 2s
ok "a new cluster becomes healthy" raftctl -t 20s wait healthy
brokers=$(kafka_of 1 2 3 4)
placed() { # apply a jq filter to the stream group of the topic
	raftctl -t 10s group ls -j | jq "select(.group == $home)$1"
}
find_leader() { # set $leader
	leader=$(placed .leader)
	[ "$leader" -gt 0 ]
}
made() {
	timeout 20 kcat -b "$brokers" -L -t million -J |
	    jq_true '.topics[0].partitions[0].leader > 0'
}
ok "a new topic gets a leader" wait_for 60 made
home=$(raftctl -t 10s get raftkit/topics/million | sed 's/.*=//')

killed=
# disturb PART: inject the fault that follows part number PART of the input.
# kcat is still sending earlier lines at that time.
disturb() { # PART
	wait_for 60 find_leader
	case $1 in
	2 | 4 | 6)
		[ -z "$killed" ] || raftlab start "$killed"
		killed=$leader
		raftlab kill "$killed"
		;;
	8)
		raftlab start "$killed"
		raftctl -t 60s wait healthy
		wait_for 60 find_leader
		raftctl -t 60s group move "$home" "$leader" \
		    "$(placed .servers | jq '[1, 2, 3, 4] - . | .[0]')" &&
		    echo moved >"$T/moved"
		;;
	esac >>"$T/disturbed" 2>&1
}
write() {
	part=0
	while [ $part -lt $parts ]; do
		seq $((part * lines / parts + 1)) \
		    $(((part + 1) * lines / parts))
		part=$((part + 1))
		disturb $part
	done | timeout 600 kcat -b "$brokers" -E -P -t million \
	    -X enable.idempotence=true -X message.timeout.ms=300000 \
	    2>"$T/writer"
}
read_along() {
	timeout 600 kcat -b "$brokers" -E -C -t million -o beginning -q \
	    -c "$lines" -X allow.auto.create.topics=true \
	    >"$T/read" 2>"$T/reader"
}

read_along &
reader=$!
child $reader
ok "kcat writes $lines lines while three leaders are killed" write ||
    show "$T/writer" "$T/disturbed"
is "group move replaces a server while kcat writes" "$(cat "$T/moved")" moved ||
    show "$T/disturbed"
wait $reader
is "a concurrent reader exits with 0" $? 0
ok "the concurrent reader gets all lines in order" \
    sh -c 'seq 1 "$1" | cmp - "$2"' _ "$lines" "$T/read" || show "$T/reader"
timeout 300 kcat -b "$brokers" -C -t million -o beginning -e -q >"$T/again"
ok "the topic has exactly the lines that the concurrent reader got" \
    cmp "$T/read" "$T/again"
end
