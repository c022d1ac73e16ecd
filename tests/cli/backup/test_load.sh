#!/bin/sh
# test_load.sh: raftsnap load restores topics and stream groups into a running
# cluster, with their offsets, and never mixes them with other records.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,msgpack)
if [ -z "$python" ]; then
	skip "load" "python3-confluent-kafka or python3-msgpack is missing"
	end
fi
cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/d/raftd.sock" RAFT_TIMEOUT=30s
serve() { # OPTION...
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    "$@" 2>>log &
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
load() {
	raftsnap -t 30s load "$@"
}
consumed() { # TOPIC
	timeout 60 kcat -b "$broker" -t "$1" -C -e -q -X fetch.wait.max.ms=10 \
	    -f '%p %o %T %k %s %h\n' | sort
}
tailed() { # GROUP TOPIC
	raftctl -g "$1" -j tail --all "$2" | jq -c '[.offset, .time, .value]'
}
shown() { # TOPIC FILTER
	raftctl topic show "$1" | jq -c "$2"
}
add_group() { # NAME
	raftctl group add --streams "$1" >/dev/null
}
is_compacted() {
	[ "$(consumed users | wc -l)" = 3 ]
}

# ---- the backup -------------------------------------------------------------

serve --kafka 127.0.0.1:0
wait_for 60 raftctl -t 10s -g streams wait healthy
add_group logs
kafka create orders 3 retention.ms=-1 retention.bytes=900000000 \
    max.message.bytes=70000
kafka transactions orders
echo after | kcat -b "$broker" -t orders -p 0 -P
kafka commit billing orders 1 2
# Either group can have the coordinator.
for group in streams logs; do
	call $group stream.commit '["epochs", [["orders", 1, 2, "", 0, 7077]]]'
done >/dev/null
kafka create users 1 cleanup.policy=compact max.compaction.lag.ms=3600000
{ echo a:1; echo b:1; seq -f 'c:%0100.0f' 300; } |
    kcat -b "$broker" -t users -K : -P
ok "a topic is compacted" wait_for 60 is_compacted
echo a:2 | kcat -b "$broker" -t users -K : -P
consumed users >users

restart # these topics must not become Kafka's before the backup
add_group plain
seq 300 | raftctl -g plain append web
call plain stream.trim '["web", 0, 100]' >/dev/null
raftctl -g plain tail --reader audit --count 199 web >/dev/null
head -c 200000 /dev/zero | tr '\0' x | raftctl -g plain append web -
raftctl -g plain append web last
raftctl topic set web --keep 9d
raftctl -g plain append empty x
call plain stream.append '["empty", 0, "", {"count": 2147483647}]' >/dev/null
call plain stream.trim '["empty", 0, 2147483648]' >/dev/null
# Group 1 has committed a transaction, but its stream group does not know yet.
raftctl -g plain append decided before
call plain stream.append '["decided", 0, "inside",
    {"owner": "o", "transaction": 7, "timeout_ms": 600000}]' >/dev/null
(
	export RAFT_WHO=raftd
	call 1 put "[\"raftkit/kafka/transactions/$(
	    raftctl -g plain status -j | jq .group)/7\", \"commit o\"]" >/dev/null
)
raftctl group keep --keep 30d plain
tailed plain web >web
raftsnap -t 30s save --streams backup
restart --kafka 127.0.0.1:0

# ---- refusals ---------------------------------------------------------------

for words in "" "--as x -g plain" "--topic web -d d" "--topic web --into 1" \
    "--topic web --into none" "--topic orders --as a/b"; do
	# shellcheck disable=SC2086
	must_fail "'load $words' is refused" 64 raftsnap load $words backup
done
must_fail "load fails without a directory for temporary files" 73 \
    env TMPDIR=missing raftsnap load --topic web --as other backup
like "it names that directory and TMPDIR" "$(cat "$T/err")" \
    "*'missing': *temporary file*No such file*set TMPDIR*"
must_fail "restore refuses --topic" 64 \
    raftsnap restore --topic web -m 1=a:1 backup new
must_fail "load fails for a missing topic" 66 raftsnap load --topic we backup
must_fail "load fails for a key-value group" 66 raftsnap load -g 1 backup
for topic in web orders; do
	must_fail "load does not overwrite '$topic'" 73 \
	    raftsnap load --topic $topic backup
	like "the error advises a deletion" "$(cat err)" "*topic rm*"
done
raftsnap -t 30s save --no-streams keys
advice() { # ARGUMENT...
	load "$@" 2>&1 | sed 's/.*: //'
}
is "load advises no deletion if the backup lacks the stream groups" \
    "$(advice --topic orders keys)" "use another backup"
is "the same holds with --into" \
    "$(advice --topic orders --into plain keys)" "use another backup"
is "the same holds if the topic was empty" \
    "$(advice --topic empty backup)" "use another backup"
must_fail "load does not mix two topics" 73 \
    raftsnap load --topic orders --as web backup
head -c $(($(wc -c <backup) - 1024)) backup >short
must_fail "load refuses a backup that lacks its end" 65 \
    raftsnap load --topic orders --as copy short
raftctl group keep --keep-size 300K plain 2>/dev/null
must_fail "load does not exceed the size limit of a group" 73 \
    raftsnap load --topic web --as copy backup
raftctl group keep --keep-size all plain 2>/dev/null
must_fail "a refused command has created nothing" 1 raftctl topic show copy

# ---- Kafka's topics ---------------------------------------------------------

raftctl topic rm orders
is "load restores a deleted topic from a pipe" \
    "$(cat backup | load --topic orders - | jq -c '[.partitions, .ok]')" \
    "[3,true]"
orders=$(consumed orders | sed 's/ [0-9]*  after/ after/' | xargs)
is "committed records keep their offsets, times, keys and headers" "$orders" \
    "0 0 1000 key first h=v 0 2 1000 key second h=v 0 4 after 1 0 1000 key first h=v 1 2 1000 key second h=v"
is "the settings are restored" \
    "$(kafka settings orders retention.ms retention.bytes max.message.bytes)" \
    "-1 900000000 70000"
is "the offsets of a consumer group are restored" \
    "$(kafka committed billing orders 1)" 2
# The coordinator of the consumer group can be in any stream group.
like "so are their leader epochs" "$(for group in streams logs plain; do
	call $group stream.positions '["epochs"]'
done)" '*, 7077]*'
echo new | kcat -b "$broker" -t orders -p 1 -P
kafka commit billing orders 1 5
ends=$(shown orders '.ranges | map(.end)')
is "each partition skips offsets, even one that the backup lacks" \
    "$(echo "$ends" | jq 'min >= 1e9')" true
is "the gaps do not count as records" "$(shown orders .records)" 10
is "a consumer at the offset of a lost record gets the new one" \
    "$(timeout 60 kcat -b "$broker" -t orders -p 1 -o 50 -C -e -q \
    -X fetch.wait.max.ms=10 -X auto.offset.reset=error)" new
ok "load can be repeated" load --topic orders backup
is "it then changes neither new records nor new offsets" \
    "$(shown orders '.ranges | map(.end)') $(kafka committed billing orders 1)" \
    "$ends 5"

ok "load restores a compacted topic under a new name" \
    load --topic users --as people --into plain backup
is "raftctl reads the compacted records at their offsets" \
    "$(raftctl -g plain -j tail --all people | jq .offset | tail -n 3 | xargs)" \
    "1 301 302"
is "Kafka clients read them, too" \
    "$(consumed people | grep -v ' a 1')" "$(grep -v ' a 1' users)"
end=$(shown people '.ranges[0].end')
seq -f 'c:%0100.0f' 300 | kcat -b "$broker" -t people -K : -P
people_are_compacted() {
	[ "$(consumed people | cut -d ' ' -f 2 | sort -n | xargs)" = \
	    "1 302 $((end + 299))" ]
}
ok "compaction continues in the restored topic" wait_for 60 people_are_compacted

# ---- an interruption --------------------------------------------------------

raftctl topic rm web
restart --kafka 127.0.0.1:0 --value-max 100K
must_fail "load stops at a record that is too large" 78 \
    raftsnap -t 30s load --topic web backup
is "the topic is marked as incomplete" "$(shown web '[.state, .ranges[0].end]')" \
    '["restoring",300]'
is "readers see no record of it" "$(raftctl -g plain tail web)" ""
must_fail "the topic accepts no other records" 1 raftctl -g plain append web x
like "Kafka clients do not see it" \
    "$(kcat -b "$broker" -L -t web -X allow.auto.create.topics=false)" \
    '*"web" with 0 partitions*'
restart --kafka 127.0.0.1:0
ok "load continues" load --topic web backup
is "the records have their offsets and times" "$(tailed plain web | cksum)" \
    "$(cksum <web)"
is "a reader continues at its position" \
    "$(raftctl -g plain tail --reader audit --count 1 web)" 300
raftctl -g plain append web new
is "tail -n counts records across the gap" \
    "$(raftctl -g plain tail -n 2 web | xargs)" "last new"
is "the topic has its limit" "$(shown web '.settings["retention.ms"]')" \
    '"777600000"'

# ---- groups -----------------------------------------------------------------

add_group second
ok "load restores a group under a new name" sh -c \
    'raftsnap -t 30s load --reuse-offsets -g plain --into second backup 2>note'
like "it names the limits of the group" "$(cat note)" \
    "*group keep --keep 2592000000ms second*"
is "the new group has the records" "$(tailed second web | cksum)" \
    "$(cksum <web)"
is "a transaction that was decided in the backup is committed" \
    "$(raftctl -g second tail decided | xargs)" "before inside"
is "with --reuse-offsets, an empty partition keeps its offset" \
    "$(raftctl -g second topic show empty | jq -c '.ranges[0] | [.start, .end]')" \
    "[2147483648,2147483648]"

raftctl topic rm orders
must_fail "load -g skips a deleted topic that spans groups" 1 \
    raftsnap -t 30s load -g "$(shown users '.groups[0]' | tr -d '"')" \
    --into second backup
load --topic orders backup >/dev/null
raftsnap -t 30s save --streams later
lost=$(shown orders '.ranges[1].group' | tr -d '"')
raftctl group rm --force "$lost"
is "a topic has lost partitions with a group" "$(shown orders .state)" '"lost"'
must_fail "load needs the group" 73 raftsnap load -g "$lost" later
add_group "$lost"
ok "load restores a lost group" load -g "$lost" later
has_orders() {
	[ "$(consumed orders | sed 's/ [0-9]*  after/ after/' | xargs)" = "$orders" ]
}
ok "Kafka clients read all partitions again" wait_for 60 has_orders
is "the offsets of the consumer group are there" \
    "$(kafka committed billing orders 1)" 2
ok "the restore of a group can be repeated" load -g "$lost" later

# A producer has created the name of a topic whose restore was interrupted.
id=$(raftctl -g plain status -j | jq .group)
call plain stream.create '["partial", [0], {"restore": 1}]' >/dev/null
call 1 txn '[{"then": [{"put":
    {"key": "raftkit/topics/partial", "value": "0 0 1='"$id"'"}}]}]' >/dev/null
raftsnap -t 30s save --streams during
must_fail "load skips a topic that is incomplete in the backup" 1 \
    raftsnap -t 30s load --topic partial --as whole during

# ---- a consumer group gets another coordinator during the restore -----------

assign_slots() { # GROUP
	slots=$(yes "$(raftctl -g "$1" status -j | jq .group)" | head -n 120 |
	    paste -sd ,)
	(
		export RAFT_WHO=raftd
		call 1 put "[\"raftkit/kafka/readers\", \"$slots\"]" >/dev/null
	)
}
restart
assign_slots plain
mkfifo gate
"$python" "$top/tests/common/gate_proxy.py" stream.commit gate proxy \
    d/raftd.sock &
child $!
wait_for 60 test -S proxy
load -s "unix:$T/proxy" --topic orders --as moved later >/dev/null &
loader=$!
child $loader
{ assign_slots second; } 3>gate
wait $loader
is "the offsets follow their consumer group" \
    "$? $(call second stream.positions '["billing"]' | grep -c moved)" "0 1"
# A move that has found no offsets yet requires this key to be unchanged.
settings_rev() {
	raftctl get -j raftkit/kafka/settings | jq .mod_rev
}
before=$(settings_rev)
load --topic orders --as again later >/dev/null
ok "load cancels the moves that have begun" \
    test "$(settings_rev)" -gt "$before"
end
