#!/bin/sh
# test_kafka_transactions.sh: transactions of Kafka clients on one server.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,kafka)
if [ -z "$python" ]; then
	skip "transactions" "python3-kafka or python3-confluent-kafka is missing"
	end
fi
lab -n 1 -- --kafka 127.0.0.1:0
ok "a new cluster becomes healthy" raftctl -t 20s wait healthy
step() { # STEP
	SOCKET=$(client_of 1) "$python" \
	    "$top/tests/interop/kafka/kafka_transactions.py" "$broker" "$1" 2>&1 |
	    grep -v '|FATAL|' # librdkafka logs that a producer was fenced
}
broker=$(raftctl -t 20s status -j | jq -r .kafka)

# Some steps wait for timeouts, so all of them run at the same time.
pids=
for name in visibility waiting fencing compaction states epochs offsets \
    timeout notes exhausted lost age; do
	step $name >"$T/$name" &
	child $!
	pids="$pids $!"
done
wait $pids
passed() { # STEP DESCRIPTION
	is "$2" "$(cat "$T/$1")" ok
}
passed visibility "read_committed returns only committed records"
passed waiting "a commit ends the long poll of a consumer"
passed fencing "a new producer fences the old one, and aborts its records"
passed compaction "compaction drops aborted records and waits for open ones"
passed states "requests in the wrong state get Kafka's errors"
passed epochs "a producer can raise its epoch, but not after it was fenced"
passed offsets "offsets are unstable until their transaction ends"
passed timeout "a transaction is aborted after its timeout"
passed notes "a commit completes although its coordinator has failed"
passed exhausted "a producer gets a new ID after the last epoch"
passed lost "a transaction without a record does not block consumers"
passed age "the record of an unused ID is prepared"

tailed() { # OPTION...
	raftctl -t 10s -g streams tail "$@" seen | xargs
}
is "raftctl tail prints only committed records" "$(tailed --all)" "a b e"
is "raftctl tail counts back from the open transaction" "$(tailed -n 1)" e

raftctl -t 10s -g streams snapshot >/dev/null
raftlab kill 1 && raftlab start 1
is "aborted and open transactions survive a restart" \
    "$(raftctl -t 20s wait healthy >/dev/null && tailed --all)" "a b e"
ok "the record of an ID is deleted after seven days" \
    wait_for 60 sh -c 'raftctl get raftkit/transactions/aged; [ $? = 1 ]'
ok "the record of a recently used ID stays" \
    raftctl -t 10s get raftkit/transactions/seen
end
