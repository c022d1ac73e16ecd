#!/bin/sh
# test_open_requests.sh: a server that stops finishes the requests of its
# gateways, ends their waits and streams, and does not wait for a hung gateway.
. "$(dirname "$0")/../../common/lib.sh"

if ! python=$(find_python json); then
	skip "open requests during a stop" "python3 is missing"
	end
fi
export RAFT_TIMEOUT=30s
small_segments
# With this grace period, the server stops in time only if its gateways exit.
lab -n 1 -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 --grace 10m
pid=$(pid_of 1)
ok "the clients see the end of all their requests" \
    "$python" -B "$top/tests/interop/stop/open_requests.py" "$(gateway_of 1)" \
    "$(kafka_of 1)" "$pid"
cp "$T/tap.out" "$T/results"
result() { # NAME
	sed -n "s/^$1: //p" "$T/results"
}
ok "the server exits" wait_for 30 gone "$pid"
is "both gateways exit by themselves" \
    "$(grep -cE 'level=info.* event=(gateway|kafka).end .*status=0' \
	"$RAFT_LAB/1.log")" 2
is "a new client is refused" "$(result 'new client')" refused
is "idle connections are closed" "$(result idle)" "b'' b''"
is "a slow upload succeeds, and its response ends the connection" \
    "$(result upload)" "204 close"
is "a GET with ?wait= ends as after its timeout" "$(result polls)" \
    "304 close 304 close 404 close"
is "an event stream ends without an error" "$(result events)" :
is "a JSON watch ends with the error of etcd" "$(result watch)" \
    "etcdserver: server stopped"
is "a client that waits for a lock can retry" "$(result lock)" "503 close"
is "a gRPC watch and a keep-alive stream end with a status" \
    "$(result streams)" "1 3"
is "the first GOAWAY refuses no request" "$(result notice)" 2147483647
is "a waiting Fetch gets a response before its connection ends" \
    "$(result fetch)" "True b''"
is "a waiting JoinGroup gets NOT_COORDINATOR" "$(result join)" 16

echo '--gateway=127.0.0.1:0 --kafka=127.0.0.1:0 --grace=1s' | xargs -n 1 \
    >"$RAFT_LAB/args"
raftlab start 1
is "the slow upload is stored" "$(raftctl get upload)" halfdone
# The last GOAWAY can also precede both puts, if the client stalls.
is "exactly the puts up to the last GOAWAY are executed" \
    "$(raftctl get early && echo early; raftctl get late && echo late)" \
    "$([ "$(result 'last stream')" = 0 ] || echo early)"
is "the client that waited has left the queue of the lock" \
    "$(raftctl ls -j l/ | jq -r .key)" l/1
has_all_records() {
	[ "$("$python" -B "$top/tests/interop/kafka/kafka_raw.py" end_offset \
	    "$(kafka_of 1)" silent)" = "$(result records)" ]
}
ok "all records with acks=0 are stored" wait_for 30 has_all_records

pid=$(pid_of 1)
hung=$(pgrep -x -P "$pid" raftd-gateway)
child "$hung"
kill -s STOP "$hung"
kill "$pid"
ok "the server exits although its gateway hangs" wait_for 20 gone "$pid" "$hung"
ok "the server logs that it has killed the gateway" \
    grep -q "event=gateway.killed pid=$hung" "$RAFT_LAB/1.log"
end
