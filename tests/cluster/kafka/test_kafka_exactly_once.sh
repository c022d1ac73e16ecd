#!/bin/sh
# test_kafka_exactly_once.sh: two workers copy a topic in transactions, while
# workers and servers are killed or paused.  Each record is copied exactly once.
# With five servers, a coordinator has no replica of some stream groups.
# long: kills servers while transactions run
# seconds: 400 on a busy machine
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,kafka)
if [ -z "$python" ]; then
	skip "exactly once" "python3-kafka or python3-confluent-kafka is missing"
	end
fi
# Each server restarts on its first port.  Other tests could take that port on
# 127.0.0.1 in the meantime.
lab -n 5 -- --kafka 127.0.0.95:0
ok "a new cluster becomes healthy" raftctl -t 20s wait healthy
keep_kafka_ports 1 2 3 4 5
brokers=$(kafka_of 1 2 3 4 5)
script=$top/tests/interop/kafka/kafka_transactions.py
step() { # STEP ARGUMENT...
	"$python" "$script" "$brokers" "$@" 2>&1
}
# Start a worker, unless it is running.  A worker exits after an error.
start_worker() { # NAME
	[ ! -f "$T/$1.pid" ] || ! kill -s 0 "$(cat "$T/$1.pid")" 2>/dev/null ||
	    return 0
	"$python" "$script" "$brokers" copy "$1" >>"$T/$1.log" 2>&1 &
	child $!
	echo $! >"$T/$1.pid"
}
has_copied() { # COUNT
	start_worker one
	start_worker two
	counted=$(step count) || return
	copied=${counted%%[!0-9]*}
	[ "$copied" -ge "$1" ]
}

is "the topics are created" "$(step prepare)" ok
"$python" "$script" "$brokers" feed "$T/records" >"$T/feed" 2>"$T/feed.err" &
feed=$!
child $feed
copied=0
for i in 1 2 3 4 5; do
	ok "the workers make progress before fault $i" \
	    wait_for 120 has_copied $((copied + 500))
	if [ $((i % 2)) = 1 ]; then
		raftlab kill $i && kill -s KILL "$(cat "$T/one.pid")"
		wait "$(cat "$T/one.pid")" 2>/dev/null
		raftlab start $i
	else
		raftlab pause $i && sleep 3 && raftlab resume $i
	fi >"$T/fault" 2>&1
	is "fault $i is injected" $? 0 || show "$T/fault"
	raftctl -t 60s wait healthy >/dev/null
	has_copied 0
done
is "the servers have kept their ports" "$(kafka_of 1 2 3 4 5)" "$brokers"
touch "$T/records"
wait $feed
if ! is "the input is written" "$(cat "$T/feed")" ok; then
	note "$(tail -n 200 "$T/feed.err"; raftctl group ls -j)"
	end
fi
records=$(cat "$T/records")
ok "the workers copy all records" wait_for 120 has_copied "$records"
is "each record is copied exactly once" "$(step once "$records")" ok
no_notes() {
	[ "$(raftctl -t 5s ls --count raftkit/kafka/transactions/)" = 0 ]
}
ok "all stream groups learn all outcomes" wait_for 60 no_notes
note "$records records, $(cat "$T"/*.log | grep -c Traceback) errors of workers"
end
