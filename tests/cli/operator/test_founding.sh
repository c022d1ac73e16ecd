#!/bin/sh
# test_founding.sh: empty pods found no cluster next to a volume with data.
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cli/operator/harness.sh
. "$top/tests/cli/operator/harness.sh"

spec='tls: {enabled: false}, reconfigPolicy: {cooldown: 0s}'

# Give a claim a volume that was not made for it, as an administrator can.
bind() { # POD
	await "pvc/data-$1" status.phase Pending
	merge "pvc/data-$1" "{spec: {volumeName: disk-$1}}"
	merge "pvc/data-$1/status" \
	    '{status: {phase: Bound, capacity: {storage: 10Gi}}}'
}
folder_of() { # POD
	echo "$K/volumes/$(get "pvc/data-$1" metadata.uid)"
}

start_mock
stop_controller claims
start_operator

# ---- an empty volume --------------------------------------------------------

inject '^GET [^ ]*/log' 'status: 403'
mk db "replicas: 1, $spec"
bind db-0
ok "an operator without the right to read logs says what to apply" \
    await raft/db status.step '*apply the install.yaml*'
release
ok "a pod that reports an empty volume founds a cluster" ready db
ok "a client writes" ctl db-0 put canary alive
cluster=$(get raft/db status.clusterId)
survivor=$(folder_of db-0)

# The next pass sees the pod while it terminates.
stop_operator
merge pods/db-0 '{metadata: {finalizers: [example.org/stay]}}'
delete pods/db-0
start_operator
ok "Ready ends before the query of a deleted pod" \
    await events '*.message' '*pod db-0 is not ready*'
ok "the operator lists the budgets between its passes" wait_for 60 \
    grep '^GET /apis/policy/v1/poddisruptionbudgets[^ ]* 200' "$K/requests"
stop_operator
delete raft/db
merge pods/db-0 '{metadata: {finalizers: null}}'
await pods '#' 0
delete pvc/data-db-0
await pvc '#' 0
rm "$K/default.db-0.log"

# ---- a claim without the label ----------------------------------------------

create pvc '{metadata: {name: data-db-2}, spec: {accessModes: [ReadWriteOnce],
    resources: {requests: {storage: 10Gi}}}}'
mk db "replicas: 3, $spec"
start_operator
ok "the status names a claim without the label" \
    await raft/db status.step 'the claim data-db-2 may have data*'
is "no founder is chosen next to it" "$(get pvc '*.metadata.name')" data-db-2
delete pvc/data-db-2

# ---- an old volume for a new claim ------------------------------------------

await sts/db spec.replicas 3
mv "$survivor" "$(folder_of db-0)"
for pod in db-1 db-2; do
	bind $pod
	wait_for 60 grep 'volume is empty' "$K/default.$pod.log"
done
next_pass db
next_pass db
is "two empty founders wait for the third volume" \
    "$(requests '^PATCH [^ ]*/pods/db-[12]')" 0
bind db-0
ok "they join the server that has data" ready db
is "the cluster has its ID and its data" \
    "$(get raft/db status.clusterId) $(ctl db-2 -o raw get canary)" \
    "$cluster alive"
end_mock
