#!/bin/sh
# test_operator_races.sh: the operator takes over the clusters of the last
# release.  It keeps their majority, data and backups during drains, restarts,
# mistakes and deletions.  They continue after it is removed.
# long: starts Kubernetes, and two dozen pods
# seconds: 1200 each change waits for pods
# no-tls: the operator chooses the transport
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck disable=SC2034 # node.sh reads it
release=65202c618
export VOLUMES=15 TZ=UTC
# shellcheck source=tests/cluster/kubernetes/node.sh
. "$top/tests/cluster/kubernetes/node.sh"
# shellcheck source=tests/cluster/kubernetes/races.sh
. "$here/races.sh"

# Print a text that changes as soon as one of the pods is deleted.
identify() { # POD...
	kubectl get pods "$@" --no-headers -o \
	    custom-columns=:metadata.name,:metadata.uid,:metadata.deletionTimestamp
}
# The same for all servers, and also if a container restarts.
identify_servers() {
	identify -l raftkit.io/cluster &&
	    pod_field '..restartCount' -l raftkit.io/cluster
}
# Check that the operator sees the current state of pods, and keeps them.
spares() { # CHECK NAME POD...
	check=$1 cluster=$2
	shift 2
	look "$cluster"
	must "$cluster: the operator looks at the pods" eventually has_decided "$@"
	must "$cluster: $check" are_unchanged "$@"
}
are_unchanged() { # POD...
	identify "$@" | diff before -
}
has_decided() { # POD...
	has_looked "$cluster" || ! are_unchanged "$@"
}
await() { # OBJECT CONDITION...
	object=$1
	shift
	for condition; do
		kubectl wait "$object" --timeout 180s --for "$condition" || return
	done
}
list_states() {
	kubectl get events --field-selector involvedObject.kind=RaftCluster -o json |
	    jq -r '.items[] | "\(.metadata.name) \(.reason) \(.message)"' | sort
}
read_origin() { # NAME
	connect "$1" && is_served && raftctl get origin
}
is_writing() {
	raftctl get --prefix k/ >written || return
	! cmp -s written written.before
}
check_writer() { # CHECK
	eventually sh -c 'raftctl get --prefix k/ >written.before'
	ok "$1" eventually is_writing || show keys.err
}

# ---- a new operator ---------------------------------------------------------

# A CronJob runs at once if it has missed its time.  The schedules name minutes
# of the day before yesterday, so that each new schedule starts one job.
day=$(date -d '2 days ago' +%F)
schedule() { # MINUTE
	echo "$1 12 * * $(date -d "$day" +%w)"
}
job_at() { # MINUTE
	echo "job/single-backup-$(($(date -d "$day 12:0$1" +%s) / 60))"
}
kubectl create -f - >out <<-END
	{"apiVersion": "v1", "kind": "PersistentVolumeClaim",
	"metadata": {"name": "backups"}, "spec": {"accessModes": ["ReadWriteOnce"],
	"resources": {"requests": {"storage": "1Gi"}}}}
END
# A busy machine must not cause elections.
calm='settings: {election: "2s"}'
small='replicas: 1, kafka: false'
{
	create main "{$calm}"
	create stalled "{$calm, kafka: false, podTemplate: {spec: {containers: [{
	    name: \"raftd\", resources: {requests: {cpu: \"1m\", memory: \"1Mi\"}},
	    command: [\"sh\", \"-c\", \"while [ -e /tmp/slow ]; do sleep 0.2; done
		exec /usr/share/raftkit/kubernetes/pod serve\"]}]}}}"
	create single "{$small, backup:
	    {schedule: \"$(schedule 0)\", target: \"claim://backups/single\"}}"
	create kept "{$small, storage: {keepOnDeletion: false}}"
	create again "{$small, storage: {keepOnDeletion: false}}"
} >out
clusters='again kept single stalled main'
for cluster in $clusters; do
	must "$cluster: the old operator creates it" converges "$cluster" 300
	connect "$cluster"
	must "$cluster: its Service leads to it" is_served
	must "$cluster: a client writes" raftctl put origin old
done
start_writer keys --mix append=2,get=1 --keys 200 --prefix k/
check_writer "a client writes under the old operator"

identify_servers >servers
list_states >states
must "each state of a cluster is an event" grep -q ' Converged ' states
files=$top/raftd/kubernetes
image=localhost/raftkit:1
must "the new operator replaces the old one" install_operator
must "the test gets control of its passes" prepare_races
for cluster in $clusters; do
	must "$cluster: the new operator manages it" \
	    wait_for 180 has_looked "$cluster"
	must "$cluster: it is ready" converges "$cluster"
done
shows_name() { # HOST
	timeout 10 openssl s_client -connect "$1:7002" </dev/null |
	    openssl x509 -noout -ext subjectAltName | grep -F "$1"
}
for pod in main-0 main-1 main-2; do
	host=$pod.main.default.svc.cluster.local
	must "$pod loads a certificate with its full name" \
	    eventually shows_name $host
	must "$pod serves a client under that name" raftctl -s $host:7002 status
done
is "the new operator restarts no server" \
    "$(identify_servers | diff servers -)" ""
# On a busy machine, a server can respond too late for a moment.
delays='PodStarting|PodDown|NoLeader|BalanceLeaders|ReadFailed'
list_states >later
must "the events are still there" test -s later
comm -13 states later >changes
show changes
is "the new operator makes no cluster unready" \
    "$(grep -vE "^[^ ]+ (Converged|$delays) " changes)" ""
check_writer "the client writes under the new operator"

# ---- an update and a drain --------------------------------------------------

evict() { # POD
	echo '{"apiVersion": "policy/v1", "kind": "Eviction",
	    "metadata": {"name": "'"$1"'"}}' |
	    kubectl create --raw "/api/v1/namespaces/default/pods/$1/eviction" -f -
}
set_finalizers() { # POD JSON
	kubectl patch pod "$1" --type merge \
	    -p "{\"metadata\": {\"finalizers\": $2}}" >out
}
has_new_template() {
	kubectl get statefulset main -o json | jq_true "
	    .spec.template.spec.containers[0].image == \"$image\" and
	    .status.observedGeneration == .metadata.generation"
}
update_during_drain() {
	hold main
	must "main: a pass stops before its step" hold_new_pass main
	change main "{\"image\": \"$image\"}"
	must "main: a pass sees the new image" hold_new_pass main
	must "main: the StatefulSet has it" eventually has_new_template
	must "main: a pass is about to replace a pod" hold_new_pass main
	identify main-1 main-2 >before
	# The finalizer keeps the evicted pod from returning.
	set_finalizers main-0 '["raftkit.io/test"]'
	must "main: a drain evicts another pod first" eventually evict main-0
	must "main: the pass continues" resume main
	spares "the update stops no second pod" main main-1 main-2
	set_finalizers main-0 null
	must "main: the update ends after the drain" converges main 400
	is "main: all pods have the new image" \
	    "$(pod_field '.spec.containers[0].image' main-0 main-1 main-2)" \
	    "$image $image $image "
}

# ---- a restart during a stalled update --------------------------------------

has_complaint() {
	kubectl logs -l raftkit.io/cluster=stalled | grep "no such setting 'typo'"
}
has_no_leader() {
	field stalled step >step && grep 'no leader.*does not run with the' step
}
restart_during_stalled_update() {
	change stalled '{"settings": {"typo": 1}}'
	must "stalled: a pod rejects a mistyped setting" eventually has_complaint
	# shellcheck disable=SC2046 # names
	set -- $(kubectl get pods -l raftkit.io/cluster=stalled -o json | jq -r \
	    '.items[] | select(.spec | tostring | contains("typo") | not) |
	    .metadata.name')
	must "stalled: two pods keep the old settings" test $# = 2
	identify "$@" >before
	# The container can end before the command has returned its status.
	kubectl exec "$1" -- sh -c ': >/tmp/slow; kill 1' >out 2>&1
	must "stalled: one of their containers restarts slowly" await "pod/$1" \
	    'jsonpath={.status.containerStatuses[0].restartCount}=1' \
	    'jsonpath={.status.containerStatuses[0].started}=false'
	spares "the restarting pod keeps the old settings" stalled "$@"
	must "stalled: the status names the pod that crashes" \
	    eventually has_no_leader
	is "stalled: it suggests no deletion" "$(grep delete step)" ""
	must "stalled: its server may start" \
	    eventually kubectl exec "$1" -- rm -f /tmp/slow
	connect stalled
	must "stalled: the two pods elect a leader" is_served
	must "stalled: they accept writes" raftctl put a b
	change stalled '{"settings": {"typo": null}}'
	must "stalled: the change can be undone" converges stalled 400
}

# ---- a mistyped image, a restart of the kubelet, and backups ----------------

backed_up='jsonpath={.status.conditions[?(@.type=="BackedUp")].reason}'
set_schedule() { # MINUTE
	change single "{\"backup\": {\"schedule\": \"$(schedule "$1")\"}}"
}
# Kubernetes looks for a missed time only at the next change of the CronJob.
make_job_due() { # MINUTE
	set_schedule "$1" &&
	    await cronjob/single-backup \
		"jsonpath={.spec.schedule}=$(schedule "$1")" &&
	    kubectl annotate --overwrite cronjob single-backup "due=$1"
}
start_job() { # MINUTE
	make_job_due "$1" && await "$(job_at "$1")" create
}
mistakes_with_backups() {
	kubectl patch cronjob single-backup --subresource status --type merge -p \
	    "{\"status\": {\"lastScheduleTime\":
	    \"$(date -u -d '4 days ago' +%FT%TZ)\"}}" >out
	must "single: a backup is made" \
	    await raftcluster/single "$backed_up=BackupMade"

	identify single-0 >before
	change single '{"image": "localhost/raftkit:typo"}'
	must "single: the only pod is not restarted" reaches single RestartRefused
	must "single: a job gets the mistyped image" start_job 1
	must "single: the kubelet seems to restart" report_unstarted single-0
	spares "the only pod survives a restart of the kubelet" single single-0
	report_truth single-0 >out

	change single '{"image": "localhost/raftkit:old"}'
	# The deletion of the stuck job wakes Kubernetes.  Do not also change the
	# CronJob: Kubernetes 1.34 can then fail to record the new job for good.
	set_schedule 2
	must "single: backups continue after the way back" \
	    await "$(job_at 2)" create
	must "single: that job succeeds" await "$(job_at 2)" condition=Complete
	must "single: the condition reports that backup" \
	    await raftcluster/single "$backed_up=BackupMade"

	# A file cannot be the directory of a backup.
	file=$(kubectl logs "$(job_at 2)" | sed -n '$s|^/backups/||p')
	change single "{\"backup\": {\"target\": \"claim://backups/$file\"}}"
	must "single: a job gets a bad target" start_job 3
	must "single: the next job is due" make_job_due 4
	kubectl patch "$(job_at 3)" -p '{"spec": {"backoffLimit": 0}}' >out
	must "single: it starts when the first has failed" \
	    await "$(job_at 4)" create
	must "single: the condition reports the failure" \
	    await raftcluster/single "$backed_up=BackupFailed"
	change single '{"backup": null}'
	must "single: it is ready again" converges single
}

# ---- deletions --------------------------------------------------------------

keep_at_the_last_moment() {
	change kept "{\"image\": \"$image\"}"
	must "kept: the only pod is not restarted" reaches kept RestartRefused
	kubectl delete pod kept-0 >out
	must "kept: a person completes the update" converges kept

	change kept '{"paused": true, "storage": {"keepOnDeletion": true}}'
	must "kept: it is deleted" kubectl delete raftcluster kept --timeout 180s
	must "kept: its pod is deleted" eventually has_none pods,statefulsets kept
	is "kept: the last value of keepOnDeletion counts" \
	    "$(kubectl get pvc data-kept-0 -o json | jq -c '.metadata |
		[.name, .deletionTimestamp, .ownerReferences[]?]')" \
	    '["data-kept-0",null]' || return
	create kept "{$small, storage: {keepOnDeletion: false}}" >out
	must "kept: a new resource takes over the claim" converges kept
}

create_again_during_pass() {
	must "again: it is deleted" kubectl delete raftcluster again --timeout 180s
	must "again: its claim is deleted, as the old resource has asked" \
	    eventually has_none pods,pvc again
	create again "{$small}" >out
	must "again: a new cluster becomes ready" converges again
	id=$(field again clusterId)

	hold again
	must "again: a pass stops before its report" hold_new_pass again
	change again '{"reconfigPolicy": {"cooldown": "6s"}}'
	must "again: a pass is about to report a change" hold_new_pass again
	must "again: the resource and its claim are deleted" \
	    kubectl delete --timeout 180s raftcluster/again pvc/data-again-0
	create again "{$small}" >out
	must "again: the pass continues" resume again
	must "again: the new resource gets an ID" \
	    await raftcluster/again 'jsonpath={.status.clusterId}'
	must "again: it inherits no status" test "$(field again clusterId)" != "$id"
	must "again: it becomes ready" converges again
}

side_by_side update_during_drain restart_during_stalled_update \
    mistakes_with_backups keep_at_the_last_moment create_again_during_pass
[ "$tap_failed" = 0 ] || end

# ---- no operator ------------------------------------------------------------

identify_servers >servers
must "the operator is removed" \
    kubectl delete --timeout 180s -f "$files/controller.yaml"
is "the removal restarts no server" "$(identify_servers | diff servers -)" ""
is "it deletes no resource and no claim" "$(kubectl get raftclusters,pvc -o json |
    jq '[.items[] | select(.metadata.deletionTimestamp | not)] | length')" 15
for cluster in kept single stalled main; do
	is "$cluster: it has the data of the old release" \
	    "$(read_origin $cluster)" old
done
connect main
check_writer "the client writes without an operator"
stop_writer keys
end
