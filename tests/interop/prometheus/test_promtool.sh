#!/bin/sh
# test_promtool.sh: Prometheus accepts the metrics of raftd and of its gateway,
# the alerts fire when they should, and the panels of the dashboard have data.
# long: needs promtool
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
small_segments

needs_programs "Prometheus" promtool

# ---- the metrics ------------------------------------------------------------

# Some metrics need a peer, an unsafe option or a queue.  The quotes and the
# backslash in the name must be escaped in labels.
lab -n 3 -- --http 127.0.0.1:0 --gateway 127.0.0.1:0 --name 'say "hi"\' \
    --unsafe-early-vote --election 2s
ok "the cluster becomes healthy" raftctl -t 30s wait healthy
ok "a queue has a job" raftctl -t 30s job add queue job
l=$(leader)
scrape() { # ADDRESS
	curl -sSf -m 20 -o "$T/page" "http://$1/metrics"
}
ok "the leader serves its metrics" \
    scrape "$(raftctl -t 20s -s "$(client_of "$l")" status -j | jq -r .http)"
ok "promtool accepts the metrics" promtool check metrics <"$T/page"
ok "the gateway serves its metrics" scrape "$(gateway_of "$l")"
is "promtool accepts the gateway's metrics, except for names from etcd" \
    "$(promtool check metrics <"$T/page" 2>&1 |
    grep -v 'proposals_[a-z]*_total non-counter metrics')" ""

# ---- the alerts -------------------------------------------------------------

cp "$top/raftd/monitoring/alerts.yml" \
    "$top/tests/interop/prometheus/alerts.test.yml" "$T"
ok "promtool accepts the alert rules" promtool check rules "$T/alerts.yml"
ok "each alert fires when it should" promtool test rules "$T/alerts.test.yml"

# ---- the dashboard ----------------------------------------------------------

board=$top/raftd/monitoring/dashboard.json
# Give each metric a series in the selected cluster and one in another cluster.
# JSON is valid YAML.
jq '[.panels[].targets[].expr] | {tests: [{interval: "1m",
    input_series: ([.[] | match("raftd_\\w+").string] | unique | [.[] as $name |
	("a", "b") as $server | ("1", "+Inf") as $le | {values: "1+1x10",
	series: "\($name){instance=\"\($server)\",le=\"\($le)\",kind=\"write\",role=\"leader\"}"}]),
    promql_expr_test: map(gsub("\\$instance"; "a") |
	gsub("\\$__rate_interval"; "4m") | {eval_time: "9m30s",
	expr: "group(\(.)) unless on () (\(.)) * on (instance) group_left group by (instance) ({instance=\"b\"})",
	exp_samples: [{labels: "{}", value: 1}]})}]}' "$board" >"$T/panels.yml"
ok "each panel has data, and none from another cluster" \
    promtool test rules "$T/panels.yml"

end
