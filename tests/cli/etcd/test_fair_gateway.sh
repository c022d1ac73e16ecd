#!/bin/sh
# test_fair_gateway.sh: raftd knows the clients of its gateways, and a noisy one
# takes neither the connections, the watches nor the memory of the others.
# check-all: starts 63,000 watches, and reads 500 MB
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
python=$(find_python json)
clients() { # CASE ADDRESS
	"$python" "$top/tests/cli/etcd/fair_gateway.py" "$@" 2>&1
}
has_log_line() { # PATTERN
	raftlab logs | grep -q "$1"
}
has_client_at() { # ADDRESS [OPTION...]
	address=$1
	shift
	raftctl "$@" -j clients | jq_true -s "any(.from == \"$address\")"
}
metric() { # PATTERN
	curl -sf -m 60 "http://$(raftctl -j status | jq -r .http)/metrics" |
	    awk "/^$1/"' { print $2 }'
}
count_reads() { metric 'raftd_requests_total.*"read".*"OK"'; }

# ---- addresses and connections ----------------------------------------------

lab -n 1 -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 --log-changes \
    --http 127.0.0.1:0 --connections 50 --election 5s
at=$(gateway_of 1)
ok "a transaction succeeds" curl -sf -m 60 --interface 127.0.0.77 \
    "http://$at/v3/kv/txn" -d '{"success":[{"request_put":{"key":"a2V5"}}]}'
ok "the log has its address and its key" \
    wait_for 20 has_log_line 'asked who="" from=127.0.0.77 .* key="*key'
ok "the log has its outcome" wait_for 20 has_log_line \
    'outcome who="" from=127.0.0.77 method=txn key=key outcome=OK rev=[1-9]'
echo record >"$T/record"
ok "a producer succeeds" kcat -P -b "$(kafka_of 1)" -t events -l "$T/record"
ok "the log has its address" wait_for 20 \
    has_log_line 'asked who="" from=127.0.0.1 method=stream.append'
ok "the log has the position of its record" wait_for 20 has_log_line \
    'from=127.0.0.1 .* key=events outcome=OK .*offset=0 partition=[0-9]'

is "a leak of connections leaves room for another address" \
    "$(clients connections "$at")" "True 200 10"
ok "the log names the address of the leak" \
    wait_for 20 has_log_line 'raftd-gateway: .*too many connections.* 127.0.0.2 has'
has_refusals() { [ "$(metric raftd_clients_refused_total)" -ge 10 ]; }
ok "a metric counts the refusals" wait_for 20 has_refusals
is "the same holds for Kafka" "$(clients kafka "$(kafka_of 1)")" "True True 60"

holders=
for n in $(seq 101 140); do
	curl -s -m 100 -N --interface "127.0.0.$n" "http://$at/v3/watch" \
	    -d '{"create_request":{"key":"YQ=="}}' >"$T/watch.$n" &
	child $!
	holders="$holders $!"
done
have_watches() { [ "$(cat "$T"/watch.* | grep -c created)" = 40 ]; }
ok "the setting connections does not count the gateway's own" \
    wait_for 60 have_watches
ok "raftctl clients has the address of a watcher" has_client_at 127.0.0.140
# shellcheck disable=SC2086 # into words
kill $holders
raftlab down

# ---- watches, memory and time -----------------------------------------------

lab -n 1 -- --gateway 127.0.0.1:0 --http 127.0.0.1:0 --election 5s
at=$(gateway_of 1)
jq -nc '("v" * 8000) as $value | range(1000) | {key: "list/\(.)", $value}' |
    raftctl import
is "60 ranges of 8 MB succeed at once" "$(clients lists "$at")" 1000
gateway=$(pgrep -P "$(server_field 1 pid)" raftd-gateway)
peak_mb=$(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$gateway/status")
note "the gateway has used $peak_mb MB"
# A sanitizer keeps freed memory.
case $build in
*address*) ;;
*) ok "the gateway keeps only some of them in memory" test "$peak_mb" -lt 300 ;;
esac

is "a leak of watches leaves some for another address" \
    "$(clients watches "$at")" "16 1"

jq -nc 'range(60000) | {key: "many/\(.)", value: "v"}' | raftctl import
is "unread responses do not delay each range by a second" \
    "$(clients unread "$at")" "1500 True"
before=$(count_reads)
is "clients send expensive reads, and leave" "$(clients leave "$at")" 800
is_idle() {
	[ "$(metric 'raftd_requests_open.*"ready"')" = 0 ]
}
ok "no read is left" wait_for 60 is_idle
note "$(($(count_reads) - before)) reads were served"
ok "the server has skipped reads" test $(($(count_reads) - before)) -lt 700
end
