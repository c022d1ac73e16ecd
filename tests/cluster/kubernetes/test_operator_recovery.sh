#!/bin/sh
# test_operator_recovery.sh: two of five claims remain, and one of them is
# stale.  The commands that the operator names keep the data of both.
# long: starts Kubernetes, and five pods twice
# seconds: 1200 each change waits for pods
# no-tls: the operator chooses the transport
. "$(dirname "$0")/../../common/lib.sh"
export VOLUMES=8 DNS_TTL=1
# shellcheck source=tests/cluster/kubernetes/node.sh
. "$top/tests/cluster/kubernetes/node.sh"

# Each pod runs four groups.  A long heartbeat saves processor time.
spec='{replicas: 5, kafka: true, reconfigPolicy: {cooldown: "0s"},
    settings: {heartbeat: "400ms", election: "2s"},
    podTemplate: {spec: {containers: [{name: "raftd",
    resources: {requests: {cpu: "300m", memory: "1Mi"}}}]}}}'

read_topics() { # GROUP...
	for group; do
		for topic in "$group-a" "$group-b"; do
			raftctl -g "$group" -j tail --all "$topic" | jq -r .value
		done
	done
}
step_has() { # TEXT
	field back step >advice && grep -q "$1" advice
}
# Run the command that the last step has in quotes.
follow_step() {
	sh -c "$(sed "s/[^']*'\([^']*\)'.*/\1/" advice)"
}

create back "$spec" >out
must "a cluster of five becomes ready" converges back 300
connect back
must "the Service leads to it" is_served
groups=$(raftctl -j group ls | jq -r .name)
for group in $groups; do
	for topic in "$group-a" "$group-b"; do
		echo "$topic" | raftctl -g "$group" append "$topic" >out
	done
done
raftctl -j group ls >groups
note "$(jq -c '[.name, .servers]' groups | xargs)"
kept=$(jq -r 'select(any(.servers[]; . > 3)).name' groups)
# shellcheck disable=SC2086 # a list
read_topics $kept >records
ok "pods 3 and 4 have topics" test -s records

# ---- the loss ---------------------------------------------------------------

node=$(kubectl get nodes -o name)
kubectl cordon "$node" >out
kubectl delete pod back-4 >out
export RAFT_ENDPOINTS=back:7002
write_keys() {
	seq 100 | jq -c '{key: "key/\(.)", value: tostring}' |
	    raftctl -s "$(address_of back-3)" import
}
must "100 keys are written without pod 4" write_keys
must "pod 3 has them" eventually \
    raftctl -s "$(address_of back-3)" get --read stale key/100
kubectl delete raftcluster back --cascade=foreground >out
kubectl delete pvc data-back-0 data-back-1 data-back-2 >out
kubectl uncordon "$node" >out
create back "$spec" >out

# ---- the recovery -----------------------------------------------------------

must "the operator gives its advice" eventually step_has 'kubectl exec'
note "$(cat advice)"
must_fail "the stale pod refuses to recover alone" 1 \
    kubectl exec back-4 -- /usr/share/raftkit/kubernetes/pod recover
must "the advice works" follow_step
must "the cluster has five voters again" kubectl wait raftcluster back \
    --for 'jsonpath={.status.voters}=5' --timeout 300s
for group in $groups; do
	echo "$kept" | grep -qx "$group" && continue
	must "the operator names the lost group $group" \
	    eventually step_has "group rm $group'"
	must "its remedy works" follow_step
done
must "the cluster becomes ready" converges back 300
connect back
must "the new Service leads to it" is_served
is "it has all keys" "$(raftctl -j get --prefix key/ | jq -s length)" 100
# shellcheck disable=SC2086 # a list
is "it has the topics of both pods" "$(read_topics $kept)" "$(cat records)"
is "each group has three voters" "$(raftctl -j group ls |
    jq '[.members[] | select(.voter)] | length' | sort -u)" 3
end
