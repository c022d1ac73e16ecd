#!/bin/sh
# test_rolling_restart.sh: curl and librdkafka get no error while all servers
# restart in turn.  test_etcd_go.sh checks the same for etcd's Go client.
. "$(dirname "$0")/../../common/lib.sh"

if ! python=$(find_python confluent_kafka); then
	skip "a rolling restart under load" \
	    "python3-confluent-kafka is not installed"
	end
fi
small_segments
# Each server restarts on its first ports.  Other tests could take these ports
# on 127.0.0.1 in the meantime.  The election timeout outlasts a short stall.
export RAFT_ELECTION=1s
lab -n 3 -- --gateway 127.0.0.94:0 --kafka 127.0.0.94:0
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
keep_gateway_ports 1 2 3
keep_kafka_ports 1 2 3

: >"$T/kafka"
"$python" "$top/tests/interop/stop/kafka_load.py" "$(kafka_of 1 2 3)" \
    "$T/stop" >"$T/kafka" 2>"$T/kafka.err" &
clients=$!
child $!
ok "the Kafka clients begin" wait_for 60 grep -q running "$T/kafka"

# Print the HTTP status and curl's exit status for each put.
put_keys() { # GATEWAY HEADER
	until [ -e "$T/stop" ] || [ ! -d "$T" ]; do
		curl -s -m 60 --fail-early --rate 200/s -X PUT -d x -H "$2" \
		    -w '%{http_code} %{exitcode}\n' "http://$1/v1/kv/[1-100]" ||
		    sleep 0.1
	done
}
for i in 1 2 3; do
	for connection in keep-alive close; do
		put_keys "$(gateway_of $i)" "Connection: $connection" \
		    >"$T/puts.$i.$connection" &
		clients="$clients $!"
		child $!
	done
done

ok "all servers restart" restart_in_turn 1 2 3
: >"$T/stop"
# shellcheck disable=SC2086 # they are words
wait $clients
# 7: the connection was refused, so the client can use another server
is "each put succeeds, or cannot connect" "$(sort -u "$T"/puts.* | xargs)" \
    "000 7 204 0"
is "each Kafka record is produced and consumed once, without an error" \
    "$(tail -n 1 "$T/kafka" | jq -c '[.errors, .missing, .duplicates]')" \
    "[[],0,0]" || show "$T/kafka.err"
note "$(cat "$T"/puts.* | grep -c ^204) puts; $(tail -n 1 "$T/kafka")"
is "no gateway is killed" "$(grep -h '\.killed' "$RAFT_LAB"/*.log)" ""
end
