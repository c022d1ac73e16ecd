#!/bin/sh
# test_probes.sh: the operator's probes and metrics, and its Lease.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/operator/harness.sh"

page() { # NUMBER PATH [CURL-OPTION...]
	page_url=http://$mock_network.$1:7003/$2
	shift 2
	curl -q -s --fail --noproxy '*' --max-time 60 "$@" "$page_url"
}

metric() { # NUMBER NAME
	page "$1" metrics | awk -v name="raftd_operator_$2" \
	    '$1 == name { print $2 }'
}

reaches() { # NUMBER NAME VALUE
	[ "$(metric "$1" "$2")" -ge "$3" ]
}

# Start an operator with the address that its Deployment gives it.
start_with_pages() { # NUMBER
	OPERATOR_HTTP=$(sed -n 's/.*OPERATOR_HTTP, value: "\(.*\)"}/\1/p' \
	    "$manifests/controller.yaml" | sed "s/\$(POD_IP)/$mock_network.$1/")
	export OPERATOR_HTTP
	start_operator "$1"
}

start_mock

# ---- without an API server --------------------------------------------------

# A request hangs for eight seconds, and a probe has five.
inject . 'hold: true'
start_with_pages 1
held
ok "the operator is alive while the API server hangs" \
    page 1 livez --max-time 5
is "it is not ready before it has read the Lease" \
    "$(page 1 readyz -w '%{http_code}')" 503
release
wait_for 60 grep 'this operator holds the lease' "$operator_log"
ok "then it becomes ready" page 1 readyz
is "it is active" "$(metric 1 active)" 1

# ---- metrics ----------------------------------------------------------------

odd='failed_passes{resource="default/odd"}'
mk odd 'paused: true, podTemplate: {x: 12345678901234567890}'
ok "a metric names a refused resource" wait_for 60 reaches 1 "$odd" 1
ok "its passes are counted" reaches 1 'passes_total{result="refused"}' 1
inject '^PATCH .*/raftclusters/odd/status' 'status: 403'
ch odd 'kafka: true'
ok "so are passes that cannot write a status" \
    wait_for 60 reaches 1 'passes_total{result="failed"}' 1
release

inject '^GET .*/raftclusters/odd' 'hold: true'
delete raft/odd
mk odd 'paused: true'
is_reset() { [ "$(metric 1 "$odd")" = 0 ]; }
ok "a new resource does not inherit the failures" wait_for 60 is_reset
release

inject '^GET [^ ]*/v1/raftclusters' 'status: 500'
advance 1
ok "failed lists are counted" wait_for 60 reaches 1 list_failures_total 1
advance 30
ok "the age of the list grows" wait_for 60 reaches 1 list_age_seconds 30
is "a failed list removes no resource" "$(metric 1 resources)" 1
release

# ---- the Lease --------------------------------------------------------------

inject '/leases' 'status: 429, retryAfter: 1, times: 1'
advance 3
has_reacted() { reaches 1 lease_failures_total 1 || gone "$operator"; }
wait_for 60 has_reacted
is "status 429 does not take the Lease away" \
    "$(metric 1 active) $(page 1 readyz)" "1 ok"

first=$operator
start_with_pages 2
wait_for 60 grep 'pod operator-1 holds the lease' "$operator_log"
ok "a standby is ready, so a rolling upgrade continues" page 2 readyz
is "it is not active" "$(metric 2 active)" 0
kill "$first"
ok "the old operator exits without an error" reap_operator "$first"
advance 3
ok "the standby takes over" wait_for 60 reaches 2 active 1

end_mock
