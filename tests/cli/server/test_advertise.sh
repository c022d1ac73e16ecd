#!/bin/sh
# test_advertise.sh: the gateway and the Kafka port report another address than
# the one where they listen, as a port mapping of a container requires.
. "$(dirname "$0")/../../common/lib.sh"

set -- -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p"
must_fail "an advertised address requires a listening address" 78 \
    raftd "$@" --check-config --kafka-advertise localhost:9092
like "the error names the missing setting" "$(cat "$T/err")" \
    "*'kafka-advertise' is set, but 'kafka' is not*"
for address in 0.0.0.0:2379 localhost:0 "unix:$T/g"; do
	must_fail "clients cannot be sent to ${address%%:*}" 78 raftd "$@" \
	    --check-config --gateway 127.0.0.1:0 --gateway-advertise "$address"
done
for url in http://db:443 https://db https://db:443/v3 https://u@db:443 \
    https:///socket; do
	must_fail "the gateway does not announce $url" 64 raftd "$@" \
	    --check-config --gateway 127.0.0.1:0 --gateway-advertise "$url"
done
must_fail "a URL cannot have a wildcard" 78 raftd "$@" --check-config \
    --gateway 127.0.0.1:0 --gateway-advertise https://0.0.0.0:443
must_fail "Kafka's address is never a URL" 64 raftd "$@" --check-config \
    --kafka 127.0.0.1:0 --kafka-advertise https://db:443

# The fixed ports are on a loopback address that no other test uses.
raftd "$@" --gateway 127.0.0.93:12379 --gateway-advertise db.example:2379 \
    --kafka 127.0.0.93:19092 --kafka-advertise 127.0.0.94:9092 2>"$T/log" &
server=$!
child $server
export RAFT_ENDPOINTS="$T/d/raftd.sock"
ok "the server starts" raftctl -t 30s wait healthy || show "$T/log"
is "status reports the advertised addresses" \
    "$(raftctl -t 10s status -j | jq -r '.gateway + " " + .kafka')" \
    "db.example:2379 127.0.0.94:9092"
etcd_advertises() { # URL
	curl -s -m 10 -d '{}' http://127.0.0.93:12379/v3/cluster/member/list |
	    jq_true ".members[0].clientURLs == [\"$1\"]"
}
ok "etcd's member list has the advertised address" \
    wait_for 30 etcd_advertises http://db.example:2379
ok "a browser can use the advertised name" curl -fs -m 10 -o /dev/null \
    -H 'Host: db.example' -H 'Origin: http://db.example' \
    http://127.0.0.93:12379/version
kafka_advertises() {
	timeout 20 kcat -b 127.0.0.93:19092 -L -J |
	    jq_true '.brokers[0].name == "127.0.0.94:9092"'
}
if command -v kcat >/dev/null; then
	ok "Kafka's metadata has the advertised address" \
	    wait_for 60 kafka_advertises
else
	skip "Kafka's metadata has the advertised address" "kcat is missing"
fi

kill $server
wait $server
echo 'gateway-advertise = https://db.example:443' >"$T/proxy.conf"
raftd "$@" --gateway 127.0.0.93:12379 -f "$T/proxy.conf" 2>"$T/log" &
child $!
ok "the member list has the URL of a proxy that ends TLS" \
    wait_for 60 etcd_advertises https://db.example:443
ok "a browser can use the name in that URL" curl -fs -m 10 -o /dev/null \
    -H 'Host: db.example' -H 'Origin: https://db.example' \
    http://127.0.0.93:12379/version
end
