#!/bin/sh
# test_kafka.sh: kcat writes and reads topics of raftd --kafka.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

if ! command -v kcat >/dev/null; then
	skip "raftd --kafka with kcat" "kcat is not installed"
	end
fi

# With the long election timeout, a short stall does not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --election 2s
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
brokers=$(kafka_of 1 2 3)
k() { # KCAT'S ARGUMENTS
	timeout 60 kcat -b "$brokers" "$@"
}
read_all() { # TOPIC KCAT'S ARGUMENTS
	topic=$1
	shift
	k -C -t "$topic" -o beginning -e -q "$@"
}
listed() { # JQ'S FILTER
	k -L -J | jq -r "$1"
}

# ---- servers and topics -----------------------------------------------------

three_lead() {
	[ "$(listed '.brokers | length')" = 3 ]
}
ok "kcat lists the three servers as brokers" wait_for 30 three_lead
ok "each of three servers leads one of three stream groups" \
    "$top/tests/interop/kafka/kafka_balanced.sh"
home() { # TOPIC: print the group with its first partition
	raftctl -t 10s get "raftkit/topics/$1" | sed 's/.*=//; s/,.*//'
}
seq 1 1000 >"$T/lines"
ok "a write creates a missing topic" k -P -t plain -l "$T/lines"
ok "kcat reads the lines that it wrote" sh -c 'cmp - "$1"' _ "$T/lines" <<END
$(read_all plain)
END
is "a new topic has one partition with three replicas" "$(listed '.topics[] |
    select(.topic == "plain").partitions | [length, (.[0].replicas | length)] |
    @csv')" 1,3
is "kcat reads keys and headers that it wrote" "$(printf 'key:value\n' |
    k -P -t keys -K: -H a=b && read_all keys -f '%k %s %h\n')" \
    "key value a=b"
is "raftctl reads the values that kcat wrote" \
    "$(raftctl -g "$(home plain)" tail --all plain | md5sum)" \
    "$(md5sum <"$T/lines")"
printf 'one\ntwo\n' >"$T/two"
ok "raftctl can append to a topic" \
    sh -c 'raftctl -g streams append ours <"$1"' \
    _ "$T/two"
is "kcat reads the values that raftctl wrote" \
    "$(read_all ours | xargs)" "one two"

for codec in gzip snappy lz4 zstd; do
	ok "kcat writes with $codec compression" \
	    k -P -t $codec -z $codec -l "$T/lines"
	ok "kcat reads with $codec compression" \
	    sh -c 'cmp - "$1"' _ "$T/lines" <<-END
	$(read_all $codec)
	END
	is "raftctl reads values with $codec compression" \
	    "$(raftctl -g "$(home $codec)" tail --all $codec | md5sum)" \
	    "$(md5sum <"$T/lines")"
done
ok "an idempotent producer can write" k -P -t once -X enable.idempotence=true \
    -l "$T/lines"
is "an idempotent producer writes each line once" \
    "$(read_all once | sort | uniq -u | wc -l)" 1000
logged() { # JQ'S FILTER: print its result for the logs of all groups
	for log in "$RAFT_LAB"/1/groups/*; do
		raftwal dump -o json "$log"
	done | jq -c '.op? | objects' | jq -se "$1"
}
ok "the log has the producer id and sequence of each batch" wait_for 20 logged '
    map(select(.method == "stream.append" and .params[0] == "once").params[3])
    | length > 0 and all(.producer > 0 and has("seq"))'
# A producer without acknowledgements often exits before the server has handled
# its records, especially the first records of a topic.
all_there() {
	[ "$(read_all "$topic" | wc -l)" = 1000 ]
}
for topic in blind blind1 blind2 blind3 blind4 blind5 blind6 blind7; do
	ok "a producer with acks=0 can write to topic '$topic'" \
	    k -P -t $topic -X acks=0 -l "$T/lines"
	ok "all records of a producer with acks=0 arrive in '$topic'" \
	    wait_for 20 all_there
done

# ---- offsets ----------------------------------------------------------------

is "kcat reads from a given offset" \
    "$(k -C -t plain -o 998 -e -q | xargs)" "999 1000"
is "kcat reads the last record" "$(k -C -t plain -o -1 -e -q)" 1000
is "a query returns the end offset of a topic" "$(k -Q -t plain:0:-1 | xargs)" \
    "plain [0] offset 1000"
is "a query returns the start offset of a topic" \
    "$(k -Q -t plain:0:0 | xargs)" "plain [0] offset 0"
k -C -t plain -o end -q -u -X fetch.wait.max.ms=40000 >"$T/tail" \
    2>"$T/tail.err" &
reader=$!
child $reader
one_more() { # write a record until the waiting reader prints one
	date +%s%N | k -P -t plain
	[ -s "$T/tail" ]
}
ok "a waiting reader receives a new record" wait_for 30 one_more
echo last | k -P -t plain
ok "a waiting reader gets a record before its wait time ends" \
    wait_for 20 grep -q last "$T/tail"
kill $reader

# ---- retention ---------------------------------------------------------------

python=$(find_python kafka)
if [ -n "$python" ]; then
	"$python" - "$brokers" >"$T/kept" 2>"$T/kept.err" <<-'END'
		import sys
		from kafka.admin import KafkaAdminClient, NewTopic
		admin = KafkaAdminClient(bootstrap_servers=sys.argv[1].split(","))
		admin.create_topics([
		    NewTopic(name, 1, 3, topic_configs={"retention.ms": ms})
		    for name, ms in (("ever", "-1"), ("never", "0"), ("hour", "3600000"))])
	END
	wait_for 20 logged 'map(select(.method == "stream.create").params[0]) |
	    ["ever", "never", "hour"] - . == []'
	is "retention.ms -1 means no limit, and 0 means 1 ms" \
	    "$(logged 'map(select(.method == "stream.create" and
	    (.params[0] | IN("ever", "never", "hour"))).params |
	    "\(.[0]) \(.[2].retention_ms)") | sort | join(", ")')" \
	    '"ever 0, hour 3600000, never 1"' || show "$T/kept.err"
else
	skip "the retention time of topics" "python3-kafka is not installed"
fi

# ---- consumer groups --------------------------------------------------------

consume() { # GROUP
	timeout 60 kcat -b "$brokers" -G "$1" -X auto.offset.reset=earliest \
	    -e -q keys plain 2>"$T/group.err"
}
is "a consumer group of two topics reads the topic 'keys'" \
    "$(consume g | grep -c value)" 1
is "a consumer group continues after its committed offsets" \
    "$(consume g | wc -l)" 0

# ---- refused requests -------------------------------------------------------

must_fail "raftd --kafka with a Unix socket exits with 78" 78 \
    raftd -n 1 -d "$T/d" -p "unix:$T/p" \
    --bootstrap "1=unix:$T/p" --kafka "unix:$T/k"
ok "the server closes a connection with an HTTP request" sh -c \
    'curl -sS -m 20 "http://$1/"; [ $? -ne 28 ]' _ "$(kafka_of 1)"

# ---- restart of the process -------------------------------------------------

pid=$(pgrep -P "$(pid_of 1)" -x raftd-kafka)
kill -s KILL "$pid"
is "raftd starts a new raftd-kafka after the old one died" \
    "$(read_all once | wc -l)" 1000
is "the new raftd-kafka has the same address" \
    "$(kcat -b "$(kafka_of 1)" -L -J -m 30 |
    jq '.brokers | length')" 3

# ---- access rights ----------------------------------------------------------

certificate() { # NAME
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
	    -nodes -subj "/CN=$1" -keyout "$T/$1.key" -out "$T/$1.csr"
	echo "subjectAltName=IP:127.0.0.1" >"$T/ext"
	openssl x509 -req -in "$T/$1.csr" -extfile "$T/ext" -days 2 \
	    -CA "$T/ca.pem" -CAkey "$T/ca.key" -CAcreateserial -out "$T/$1.pem"
}
{
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
	    -nodes -days 2 -subj "/CN=ca" -keyout "$T/ca.key" -out "$T/ca.pem"
	certificate server
	certificate shop
	certificate guest
} >"$T/openssl" 2>&1
printf '%s\n' "uid:$(id -u) admin" 'cn:shop write * orders' \
    'cn:guest read * orders' >"$T/access"
# Run like a service.  The user of the service has no line in the file.
mkdir "$T/tls"
chmod 711 "$T"
chmod 644 "$T/server.key"
user=
nobody='setpriv --reuid 65534 --regid 65534 --clear-groups'
if $nobody test -x "$build/bin/raftd" 2>/dev/null; then
	chown 65534:65534 "$T/tls"
	user=$nobody
fi
$user raftd -n 1 -d "$T/tls" -p "unix:$T/tls/p" --bootstrap "1=unix:$T/tls/p" \
    --access "$T/access" --kafka 127.0.0.1:0 --client-tls-ca "$T/ca.pem" \
    --client-tls-cert "$T/server.pem" --client-tls-key "$T/server.key" \
    2>"$T/tls.log" &
child $!
mine="raftctl -t 10s -s $T/tls/raftd.sock"
served() {
	$mine -g streams status -j | jq_true .leader
}
ok "a server with TLS certificates starts" wait_for 60 served
as() { # NAME KCAT'S ARGUMENTS
	name=$1
	shift
	timeout 60 kcat -b "$($mine status -j | jq -r .kafka)" \
	    -X security.protocol=ssl -X ssl.ca.location="$T/ca.pem" \
	    -X ssl.certificate.location="$T/$name.pem" \
	    -X ssl.key.location="$T/$name.key" -X message.timeout.ms=30000 "$@"
}
echo one >"$T/one"
ok "a certificate can write to its topic" as shop -P -t orders -l "$T/one"
is "a certificate can read its topic" \
    "$(as shop -C -t orders -o beginning -e -q)" one
like "a certificate cannot write to another topic" \
    "$(as shop -P -t bills -l "$T/one" 2>&1)" \
    '*authorization failed*'
like "an idempotent producer without write rights gets an error" \
    "$(as guest -P -t orders -X enable.idempotence=true -l "$T/one" 2>&1)" \
    '*Cluster authorization failed*'
ok "a certificate can use a transactional ID within its rights" \
    as shop -P -t orders -X transactional.id=orders-1 -l "$T/one"
like "a certificate cannot use another transactional ID" \
    "$(as shop -P -t orders -X transactional.id=bills -l "$T/one" 2>&1)" \
    '*Transactional Id authorization failed*'

# ---- in-sync replicas -------------------------------------------------------

raftlab down
lab -n 3 -- --kafka 127.0.0.1:0 --min-insync 3
brokers=$(kafka_of 1 2 3)
ok "a write succeeds with three in-sync replicas" \
    wait_for 60 k -P -t safe -l "$T/one"
find_follower() { # fails during an election
	victim=$(follower)
	[ -n "$victim" ]
}
wait_for 30 find_follower
raftlab kill "$victim"
# kcat quits if its first address fails before it has added the other ones.
# shellcheck disable=SC2046 # IDs
brokers=$(kafka_of $(seq 3 | grep -vx "$victim"))
too_few() {
	k -P -t safe -X retries=0 -l "$T/one" 2>&1 | grep 'in-sync replicas'
}
ok "a write with two of three in-sync replicas gets an error" \
    wait_for 60 too_few
ok "a new consumer group can still read" \
    k -G late -X auto.offset.reset=earliest -X enable.auto.offset.store=false \
    -c 1 safe
end
