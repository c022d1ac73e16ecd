#!/bin/sh
# test_kafka_lag.sh: the lag of consumer groups equals what Kafka's clients
# compute, and only clients with the rights see it.
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
small_segments

python=$(find_python confluent_kafka,kafka)
if [ -z "$python" ]; then
	skip "lag" "python3-kafka or python3-confluent-kafka is missing"
	end
fi
cd "$T" || exit 71
export RAFT_TIMEOUT=60s
step() { # STEP
	"$python" -B "$top/tests/interop/kafka/kafka_lag.py" "$brokers" "$1" 2>&1
}
has_two_homes() {
	raftctl get raftkit/kafka/readers | tr , '\n' | sort -u |
	    awk 'END { exit NR < 2 }'
}
lab -n 1 -- --kafka 127.0.0.1:0 --http 127.0.0.1:0
wait_for 60 raftctl -g streams wait healthy
raftctl group add --streams more >/dev/null
ok "both stream groups store offsets" wait_for 60 has_two_homes
brokers=$(kafka_of 1)
is "the lag is Kafka's, with transactions and compaction" "$(step prepare)" ok
is "the text has a total for each consumer group" \
    "$(raftctl -o text topic show plain |
    awk '$3 == "all" { print $1, $2, $4 == "-" ? $5 : $4 }' | xargs)" \
    "audit kafka 27 billing kafka 30 mail kafka 24 search kafka 21"
raftsnap save --streams backup
raftlab down

restore_cluster backup new 1 >/dev/null
start_restored new --kafka 127.0.0.1:0 --http 127.0.0.1:0
export RAFT_ENDPOINTS="$restored"
brokers=$(restored_brokers)
is "the lag is Kafka's before and after the gap of a restore" \
    "$(step restored)" ok
raftctl tail --reader copy --count 1 plain >/dev/null
is "a named reader has one entry, although both groups store its positions" \
    "$(raftctl topic show plain | jq -c '.readers[] | select(.kind == "reader") |
    [.reader, .lag - .skipped, [.positions[].partition]]')" \
    '["copy",33,[0,1,2,3]]'
raftctl topic set plain --keep-size 1
is "doctor warns once of each reader that the size limit threatens" \
    "$(raftctl -j doctor | jq -r 'select(.what == "lag").detail' |
    cut -d "'" -f 2,4 | tr "'" : | xargs)" \
    "audit:plain billing:plain copy:plain mail:plain search:plain"
stop_restored

printf '%s\n' "uid:$(id -u) admin" 'cn:topic read * plain/' \
    'cn:named read * plain/' 'cn:named read * plain@' 'cn:all read *' \
    'cn:team write * pl' 'cn:team read * m' 'cn:team write * mail' \
    'cn:team read streams bill' 'cn:team read more bill' 'cn:team backup' \
    "cn:team read * $(printf %0256d 0)" 'cn:part read * m' \
    'cn:part read streams plain/' 'cn:tail write * plain/' >access
{
	raftctl cert init
	raftctl cert server 1 127.0.0.1
	for name in topic named team part all tail; do
		raftctl cert client $name
	done
} >certs.log 2>&1
start_restored new --access "$T/access" -c 127.0.0.1:0 \
    --client-tls-ca "$T/certs/1/client-ca.pem" \
    --client-tls-cert "$T/certs/1/server.pem" \
    --client-tls-key "$T/certs/1/server.pem"
port=$(raftctl status -j | jq -r '.client[] | select(startswith("127."))')
as() { # NAME COMMAND...
	as_dir=certs/$1
	shift
	RAFT_TLS_CA=$as_dir/client-ca.pem RAFT_TLS_CERT=$as_dir/client.pem \
	    RAFT_TLS_KEY=$as_dir/client.pem RAFT_ENDPOINTS=$port "$@"
}
seen_by() { # NAME
	as "$1" raftctl topic show plain 2>&1 |
	    jq -r '.readers_complete, .readers[].reader' | xargs
}
is "a client that may read all keys sees all readers" "$(seen_by all)" \
    "true audit billing copy mail search"
is "the right for TOPIC@ shows only the named readers" "$(seen_by named)" \
    "true copy"
is "the right for the topic shows the topic, but no reader" \
    "$(seen_by topic)" false
like "such a client gets a warning" \
    "$(as topic raftctl -o text topic show plain 2>&1 >/dev/null)" \
    '*readers may be missing*'
is "a team sees each position of its own readers once" \
    "$(as team raftctl topic show plain | jq -c '[.readers_complete,
    (.readers[] | .reader, (.positions | length))]')" \
    '[true,"billing",4,"copy",4,"mail",4]'
is "it gets no warning" \
    "$(as team raftctl -o text topic show plain 2>&1 >/dev/null)" ""
like "a client that cannot ask all groups gets one" \
    "$(as part raftctl -g streams -o text topic show plain 2>&1 >/dev/null)" \
    '*readers may be missing*'
is "doctor names no reader to such a client" \
    "$(as topic raftctl -j doctor | grep -c '"lag"')" 0
call_as() { # NAME METHOD PARAMS
	as "$1" env RAFT_GROUP=streams "$python" "$top/tests/common/rpc.py" \
	    "$port" call "$2" "$3"
}
like "the lag needs the right for each topic" \
    "$(call_as topic stream.lag '[0, [["plain", [0, 0]], ["state", [0, 0]]]]')" \
    '*DENIED*'
like "the right for a name does not show the topics that it reads" \
    "$(call_as named stream.readers '["plain@", ""]')" '*DENIED*'
like "the right for a name does not show the members of later names" \
    "$(call_as team stream.positions '["bill", {"members": 1}]')" '*DENIED*'
like "the right for all keys shows them" \
    "$(call_as all stream.positions '["", {"members": 1}]')" '*generation*'

next_record() {
	as tail raftctl -j tail --reader own --count 1 -p 0 plain
}
first=$(next_record)
is "the right for the topic lets a named reader store its position" $? 0
ok "and continue from there" test "$(next_record)" != "$first"
like "the right to read the topic does not allow a commit" \
    "$(call_as topic stream.commit '["plain@own", [["plain", 0, 0, ""]]]')" \
    '*DENIED*'
for name in state@own plain@own/a plain; do
	like "the right for the topic does not cover the reader $name" \
	    "$(call_as tail stream.positions "[\"$name\"]")" '*DENIED*'
done
like "the right for the topic lets a client forget its reader" \
    "$(call_as tail stream.forget '["plain@own"]')" '*succeeded*'
stop_restored

end
