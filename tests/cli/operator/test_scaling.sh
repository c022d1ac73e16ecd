#!/bin/sh
# test_scaling.sh: the operator adds and removes servers, and moves the replicas
# of their groups.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/operator/harness.sh"

# Print the servers of each further group, as their voters.
placement() {
	ctl a-0 -j group ls | jq -cs 'map([.members[] | select(.voter) | .server] |
	    sort)'
}
are_leaders_spread() {
	[ "$(ctl a-0 -j group ls | jq -s 'map(.leader | select(. > 0)) |
	    unique | length')" = 2 ]
}
has_event() { grep -q "^POST [^ ]*/events[^ ]* 201 .*$1" "$K/requests"; }

start_mock
start_operator
# A long heartbeat saves processor time.
mk a 'replicas: 1, tls: {enabled: false}, reconfigPolicy: {cooldown: 0s},
    settings: {heartbeat: 200ms, election: 1s}'
ready a
for group in one two; do
	ctl a-0 group add $group >/dev/null
	ctl a-0 -g $group put key $group >/dev/null
done

ch a 'replicas: 4'
ok "a cluster grows from one server to four" ready a
is "all servers vote" "$(get raft/a 'status.members.*.id'): $(
    get raft/a status.voters)" "1 2 3 4: 4"
ok "all are in sync" await raft/a status.inSync 4
is "each group has three replicas, and each server has one" \
    "$(placement | jq -c '[map(length), (add | unique)]')" '[[3,3],[1,2,3,4]]'
ok "the groups have different leaders" wait_for 60 are_leaders_spread
ok "the servers were promoted together" has_event 'from 1 to 4 voters'
ok "the phases of a change are events" has_event '"reason":"Reconcile"'

ch a 'replicas: 3, reconfigPolicy: {cooldown: 1h30m}'
ok "a removal waits for the cooldown" \
    await raft/a status.conditions.Progressing.reason Cooldown
ok "the step names the removal" await raft/a status.step 'reduce group 1 *'
is "the server keeps its vote and its volume meanwhile" \
    "$(get raft/a status.voters) $(get pvc '#')" "4 4"
ch a 'reconfigPolicy: {cooldown: 0s, rate: {changes: 1, window: 1d12h}}'
ok "it also waits for the limit of the rate" \
    await raft/a status.conditions.Progressing.reason RateLimit
ch a 'reconfigPolicy: {rate: null}'
ok "the cluster shrinks" ready a
is "the replicas have moved" "$(placement)" '[[1,2,3],[1,2,3]]'
ok "the volume of the removed server is deleted" \
    await pvc '*.metadata.name' 'data-a-0 data-a-1 data-a-2'
is "the groups have kept their data" \
    "$(ctl a-2 -g one -o raw get key) $(ctl a-2 -g two -o raw get key)" "one two"
end_mock
