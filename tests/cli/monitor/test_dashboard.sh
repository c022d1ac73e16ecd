#!/bin/sh
# test_dashboard.sh: the panels of the dashboard show one cluster, and their
# rates suit a Prometheus that scrapes once per minute.
. "$(dirname "$0")/../../common/lib.sh"

board=$top/raftd/monitoring/dashboard.json
queries() { # CONDITION: print the queries for which the condition is true
	jq -r ".panels[].targets[] | select($1).expr" "$board"
}
is "the variable of the servers depends on the variable of the cluster" \
    "$(jq -c '.templating.list | map([.name, (.query | test("\\$cluster"))])' \
    "$board")" '[["DS_PROMETHEUS",false],["cluster",false],["instance",true]]'
# Grafana fills __inputs only during an import, and not in a provisioned file.
ok "a variable selects the data source" jq_true '.__inputs == null and
    .templating.list[0].type == "datasource" and
    ([.. | .datasource?.uid // empty] | unique) == ["${DS_PROMETHEUS}"]' "$board"
is "each line of a server or member names its group" \
    "$(queries '(.legendFormat | test("instance|peer")) and
    ((.legendFormat | contains("{{group}}") | not) or
    (.expr | test("by [(]") and (test("by [(][^)]*group") | not)))')" ""
is "each query selects the servers of the cluster" \
    "$(queries '.expr | contains("instance=~\"$instance\"") | not')" ""
# Grafana makes $__rate_interval at least four times the "interval" of a query.
is "each rate covers four samples at one sample per minute" \
    "$(queries '(.expr | contains("[")) and
    ((.expr | contains("[$__rate_interval]") | not) or .interval != "1m")')" ""
ok "an alert notices that no server responds" \
    grep -q 'expr: absent(raftd_info)' "$top/raftd/monitoring/alerts.yml"

end
