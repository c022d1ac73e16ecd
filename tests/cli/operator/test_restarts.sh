#!/bin/sh
# test_restarts.sh: the operator and a drain share the disruption budget, and
# the mistakes in a new cluster can be corrected.
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cli/operator/harness.sh
. "$top/tests/cli/operator/harness.sh"

plain='tls: {enabled: false}'
policy=spec.unhealthyPodEvictionPolicy

# Succeed if a pass has reported a step with this reason.
has_event() { # REASON
	await events '*.reason' "*$1*"
}
is_refused() { # POD
	! evict "$1" 2>/dev/null && grep -q 'disruption budget' "$K/answer"
}
has_doubt() { # CLUSTER
	await "pdb/$1" metadata.annotations '*no-leader-since*'
}
# Change the time of the operator's note, instead of relying on the clock.
move_note() { # CLUSTER SECONDS
	merge "pdb/$1" "{metadata: {annotations:
	    {raftkit.io/no-leader-since: '$(($(date +%s) + $2))'}}}"
}

start_mock
start_operator

# ---- a wrong storage class --------------------------------------------------

mk one "replicas: 1, $plain, storage: {className: fsat}"
ok "a claim of an unknown class stays pending" \
    await pvc/data-one-0 status.phase Pending
await pods/one-0 metadata.name one-0
delete raft/one
await raft/one metadata.name ''
mk one "replicas: 1, $plain, settings: {typo: 1}"
ok "a new resource replaces the claim that has never had a volume" \
    await pvc/data-one-0 status.phase Bound

# ---- a broken cluster -------------------------------------------------------

ok "the operator notes that there is no leader" has_doubt one
move_note one 3600
await pods/one-0 status.containerStatuses.raftd.restartCount '[1-9]*'
ok "at first, the budget protects the unready pod" is_refused one-0
move_note one -60
next_pass one
is "after a minute, the budget gives up unready pods" \
    "$(get pdb/one $policy)" AlwaysAllow
uid=$(get pods/one-0 metadata.uid)
ok "a drain can evict the pod" evict one-0
is_replaced() {
	case $(get pods/one-0 metadata.uid) in "" | "$uid") false ;; esac
}
wait_for 90 is_replaced

inject '^DELETE .*/pods/one-0' 'hold: true, times: 1'
ch one 'settings: null'
held
merge pods/one-0 '{metadata: {labels: {changed: "yes"}}}'
release
ok "a pod that has changed since the view is checked again" has_event PodChanged
ok "the corrected spec repairs the cluster" ready one
is "the budget protects unready pods again" "$(get pdb/one $policy)" ""
delete raft/one

# ---- an update and a drain --------------------------------------------------

mk up "$plain"
ok "a cluster of three becomes ready" ready up
await pdb/up status.disruptionsAllowed 1
inject '^POST .*/eviction' 'hold: true, times: 1'
ch up 'podTemplate: {metadata: {annotations: {round: "2"}}}'
ok "the operator asks the budget before it stops a ready pod" held
# The operator never begins with pod 0, which must not return meanwhile.
stop_controller sets
ok "a drain takes another pod first" evict up-0
release
ok "the refused eviction is a wait" \
    await events '*.message' '*wait until the disruption budget allows it*'
is "the operator has stopped no second pod" \
    "$(requests '^(POST .*/eviction|DELETE .*/pods/up-)[^ ]* 20')" 0
start_controller sets
ok "the update ends after the drain" ready up
is "all pods have the new template" \
    "$(get pods '*.metadata.annotations.round' | xargs)" "2 2 2"

# ---- a second budget --------------------------------------------------------

add_budget() { # NAME SELECTOR
	create pdb "{metadata: {name: $1}, spec: {minAvailable: 1, $2}}"
}
add_rule() { # NAME KEY OPERATOR [VALUES]
	add_budget "$1" "selector: {matchExpressions:
	    [{key: $2, operator: $3, values: [${4-}]}]}"
}
label=raftkit.io/cluster
add_budget none ''
add_budget labels "selector: {matchLabels: {$label: other}}"
add_rule is-in $label In other
add_rule not-in $label NotIn 'other, up'
add_rule exists other Exists
add_rule absent $label DoesNotExist
inject '^POST .*/eviction' 'status: 500'
ch up 'podTemplate: {metadata: {annotations: {round: "3"}}}'
ok "an eviction can fail for another cause" \
    await raft/up status.conditions.Ready.reason StepFailed
is "the budgets of other pods do not justify a deletion" \
    "$(requests '^DELETE .*/pods/up-')" 0
add_budget platform "selector: {matchLabels: {$label: up}, matchExpressions: [
    {key: $label, operator: In, values: [other, up]},
    {key: other, operator: NotIn, values: ['']},
    {key: $label, operator: Exists}, {key: other, operator: DoesNotExist}]}"
release
ch up 'podTemplate: {metadata: {annotations: {round: "4"}}}'
ok "an update ends although two budgets prevent each eviction" ready up
is "it has replaced all pods" \
    "$(get pods '*.metadata.annotations.round' | xargs)" "4 4 4"

# ---- pods without a StatefulSet ---------------------------------------------

stop_operator
delete sts/up '{propagationPolicy: Orphan}'
await sts/up metadata.name ''
ch up 'replicas: 0'
start_operator
ok "zero replicas stop pods that have lost their owner" await pods '#' 0
ok "the status says so" await raft/up status.conditions.Ready.reason Stopped
end_mock
