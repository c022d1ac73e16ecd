#!/bin/sh
# test_server_list.sh: a client gets past a hung first server, but only to a
# server of the same cluster.
# no-tls: it starts its own servers, with TLS
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"
own_network -m "a client has one list of servers"
small_segments
cd "$T" || exit 71

# The servers know each other's client addresses only by name.
for id in 1 2 3; do
	echo "127.0.0.$id s$id.test"
	echo "127.0.0.$id all.test"
	echo "127.0.0.$id wrong.test"
done >hosts
echo 'multi on' >host.conf
mount --bind hosts /etc/hosts
{
	authority ca
	certificate ca server "DNS:all.test$(printf ,IP:127.0.0.%s 1 2 3 4)"
	certificate ca me DNS:me
} 2>openssl.log || show openssl.log
export RAFT_TLS_CA=ca.pem RAFT_TLS_CERT=me.pem RAFT_TLS_KEY=me.key \
    RAFT_TLS_AGENT=no RAFT_TIMEOUT=60s RESOLV_HOST_CONF="$T/host.conf"

serve() { # ID HOST BOOTSTRAP
	raftd -n "$1" -d "d$1" -c "$2:7000" --bootstrap "$3" --election 2s \
	    --unsafe-no-fsync --client-tls-ca ca.pem \
	    --client-tls-cert server.pem --client-tls-key server.key 2>>log &
	server=$!
	child $server
}
serve 4 127.0.0.4 "4=unix:$T/p4"
for id in 3 2 1; do
	serve $id s$id.test "1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3"
done
export RAFT_ENDPOINTS=127.0.0.1:7000,127.0.0.2:7000,127.0.0.3:7000
raftctl -s 127.0.0.4:7000 put k other
raftctl put k ours
wait_for 60 raftctl transfer 2 >/dev/null
raftctl wait healthy >/dev/null 2>&1
must_fail "TLS verifies the name at each of its addresses" 69 \
    raftctl -t 500ms -s wrong.test:7000 get k

# A client leaves any server after a second, which a busy machine can take.
start_clock() {
	started=$(date +%s%3N)
}
is_early() {
	[ $(($(date +%s%3N) - started)) -lt 1000 ]
}

start_clock
kill -s STOP $server
raftctl -s 127.0.0.1:7000,127.0.0.4:7000 get k >value &
sleep 0.3
kill -s CONT $server
wait $!
if is_early; then
	is "a pause sends no request to another cluster" "$(cat value)" ours
else
	skip "a pause sends no request to another cluster" "the machine is busy"
fi

gets_early() { # ENDPOINTS
	start_clock
	[ "$(raftctl -s "$1" get k)" = ours ] && is_early
}
kill -s STOP $server
ok "a client soon gets past a hung server and another cluster" \
    wait_for 30 gets_early 127.0.0.1:7000,127.0.0.4:7000,127.0.0.2:7000
ok "a client soon gets past a hung address of a name" \
    wait_for 30 gets_early all.test:7000

is_missed() {
	raftctl -j -s 127.0.0.2:7000 members |
	    jq -se 'any(.id == 1 and (.in_sync | not))' >/dev/null
}
wait_for 60 is_missed
# No machine receives the packets for this address.
ip link add near up type veth peer name far && ip link set far up &&
    ip address add 10.9.0.1/24 dev near &&
    ip neighbour add 10.9.0.2 lladdr 02:00:00:00:00:02 dev near || exit 71
must_fail "health gets past a vanished first server" 1 \
    raftctl -j -s 10.9.0.2:7000,127.0.0.2:7000 health
like "health names the missing member" \
    "$(jq -r 'select(.ok | not).what' out)" "*member 1*"
must_fail "health does not wait for its time limit if no server is left" 69 \
    timeout 30 raftctl -s 127.0.0.1:7000,127.0.0.9:7000 health
kill -s CONT $server
end
