#!/bin/sh
# test_dashboard.sh: the panels of the dashboard show one cluster, and have data
# if Prometheus scrapes once per minute.
. "$(dirname "$0")/../../common/lib.sh"

board=$top/raftd/monitoring/dashboard.json
queries() { # CONDITION: print the queries for which the condition is true
	jq -r ".panels[].targets[] | select($1).expr" "$board"
}
is "the variable of the servers depends on the variable of the cluster" \
    "$(jq -c '.templating.list | map([.name, (.query | test("\\$cluster"))])' \
    "$board")" '[["cluster",false],["instance",true]]'
is "each query selects the servers of the cluster" \
    "$(queries '.expr | contains("instance=~\"$instance\"") | not')" ""
# Grafana makes $__rate_interval at least four times the "interval" of a query.
is "each rate covers four samples at one sample per minute" \
    "$(queries '(.expr | contains("[")) and
    ((.expr | contains("[$__rate_interval]") | not) or .interval != "1m")')" ""
ok "an alert notices that no server responds" \
    grep -q 'expr: absent(raftd_info)' "$top/raftd/monitoring/alerts.yml"

if ! command -v promtool >/dev/null; then
	skip "each panel has data" "there is no promtool"
	end
fi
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
