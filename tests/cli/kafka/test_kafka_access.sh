#!/bin/sh
# test_kafka_access.sh: the rules of raftd.access(5) for Kafka clients.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python ssl)
cd "$T" || exit 1
cat >access <<END
uid:$(id -u) admin
*          read  *       news/
cn:owner   write
cn:reader  read  *       versions/
cn:reader2 read  *       vers
cn:bills   write *       bills/
cn:worker  write *       status/
cn:worker2 write *       status/
cn:relay   write *       relay
cn:shop    read  *       shop-
cn:shop    read  1       shop
cn:shop    read  *       shop-a/
cn:shop    read  *       stock/
cn:shop    read  *       stock.y
cn:public  write streams
cn:private write private
END
{
	raftctl cert init
	raftctl cert server 1 127.0.0.1
	names=$(sed -n 's/^cn:\([^ ]*\).*/\1/p' access | uniq)
	for name in stranger $names; do
		raftctl cert client "$name"
	done
} >certs.log 2>&1
grep -v news/ access >rules
serve_with() { # OPTION...
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --kafka 127.0.0.1:0 --access "$T/rules" "$@" 2>>log &
	server=$!
	child $server
	raftctl -t 20s wait healthy >/dev/null
}
serve() {
	serve_with --client-tls-ca "$T/certs/1/client-ca.pem" \
	    --client-tls-cert "$T/certs/1/server.pem" \
	    --client-tls-key "$T/certs/1/server.pem"
}
run_case() { # CASE [CLIENT]
	timeout 120 "$python" -B "$top/tests/interop/kafka/kafka_access.py" "$1" \
	    "$(raftctl -t 10s status -j | jq -r .kafka)" ${2:+"$2"} 2>&1
}
export RAFT_ENDPOINTS="$T/d/raftd.sock"
serve
wait_for 60 raftctl -t 10s -g streams wait healthy

is "every request of a client without rights is refused" \
    "$(run_case walk stranger)" "all refused"
ok "the server logs a refusal" \
    grep -q 'event=denied who=cn:stranger method=Produce' log
is "every request of a client with rights for another topic is refused" \
    "$(run_case walk bills)" "all refused"
is "the right for a topic allows to join its consumers, but not to commit" \
    "$(run_case readers)" \
    "([0, 0, 30], [0, True, 79], [30, False, 30], 0, ['versions'])"
is "the settings of a group need the rights for its name" \
    "$(run_case settings)" "[[30, 30, 30], [0, 30, 30], [0, 0, 0]]"
is "the owner of a group replaces a member with unrelated rights" \
    "$(run_case squatter)" "[0, 0, 30, 30, 0]"
is "a transaction can commit an offset without a right for the topic" \
    "$(run_case relay)" "[0, 0, 0, 0]"
is "a commit does not reveal whether a hidden partition exists" \
    "$(run_case probe)" "[[0, 0], [0, 0], [0, 3]]"
topics="['shop-a', 'shop-a.b', 'shop-ab', 'shop-b', 'stock']"
is "each list has exactly the topics and groups that prefix rules allow" \
    "$(run_case lists)" "[$topics, $topics, ['shop-app'], ['shop-a']]"
is "so has the list of resources with settings" "$(run_case resources)" \
    "[(31, 31, []), (0, 0, ['bills']), (0, 0, ${topics%]}, 'shop-h'])]"
is "rights apply to each group and transactional ID of a request" \
    "$(run_case batches)" \
    "([(30, []), (0, ['shop-a'])], [(53, []), (0, ['shop-a'])], ['shop-id'])"
is "a pattern matches only the topics that the client may read" \
    "$(run_case patterns)" "(29, ['stock'])"

cp access rules
kill -s HUP $server
wait_for 60 grep -q 'in=streams event=reload$' log
is "a group without subscriptions accepts the rights of its members" \
    "$(run_case workers)" "[0, 79, 30, 30, 30]"
kill $server
wait $server
serve
is "a new coordinator knows the rights of the members" \
    "$(run_case beat worker) $(run_case beat bills)" "25 30"

grep -v news/ access >rules
kill -s HUP $server
is_reloaded() {
	[ "$(grep -c 'in=streams event=reload$' log)" = 2 ]
}
wait_for 60 is_reloaded
raftctl -t 20s group add --streams private >/dev/null
has_slots() {
	raftctl -t 10s get raftkit/kafka/readers | grep 3 &&
	    raftctl -t 10s get raftkit/kafka/leader/3
}
wait_for 60 has_slots
is "a topic is managed with the rights in its own stream groups" \
    "$(run_case topics)" \
    "([29, 29, 29, 29, 29], [0, 0, 29, 29, 29], [0, 0, 0, 0, 0], 0, 31, 31)"
is "a waiting Fetch gets no record after a reload has removed its right" \
    "$(run_case waiting $server)" "(29, b'')"
kill $server
wait $server
serve_with
is "a client is refused after a reload has removed its right" \
    "$(run_case revoked $server)" "[True, True, True, True]"
is "the changes that were checked against the old rules have no effect" \
    "$(raftctl -t 10s ls raftkit/ | grep doomed) $(raftctl -t 10s get -j \
	raftkit/topics/doomed | jq .version)" "raftkit/topics/doomed 1"
ok "the log has no sanitizer report or failed assertion" sh -c \
    '! grep -E "Sanitizer|runtime error:|Assertion" "$1"' _ log
end
