#!/bin/sh
# test_kafka_raw.sh: raftd --kafka and clients that pipeline requests, read no
# responses or disconnect early.  The server handles their requests and frees
# their memory.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

if ! command -v kcat >/dev/null; then
	skip "raftd --kafka with unusual clients" "kcat is not installed"
	end
fi

# This test measures the memory of the server.  Limit the memory that a
# sanitizer keeps.
ASAN_OPTIONS=$ASAN_OPTIONS:quarantine_size_mb=8
# The server restarts on the same port.  Other tests could take that port on
# 127.0.0.1 in the meantime.
broker=127.0.0.92:0
serve() {
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --kafka "$broker" --kafka-partitions 20 2>>"$T/log" &
	server=$!
	child $server
	RAFT_ENDPOINTS=$T/d/raftd.sock
	export RAFT_ENDPOINTS
	raftctl -t 20s wait healthy >/dev/null
	broker=$(raftctl -t 10s status -j | jq -r .kafka)
}
python=$(find_python json)
raw() { # CASE...
	timeout 300 "$python" "$top/tests/interop/kafka/kafka_raw.py" "$1" "$broker" \
	    ${2:+"$2"} 2>"$T/raw.err" || show "$T/raw.err"
}
k() { # KCAT'S ARGUMENTS
	timeout 60 kcat -b "$broker" "$@"
}
# A coordinator that loads slowly responds with NOT_COORDINATOR, and the raw
# requests have no retries.  Error 25 is UNKNOWN_MEMBER_ID.
coordinates() {
	[ "$(raw heartbeat)" = 25 ]
}

serve
ok "a new server becomes the coordinator" wait_for 60 coordinates
member=$(raw member)
is "a former member cannot join with its ID" "$(raw generation)" "1 2 25"
is_forgotten() {
	raftctl -t 10s get raftkit/kafka/generation &&
	    [ "$(raw state empties)" = Dead ]
}
ok "the record of an empty group is deleted" wait_for 60 is_forgotten
kill -s KILL $server
wait $server
serve
ok "a restarted server becomes the coordinator" wait_for 60 coordinates
is "a member keeps its place after its coordinator died" \
    "$(raw survivor "$member")" "0 0 ${#member} ['/127.']"
is "a new coordinator refuses the commit of a stranger" \
    "$(raw survivor stranger)" "25 25 ${#member} ['/127.']"
is "the generation of an empty group survives its coordinator" \
    "$(raw generation)" "3 4 25"
raftctl -t 20s group add --streams two three >/dev/null
shared() {
	raftctl -t 10s get raftkit/kafka/readers | tr , '\n' | sort -u | wc -l |
	    grep -x 3
}
wait_for 60 shared
is "the offsets of a topic are deleted with it, in all stream groups" \
    "$(raw recreate)" "({0}, {7}, {3}, {-1}, {7})"
wide() {
	k -L -t wide -J | jq_true '.topics[0].partitions | length == 20'
}
ok "a new topic has 20 partitions" wait_for 60 wide
raw versions >"$T/versions"
ok "the server answers all versions of all Kafka requests, at least 138" awk '
    $2 == "versions" && $1 >= 138 { found = 1 } END { exit !found }' \
    "$T/versions" || show "$T/versions"
is "the newest versions have a topic ID, but no leader epoch" "$(raw newest)" \
    "([0, 3], True, -1, True, True, [[0, 7, -1, b'note', 0]], [0, True, 0])"
is "an unknown producer gets a temporary error, and can raise its epoch" \
    "$(raw forgotten)" "(19, 0, 0)"
is "ListOffsets finds the largest timestamp" "$(raw times)" \
    "-1@-1 0@1000 2@9000 2@9000 2@9000 4@8000"

is "a response describes a repeated topic or group only once" \
    "$(raw again)" "1 1"

is "a metadata request does not create __consumer_offsets" \
    "$(k -L -t __consumer_offsets -J | jq '.topics[0].partitions | length')" 0

raw race >/dev/null
is "clients that race to create 600 topics create all of them" \
    "$(raftctl ls --count raftkit/topics/race)" 600
grown() { # count topics whose partitions were created twice
	raftctl -j ls raftkit/topics/race | jq -r .value | grep -c '[0-9]=.*='
}
is "a topic has the partition count of the client that creates it" \
    "$(grown)" 0
is "DescribeLogDirs reports the sizes of the requested partitions" \
    "$(raw sizes)" "([('sized', 0, False), ('sized', 2, True)], [], True)"

# ---- clients that disconnect ------------------------------------------------

is "the server handles 50 commits of a client that disconnected" \
    "$(raw commit)" 50
is "a change of topic settings accepts valid values only" \
    "$(raw alter)" "(36, [0, 0, 0, 0, 0, 0, 0, 0, 40])"

is "a consumer group can commit the offsets -1 and -2" "$(raw unset)" "7 -1 -2"

is "offsets cannot be deleted while a consumer reads the topic" \
    "$(raw forget)" "[0, 0] 69 [86, 0] a1=6 b0=7"
is "a list of consumer groups can be filtered by state and type" \
    "$(raw listed)" \
    "empty=Empty=classic,lives=CompletingRebalance=classic empty=Empty=classic empty=Empty=classic none"
is "a commit can be larger than the value limit" "$(raw large)" "{0} 1000 1"

is "a produce request above the limit gets error 10" \
    "$(raw bulk)" "{10}"

door=$(pgrep -P $server -x raftd-kafka)
connections() {
	find "/proc/$door/fd" -lname 'socket:*' | wc -l
}
before=$(connections)
as_before() {
	[ "$(connections)" -le "$before" ]
}
raw deaf >/dev/null
ok "the server closes connections that read no responses" \
    wait_for 60 as_before ||
    note "$before, then $(connections)"

# ---- size limits of responses -----------------------------------------------

head -c 150000 /dev/urandom | base64 -w 1000 >"$T/lines"
part=0
while [ $part -lt 20 ]; do
	k -P -t wide -p $part -l "$T/lines" || break
	part=$((part + 1))
done
is "a fetch response obeys its limit and has all 20 partitions" \
    "$(raw fetch wide)" "20 of 20 partitions, little"

mkfifo "$T/go"
raw greedy wide <"$T/go" >"$T/greedy" &
reader=$!
child $reader
exec 3>"$T/go"
ok "a client sends 100 requests and reads no response" \
    wait_for 60 grep -q asked "$T/greedy"
memory() { # MiB
	awk '/^VmRSS/ { print int($2 / 1024) }' "/proc/$door/status"
}
ok "a client that reads no response costs less than 150 MiB" \
    [ "$(memory)" -lt 150 ] || note "$(memory)"
exec 3>&-
wait $reader

# ---- restarts of the server -------------------------------------------------

topics=$(k -L -J | jq '.topics | length')
raw least <"$T/go" >"$T/least" &
watcher=$!
child $watcher
exec 3>"$T/go"
wait_for 60 grep -q started "$T/least"
for _ in 1 2 3 4 5; do
	kill $server
	wait $server
	serve
	k -L >/dev/null
done
echo >&3
wait $watcher
is "a restarting server lists all topics or none" \
    "$(tail -n 1 "$T/least")" "$topics"
ok "the log has no sanitizer report or failed assertion" sh -c \
    '! grep -E "Sanitizer|runtime error:|Assertion" "$1"' _ "$T/log"
end
