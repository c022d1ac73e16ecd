#!/bin/sh
# test_idle_memory.sh: an idle client with its own address costs little memory,
# and the gateways and raftd return memory when their clients have left.
# long: waits several times until the processes are idle
# no-tls: the clients use plain TCP
. "$(dirname "$0")/../../common/lib.sh"

obstacle=
# shellcheck disable=SC3045 # all our shells have -H
[ "$(ulimit -Hn)" -ge 20000 ] || obstacle="needs 20000 descriptors"
case $build in
*address* | *thread*) obstacle="a sanitizer keeps freed memory" ;;
esac
if [ -n "$obstacle" ]; then
	skip "the memory of idle clients" "$obstacle"
	end
fi
export RAFT_TIMEOUT=60s
python=$(find_python json)

resident_mb() { # PID
	awk '/^VmRSS/ { print int($2 * 1024 / 1000000) }' "/proc/$1/status"
}
is_within() { [ "$(resident_mb "$1")" -le "$2" ]; }
has_grown() { ! is_within "$1" 150; }
takes_at_most() { # NAME PID MB
	ok "$1" wait_for 60 is_within "$2" "$3"
	note "$(resident_mb "$2") MB, limit $3 MB"
}
connect() { # CASE ADDRESS COUNT
	: >"$T/ready"
	"$python" "$top/tests/cli/etcd/idle_clients.py" "$@" >"$T/ready" &
	clients=$!
	child $clients
	ok "$3 clients connect ($1)" wait_for 60 test -s "$T/ready"
}
count_addresses() {
	raftctl -j clients | jq -r .from | sort -u | grep -c '^127\.1\.'
}

lab -n 1 --tcp -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 --connections 2100 \
    --election 5s
jq -nc '{key: "large", value: ("v" * 240000)}' | raftctl import
jq -nr '"record" * 3000' | kcat -P -b "$(kafka_of 1)" -t events -p 0
raftd=$(server_field 1 pid)
gateway=$(pgrep -P "$raftd" raftd-gateway)
kafka=$(pgrep -P "$raftd" raftd-kafka)
raftd_mb=$(resident_mb "$raftd")
gateway_mb=$(resident_mb "$gateway")
kafka_mb=$(resident_mb "$kafka")
note "at the start: raftd $raftd_mb, gateway $gateway_mb, Kafka $kafka_mb MB"

# ---- idle clients -----------------------------------------------------------

connect watch "$(gateway_of 1)" 2000
is "raftd tells all addresses apart" "$(count_addresses)" 2000
takes_at_most "idle watchers cost little in the gateway" "$gateway" 80
takes_at_most "and in raftd" "$raftd" $((raftd_mb + 30))
kill $clients
takes_at_most "the gateway returns their memory" "$gateway" $((gateway_mb + 30))

connect kafka "$(kafka_of 1)" 2000
takes_at_most "idle Kafka clients cost little" "$kafka" $((kafka_mb + 20))
kill $clients
takes_at_most "their memory returns, too" "$kafka" $((kafka_mb + 20))

connect list "$(gateway_of 1)" 500
takes_at_most "an idle client keeps no buffers of a large response" \
    "$gateway" $((gateway_mb + 50))
kill $clients

# ---- slow clients -----------------------------------------------------------

connect watch "$(gateway_of 1)" 200
jq -nc '("v" * 50000) as $value | range(40) | {key: "w/\(.)", $value}' |
    raftctl import
ok "slow watchers leave much output unread" wait_for 60 has_grown "$gateway"
note "gateway $(resident_mb "$gateway") MB, raftd $(resident_mb "$raftd") MB"
kill $clients
takes_at_most "the gateway returns that memory" "$gateway" $((gateway_mb + 30))
takes_at_most "and so does raftd" "$raftd" $((raftd_mb + 30))

connect native "$RAFT_ENDPOINTS" 200
ok "raftd's own clients leave much unread" wait_for 60 has_grown "$raftd"
note "raftd $(resident_mb "$raftd") MB"
kill $clients
takes_at_most "raftd returns that memory" "$raftd" $((raftd_mb + 30))
end
