#!/bin/sh
# test_operator.sh: the operator changes and repairs a cluster of real pods,
# while clients write keys and stream records.  Its backup restores everything.
# long: starts Kubernetes, and dozens of pods
# alone: measures the pauses of the writers
# seconds: 1500 each change waits for pods
# no-tls: the operator chooses the transport
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cluster/kubernetes/node.sh
. "$top/tests/cluster/kubernetes/node.sh"
. "$top/tests/common/whole_cluster.sh"

scale() { # REPLICAS
	kubectl scale raftcluster main --replicas "$1"
}
# Check the voters, the pods, the claims, and the replicas of each group.
has_size() { # REPLICAS
	must "the cluster reaches $1 replicas" converges main
	is "all groups, pods and claims fit $1 replicas" "$(field main voters) \
$(raftctl -j group ls | jq '.members | length' | sort -u) \
$(kubectl get statefulset main -o 'jsonpath={.spec.replicas}') \
$(kubectl get pvc -l raftkit.io/cluster=main -o json |
	    jq '[.items[] | select(.metadata.deletionTimestamp | not)] | length')" \
	    "$1 $(($1 < 3 ? $1 : 3)) $1 $1"
}
resize() { # REPLICAS
	scale "$1" >out && has_size "$1"
}
has_logged() { # TIME TEXT
	kubectl -n raftkit-system logs --since-time "$1" deploy/raftd-operator |
	    grep "$2"
}
undo_at() { # REPLICAS TEXT REPLICAS
	since=$(date -u +%Y-%m-%dT%H:%M:%SZ)
	scale "$1" >out
	must "a change to $1 replicas begins to $2" \
	    wait_for 120 has_logged "$since" "text=\"$2"
	resize "$3"
}
volume_of() { # POD
	volume=$(kubectl get pvc "data-$1" -o 'jsonpath={.spec.volumeName}')
	echo "$ONE_NODE/volumes/${volume#volume-}"
}
# A server does not start without access to its data.
break_pod() { # POD
	chmod 0 "$(volume_of "$1")/raftd/identity" && kubectl delete pod "$1"
}
repair_pod() { # POD
	chmod 660 "$(volume_of "$1")/raftd/identity" && kubectl delete pod "$1"
}
lose_volume() { # POD
	kubectl delete --wait=false pvc "data-$1" && kubectl delete pod "$1"
}
rejoins() { # POD
	wait_for 180 kubectl wait pod "$1" --for condition=Ready --timeout 5s
}
# Run the job of the schedule, and set $restore to a spec that restores it.
back_up() { # JOB
	kubectl create job "$1" --from cronjob/main-backup >out
	must "the job of the schedule makes the backup '$1'" \
	    kubectl wait job "$1" --for condition=Complete --timeout 120s
	restore="{\"restoreFrom\": {\"source\": \"$(kubectl logs "job/$1" |
	    sed -n '$s|^/|claim://|p')\"}}"
}
has_no_pause() { # NAME
	note "$1: $(jq -c '{ops, unknown, errors,
	    longest_pause_ms: ([.outages[].ms] | max)}' "$1.json")"
	is "no change pauses the $1 for more than 2 s" \
	    "$(jq -c '.began_ms as $began | [.outages[] | select(.ms > 2000) |
		.at = ($began / 1000 + .t | todate)]' "$1.json")" '[]' ||
	    kubectl get events --field-selector involvedObject.kind=RaftCluster \
		--sort-by .lastTimestamp -o custom-columns=:lastTimestamp,:message |
	    sed 's/^/# /'
}

kubectl create -f - >out <<-END
	{"apiVersion": "v1", "kind": "PersistentVolumeClaim",
	"metadata": {"name": "backups"}, "spec": {"accessModes": ["ReadWriteOnce"],
	"resources": {"requests": {"storage": "1Gi"}}}}
END
create main '{reconfigPolicy: {cooldown: "1s"},
    backup: {schedule: "0 0 29 2 *", target: "claim://backups/main"}}' >out
must "a new cluster becomes ready" converges main
connect main
has_size 3
like "kubectl shows the phase and the leader" \
    "$(kubectl get raftcluster main --no-headers)" 'main*Running*main-[012]*'
seq 20 | xargs -I N raftctl put fixed/N N >out
seq 1000 | raftctl -g streams-2 append numbers >out
start_writer keys --mix append=2,get=1 --keys 200 --prefix k/
start_writer records -g streams --mix produce=2,fetch=1

# ---- the size ---------------------------------------------------------------

for replicas in 5 1 3 5; do
	resize $replicas
done
is "no ID of a removed member is used again" \
    "$(field main 'members[*].id')" "1 12 13 14 15"
like "each step is an event" \
    "$(kubectl get events --field-selector involvedObject.kind=RaftCluster \
	-o 'jsonpath={.items[*].reason}' | tr ' ' '\n' | sort -u | xargs)" \
    '*AddLearner*DeleteClaim*MoveReplica*PromoteLearners*RemoveVoters*Scale*'
undo_at 3 'move group' 5

# ---- an operator that is killed at each step --------------------------------

# Kill the operator before, during or after the work of the step that it logs.
# shellcheck disable=SC2016 # for the shell in the pod
killer='while :; do for delay in 0 0.02 0.1; do
    sh -c "echo \$\$ >/tmp/pid; exec /usr/lib/raftkit/raftd-operator" 2>&1 |
    while read -r line; do
	echo "$line"
	case $line in *event=step*)
		sleep $delay
		kill -s KILL "$(cat /tmp/pid)" && echo killed
		break
	esac
    done
done; done'
run_operator() { # COMMAND...
	kubectl -n raftkit-system patch deploy raftd-operator -p "$(jq -n \
	    '{spec: {template: {spec: {terminationGracePeriodSeconds: 1, containers:
	    [{name: "operator", command: $ARGS.positional}]}}}}' --args -- "$@")" &&
	    kubectl -n raftkit-system rollout status deploy/raftd-operator
}
must "the operator now dies at each step" run_operator sh -c "$killer"
resize 3
undo_at 5 'add pod main-3 as a learner' 3

# ---- a new image ------------------------------------------------------------

break_pod main-1 >out
before=$(pod_field .metadata.uid main-0 main-2)
change main '{"image": "localhost/raftkit:2"}'
must "the broken pod gets the new image first" wait_for 120 kubectl wait \
    --timeout 5s --for 'jsonpath={.spec.containers[0].image}=localhost/raftkit:2' \
    pod main-1
must "the update waits for the broken pod" reaches main PodStarting
must "that pod fails with the new image, too" kubectl wait pod main-1 \
    --for 'jsonpath={.status.containerStatuses[0].lastState.terminated.reason}' \
    --timeout 120s
# The status has a new generation when a pass has taken its step for it.
change main '{"backup": {"keep": 6}}'
must "the operator has seen that" kubectl wait raftcluster main --timeout 120s \
    --for "jsonpath={.status.observedGeneration}=$(kubectl get raftcluster main \
    -o 'jsonpath={.metadata.generation}')"
is "no working pod is restarted meanwhile" \
    "$(pod_field .metadata.uid main-0 main-2)" "$before"
repair_pod main-1 >out
must "the update ends once the pod works" converges main
is "all pods have the new image" \
    "$(pod_field '.spec.containers[0].image' main-0 main-1 main-2)" \
    "localhost/raftkit:2 localhost/raftkit:2 localhost/raftkit:2 "

# ---- a lost volume ----------------------------------------------------------

pod=$(field main leader)
before=$(volume_of "$pod")
lose_volume "$pod" >out
must "a pod joins again after it has lost its volume" rejoins "$pod"
has_size 3
ok "the leader's pod works with a new volume" \
    test "$(volume_of "$pod")" != "$before"

# ---- backup and restore -----------------------------------------------------

content() {
	raftctl get -j --prefix fixed/ &&
	    raftctl -g streams-2 tail -j --all numbers
}
content >content
is "the cluster has its first keys and records" \
    "$(grep -c fixed/ content) $(grep -c offset content)" "20 1000"
back_up busy
create copy "$restore" >out
must "a second cluster in the namespace starts from the backup" converges copy
ok "the two clusters have different IDs" \
    test "$(field main clusterId)" != "$(field copy clusterId)"
connect copy
is "the copy has all keys and records" "$(content | cmp - content 2>&1)" ""
raftctl put only copy >out
lose_volume copy-0 >out
must "a pod of the copy joins again after it has lost its volume" rejoins copy-0
must "it reaches the state of the others" wait_for 60 same_digest
ok "that pod has the current data, not the backup" \
    kubectl exec copy-0 -- raftctl -t 30s get --read stale only
kubectl delete raftcluster copy >out
stop_writer keys
has_no_pause keys
stop_writer records
has_no_pause records
kills=$(kubectl -n raftkit-system logs deploy/raftd-operator | grep -c '^killed')
ok "the operator was killed at more than 30 steps: $kills" test "$kills" -gt 30

# ---- a lost majority --------------------------------------------------------

has_written() {
	[ "$(raftctl get --prefix s/ | cksum)" != "$before" ]
}
connect main
before=$(cksum </dev/null)
start_writer survivor --mix append=2,get=1 --keys 20 --prefix s/
must_fail "a group with a leader is not recovered" 1 \
    kubectl exec main-2 -- /usr/share/raftkit/kubernetes/pod recover 2
must_fail "the first cluster lacks the keys of the copy" 1 raftctl get only
must "a client writes" wait_for 60 has_written
# Writes that only pods 0 and 1 receive would be lost with their volumes.
kill -s STOP "$(cat survivor.pid)"
must "all servers have all writes" wait_for 60 same_digest
break_pod main-2 >out
{ lose_volume main-0 & lose_volume main-1 && wait $!; } >out
kill -s CONT "$(cat survivor.pid)"
must "the operator reports a lost majority" reaches main MajorityLost
must "the two empty pods run" wait_for 120 kubectl wait pod main-0 main-1 \
    --for jsonpath='{.status.phase}=Running' --timeout 5s
must_fail "two empty volumes acknowledge no write" 69 \
    raftctl -t 8s -s main:7002 put lost yes
repair_pod main-2 >out
must "the third pod starts again" \
    wait_for 60 raftctl -t 1s -s "$(address_of main-2)" status
# Until the next pass, the status shows the step that informed the new pod.
ok "the operator waits for a person" reaches main MajorityLost
is "the cluster is degraded meanwhile" "$(field main phase)" Degraded
ok "a person recovers the cluster from the third pod" \
    kubectl exec main-2 -- /usr/share/raftkit/kubernetes/pod recover
has_size 3
is "the cluster has all keys and records" "$(content | cmp - content 2>&1)" ""
before=$(raftctl get --prefix s/ | cksum)
ok "the client writes again" wait_for 60 has_written
stop_writer survivor

# ---- a lost cluster ---------------------------------------------------------

# shellcheck disable=SC2034 # whole_cluster.sh reads it
brokers=main-client:9092
fill_cluster
back_up whole
outrun_backup
like "restoreFrom is refused for an existing cluster" \
    "$(change main "$restore" 2>&1)" '*create a new resource*'
kubectl delete raftcluster main >out
must "the cluster is destroyed with its volumes" kubectl delete pvc \
    -l raftkit.io/cluster=main --timeout 180s
create main "$restore" >out
must "a new cluster starts from the backup" converges main
connect main
must "the Service leads to it" is_served
check_restored
end
