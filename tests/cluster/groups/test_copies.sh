#!/bin/sh
# test_copies.sh: groups get the copies that they lack, a shortfall is reported,
# and no protocol removes a server that a group needs.
# no-tls: uses the plain HTTP pages, and a client without a certificate
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

add_server() { # ID OPTION...
	id=$1
	shift
	raftlab add -- --wait "$@" >/dev/null 2>&1
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of "$id")
}
page() { # PATH
	curl -s "http://$(raftctl -s "$(client_of 1)" status -j | jq -r .http)$1"
}

lab -n 1 -- --election 1s --kafka 127.0.0.1:0 --gateway 127.0.0.1:0 \
    --http 127.0.0.1:0 --rebuild-after 8s
settles "a single server creates a group for Kafka" "streams=1"
raftctl -g streams append orders paid >/dev/null
raftctl group add --streams -r 1 own >/dev/null
ok "one copy is healthy on one server" raftctl wait healthy

# ---- a shortfall ------------------------------------------------------------

# A file keeps server 2 from creating any replica.
raftlab add -- -n >/dev/null
: >"$RAFT_LAB/2/groups"
raftctl add --wait 2="$(server_field 2 peer)" 2>/dev/null
RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of 2)
shows_refusal() {
	raftctl group changes -j | jq_true '.to == 2 and (.asked | not) and .error'
}
ok "group changes shows why a copy is missing" wait_for 30 shows_refusal
like "doctor names the shortfall" "$(complaints patient)" \
    "*group streams: *fewer replicas than wanted*"
must_fail "health fails" 1 raftctl health
like "the group's page names it" "$(page /groups/streams/health)" \
    "*fewer replicas than wanted*"
is "the metrics count it" \
    "$(page /groups/metrics | grep '^raftd_replicas_missing.* 1$')" \
    'raftd_replicas_missing{group="streams"} 1'
rm "$RAFT_LAB/2/groups"
settles "the group of Kafka grows with the cluster" "streams=1,2 own=1"

add_server 3 --learner
add_server 4
settles "it gets no vote on a learner" "streams=1,2,4 own=1"
like "a move onto such a replica warns" \
    "$(raftctl group move -n streams 1 4 2>&1)" "*one replica less*"
ok "a script can still ask for such a replica" raftctl group grow streams 4
ok "the cluster is healthy" raftctl wait healthy

# ---- removal ----------------------------------------------------------------

like "etcd's API does not remove the only copy of a group" \
    "$(curl_gateway 2 /v3/cluster/member/remove -s -d '{"ID": "1"}')" \
    "*group 'own' would have no majority*"
python=$(find_python msgpack)
if [ -n "$python" ]; then
	like "nor does another client" \
	    "$("$python" "$top/tests/common/rpc.py" "$(client_of 2)" call \
	    member.change '[{"op": "remove", "id": 1}]' 2>&1)" \
	    "*group 'own' would have no majority*"
else
	skip "nor does another client" "python3-msgpack is missing"
fi
ok "--keep-replicas allows it" raftctl remove -n --keep-replicas 1

# ---- lost servers -----------------------------------------------------------

raftctl promote -w 3
raftlab kill 2
settles "the replica of a server that is gone is rebuilt" "streams=1,3,4 own=1"
is "the new replica has the records" \
    "$(raftctl -s "$(client_of 3)" -g streams tail -n 1 orders)" paid
raftlab start 2
ok "the server deletes its old replica when it returns" \
    wait_for 30 test ! -e "$RAFT_LAB/2/groups/2/identity"

raftlab kill 4
raftctl remove -w --keep-replicas 4 2>/dev/null
settles "the silent replica of a removed server is replaced" "streams=1,2,3 own=1"
ok "group drain takes back a replica that nobody has asked for" \
    raftctl group drain 3
settles "the drained server stays empty" "streams=1,2 own=1"
ok "the cluster is healthy without that replica" raftctl wait healthy
raftctl group balance >/dev/null
ok "group balance uses the server again" wait_for 60 sh -c \
    "raftctl group ls -j | jq -se '.[0].servers == [1, 2, 3]'"
end
