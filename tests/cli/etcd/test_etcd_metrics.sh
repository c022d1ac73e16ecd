#!/bin/sh
# test_etcd_metrics.sh: raftd --gateway serves correct values at /metrics, with
# the names that dashboards for etcd use.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --gateway 127.0.0.1:0 --request-timeout 2s
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
at() { # ID
	raftctl -t 5s -s "$(client_of "$1")" status -j | jq -r .gateway
}
one=$(at 1) two=$(at 2) three=$(at 3)
status() { # CURL'S ARGUMENTS
	curl -sS -m 20 -o "$T/page" -w '%{http_code}' "$@"
}
metric() { # SERIES [ADDRESS]
	curl -sf -m 20 "http://${2:-$one}/metrics" |
	    awk -v name="$1" '$1 == name { print $2 }'
}
tells() { # SERIES VALUE
	[ "$(metric "$1")" = "$2" ]
}
calls() { # COUNTER CODE METHOD SERVICE TYPE: print a series with sorted labels
	echo "grpc_server_$1{$2grpc_method=\"$3\",grpc_service=\"etcdserverpb.$4\",grpc_type=\"$5\"}"
}

# ---- the metrics page -------------------------------------------------------

is "/metrics returns 200" "$(status "http://$one/metrics")" 200
is "a HEAD request for /metrics returns 200" \
    "$(status -I "http://$one/metrics")" 200
like "a HEAD request returns the content type of Prometheus" \
    "$(tr -d '\r' <"$T/page" | grep -i ^content-type)" \
    "*: text/plain; version=0.0.4; charset=utf-8"
is "a POST request to /metrics returns 404" \
    "$(status -d x "http://$one/metrics")" 404

# ---- the server -------------------------------------------------------------

all() { # SERIES
	for i in "$one" "$two" "$three"; do
		metric "$1" "$i"
	done | sort | xargs
}
one_leads() {
	[ "$(all etcd_server_is_leader), $(all etcd_server_has_leader)" = \
	    "0 0 1, 1 1 1" ]
}
ok "one of three servers reports that it leads" wait_for 20 one_leads
raftctl put k v
commits() {
	tells etcd_server_proposals_committed_total "$(raftctl \
	    -s "$(client_of 1)" status -j | jq .commit)"
}
ok "the metrics show the commit index" wait_for 10 commits
syncs() { [ "$(metric etcd_disk_wal_fsync_duration_seconds_count)" -gt 0 ]; }
ok "the metrics count syncs of the log" wait_for 10 syncs

# The process metrics must describe raftd.  The gateway process has fewer
# descriptors and started later.
server=$(pid_of 1)
has_fds() {
	# shellcheck disable=SC2012 # names are numbers
	tells process_open_fds "$(ls "/proc/$server/fd" | wc -l)"
}
ok "the metrics show the open descriptors of raftd" wait_for 10 has_fds
head -c 900000 /dev/urandom >"$T/large"
before=$(metric process_resident_memory_bytes)
for i in $(seq 20); do raftctl put "large/$i" @"$T/large"; done
exceeds() { # SERIES NUMBER
	[ "$(metric "$1")" -gt "$2" ]
}
ok "the metrics show the memory of raftd" wait_for 20 \
    exceeds process_resident_memory_bytes $((before + 15000000))
ok "the metrics show the size of the database" wait_for 20 \
    exceeds etcd_mvcc_db_total_size_in_bytes 18000000

# ---- calls ------------------------------------------------------------------

range() { # KEY IN BASE64
	status -d "{\"key\": \"$1\"}" "http://$one/v3/kv/range"
}
in=$(metric etcd_network_client_grpc_received_bytes_total)
out=$(metric etcd_network_client_grpc_sent_bytes_total)
is "two range calls return 200" "$(range aw==) $(range aw==)" "200 200"
is "the metrics count the bytes of requests" \
    $(($(metric etcd_network_client_grpc_received_bytes_total) - in)) 6
ok "the metrics count the bytes of responses" \
    [ "$(metric etcd_network_client_grpc_sent_bytes_total)" -gt "$out" ]
is "a range call with an empty key returns 400" "$(range '')" 400
is "the metrics count started calls, including a failed one" \
    "$(metric "$(calls started_total '' Range KV unary)")" 3
is "the metrics count finished calls by status code" \
    "$(for code in OK InvalidArgument Unavailable; do
	metric "$(calls handled_total "grpc_code=\"$code\"," Range KV unary)"
done | xargs)" "2 1 0"
labels='grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"'
is "the metrics count the durations of calls" "$(metric \
    "grpc_server_handling_seconds_bucket{$labels,le=\"+Inf\"}")" 3

begun=$(calls started_total '' Watch Watch bidi_stream)
left=$(calls handled_total 'grpc_code="Canceled",' Watch Watch bidi_stream)
curl -sN -d '{"create_request": {"key": "aw=="}}' "http://$one/v3/watch" \
    >"$T/watch" &
child $!
watcher=$!
ok "a watch starts" wait_for 10 grep -q created "$T/watch"
is "the metrics count an open watch as started, not finished" \
    "$(metric "$begun") $(metric "$left")" "1 0"
kill "$watcher"
ok "the metrics count a closed watch as canceled" wait_for 10 tells "$left" 1

# ---- failures ---------------------------------------------------------------

raftlab kill 2 3
ok "the metrics show no leader without a majority" \
    wait_for 20 tells etcd_server_has_leader 0
failed=$(metric etcd_server_proposals_failed_total)
raftctl -t 3s -s "$(client_of 1)" put k 2 2>"$T/err"
put_status=$?
# The status is 3, outcome unknown, if the timeout ends during a retry.
[ $put_status != 3 ] || put_status=69
like "a write without a majority fails because no leader is known" \
    "$put_status $(cat "$T/err")" "69 *no leader is known*"
ok "the metrics count a failed proposal" \
    [ "$(metric etcd_server_proposals_failed_total)" -gt "$failed" ]
kill -s STOP "$server"
is "/metrics returns 503 if raftd hangs" "$(status "http://$one/metrics")" 503
kill -s CONT "$server"

# ---- access rights ----------------------------------------------------------

echo "uid:$(id -u) admin" >"$T/access"
raftd -n 1 -d "$T/rights" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
    --access "$T/access" --gateway 127.0.0.1:0 -c "unix:$T/s" 2>"$T/log" &
child $!
ok "a server with an access file starts" raftctl -t 20s -s "$T/s" put k v
at=$(raftctl -s "$T/s" status -j | jq -r .gateway)
is "/metrics returns 403 to a client without rights" \
    "$(status "http://$at/metrics")" 403

end
