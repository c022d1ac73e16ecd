#!/bin/sh
# test_operator_upkeep.sh: validation, clients, certificates, volumes, deletion,
# and the adoption of a cluster that raftkit.yaml has made.
# long: starts Kubernetes, and waits for the kubelet
# seconds: 900 each change waits for pods
# no-tls: the operator chooses the transport
. "$(dirname "$0")/../../common/lib.sh"
export VOLUMES=12
# shellcheck source=tests/cluster/kubernetes/node.sh
. "$top/tests/cluster/kubernetes/node.sh"

# With the usual request of 1m, a pod hardly runs while the operator is busy.
create main '{storage: {size: "2Gi"}, podTemplate: {spec: {containers: [{name:
    "raftd", resources: {requests: {cpu: "200m", memory: "1Mi"}}}]}},
    settings: {"kafka-login": "yes", "gateway-login": "yes"},
    tls: {clients: ["app"]}, accessRules: "cn:app write * from
	cn:app write * events/
	login:alice read * events/"}' >out
create single '{replicas: 1, kafka: false, storage: {keepOnDeletion: false},
    settings: {connections: 500}}' >out
kubectl create namespace old >out
sed -n '/^#	raftctl cert init/,/peer-ca.pem/ s/^#	//p' "$files/raftkit.yaml" |
    sed 's/^kubectl/& -n old/' | sh >out
sed 's|image: raftkit$|image: localhost/raftkit:1|
    s/cpu: 500m, memory: 1Gi/cpu: 1m/' "$files/raftkit.yaml" |
    kubectl -n old create -f - >out

# ---- validation -------------------------------------------------------------

refuses() { # NAME SPEC PATTERN
	like "the API server refuses $1" "$(change main "$2" 2>&1)" "$3"
}
refuses "ten replicas" '{"replicas": 10}' '*less than or equal to 9*'
refuses "an unknown mode" '{"safetyMode": "fast"}' '*supported values*'
refuses "a setting of the operator" '{"settings": {"id": 7}}' '*operator sets*'
refuses "a setting of two lines" '{"settings": {"zone": "a\nid = 7"}}' \
    '*should match*'
refuses "the end of TLS" '{"tls": {"enabled": false}}' '*cannot be switched*'
refuses "another storage class" '{"storage": {"className": "x"}}' \
    '*cannot be changed*'

# ---- clients ----------------------------------------------------------------

must "a cluster of three becomes ready" converges main
must "a cluster of one becomes ready" converges single
must "raftkit.yaml starts a cluster" \
    kubectl -n old rollout status statefulset raftkit --timeout 120s
connect main
must "the Service leads to the cluster" is_served
# No pod starts any more, so each server responds within its 1.5 s.
for command in status hash; do
	ok "raftctl $command -a works in a pod" \
	    kubectl exec main-1 -- raftctl -t 30s $command -a
done
change main '{"tls": {"validity": "100d"}}'
is "doctor finds no problem" "$(complaints)" ""
must_fail "a client without a certificate is refused" 69 \
    env -u RAFT_TLS_CA -u RAFT_TLS_CERT -u RAFT_TLS_KEY raftctl -t 2s get k

kubectl create namespace apps >out
kubectl get secret main-client-app -o json | jq '.metadata = {name: "tls"} |
    .data |= {ca: ."client-ca.pem", client: ."client.pem"}' |
    kubectl -n apps create -f - >out
wait_for 60 kubectl -n apps get serviceaccount default
kubectl -n apps run app --image localhost/raftkit:1 --overrides '{
    "spec": {"volumes": [{"name": "tls", "secret": {"secretName": "tls"}}],
    "containers": [{"name": "app", "image": "localhost/raftkit:1",
    "command": ["sleep", "900"],
    "volumeMounts": [{"name": "tls", "mountPath": "/tls"}]}]}}' >out
must "a pod starts in another namespace" \
    kubectl -n apps wait pod app --for condition=Ready --timeout 120s
etcd_client() {
	kubectl -n apps exec app -- etcdctl --command-timeout 30s \
	    --endpoints https://main-client.default:2379 --cacert /tls/ca \
	    --cert /tls/client --key /tls/client "$@"
}
kafka_client() {
	timeout 60 kubectl -n apps exec -i app -- kcat -t events \
	    -b main-client.default:9092 -X security.protocol=ssl \
	    -X ssl.ca.location=/tls/ca -X ssl.certificate.location=/tls/client \
	    -X ssl.key.location=/tls/client \
	    -X ssl.endpoint.identification.algorithm=https "$@"
}
ok "an etcd client writes from another namespace" etcd_client put from etcd
is "the key is in the cluster" "$(raftctl get from)" etcd
like "the application cannot write other keys" \
    "$(etcd_client put other etcd 2>&1)" '*ermission*'
seq 100 >records
ok "a Kafka client writes from another namespace" kafka_client -P <records
is "a Kafka client reads the records" \
    "$(kafka_client -C -e -q </dev/null | sort -n | cmp - records 2>&1)" ""

kafka_user() { # PASSWORD ARGUMENT...
	password=$1
	shift
	timeout 60 kubectl -n apps exec app -- kcat -t events \
	    -b main-client.default:9092 -X security.protocol=sasl_ssl \
	    -X ssl.ca.location=/tls/ca -X sasl.mechanism=SCRAM-SHA-512 \
	    -X sasl.username=alice -X "sasl.password=$password" "$@"
}
echo correct-horse >password
ok "a user is added in a pod" \
    kubectl exec -i main-0 -- raftctl -t 30s user add alice <password
is "a Kafka client reads with a password and without a certificate" \
    "$(kafka_user correct-horse -C -e -q | sort -n | cmp - records 2>&1)" ""
like "a wrong password is refused" "$(kafka_user wrong -L 2>&1)" \
    '*SASL authentication error*'

# ---- certificates -----------------------------------------------------------

is_renewed() {
	raftctl incr count >>written 2>>failures
	[ "$(raftctl status -a -j | jq .peer_cert_days | sort -u)" = 99 ]
}
ok "the servers take over renewed certificates" wait_for 120 is_renewed
is "the renewal restarts no server and fails no write" \
    "$(cat failures)$(kubectl get pods -l raftkit.io/cluster=main -o \
	'jsonpath={.items[*].status.containerStatuses[0].restartCount}')" "0 0 0"
secret_version() {
	kubectl get secret main-client -o 'jsonpath={.data}'
}
has_other_secret() {
	[ "$(secret_version)" != "$before" ]
}
before=$(secret_version)
kubectl annotate --overwrite secret main-client raftkit.io/renew-at=1 >out
ok "a certificate is renewed when its time has come" \
    eventually has_other_secret

kubectl get secret main-authority -o json |
    jq '.metadata |= {name, labels}' >authority.json
before=$(secret_version)
kubectl delete secret main-authority >out
must "a missing authority is reported" reaches main Refused
is "the certificates stay" "$(secret_version)" "$before"
kubectl create -f authority.json >out
must "a copy of the authority without an owner is accepted" converges main

# ---- volumes ----------------------------------------------------------------

change main '{"storage": {"size": "1Gi"}}'
must "a smaller volume is refused" reaches main Refused
like "the status says why" "$(field main step)" '*cannot shrink from 2Gi to 1Gi*'
kubectl patch storageclass local -p '{"allowVolumeExpansion": true}' >out
change main '{"storage": {"size": "3Gi"}}'
must "a larger volume is accepted" converges main
is "all claims request the larger size" "$(kubectl get pvc -l \
    raftkit.io/cluster=main -o 'jsonpath={..spec.resources.requests.storage}')" \
    "3Gi 3Gi 3Gi"

# ---- one replica ------------------------------------------------------------

change single '{"image": "localhost/raftkit:2"}'
must "the only pod is not restarted" reaches single RestartRefused
kubectl delete pod single-0 >out
must "a person completes the update" converges single
held_level() {
	kubectl get statefulset single -o json |
	    jq -r '.. | select(.name? == "RAFT_LEVEL_MAX").value'
}
is "the level is held until the image is confirmed" \
    "$(held_level)" "$(field single level)"
change single '{"confirmedImage": "localhost/raftkit:2"}'
must "the confirmation needs another restart" reaches single RestartRefused
is "the level is no longer held" "$(held_level)" ""

# ---- no ready pod -----------------------------------------------------------

# Full disks have the same effect as this gate, which never opens.
change single '{"podTemplate": {"spec":
    {"readinessGates": [{"conditionType": "raftkit.io/never"}]}}}'
must "the pods get the gate" kubectl wait statefulset single --timeout 60s \
    --for 'jsonpath={.spec.template.spec.readinessGates[0].conditionType}'
kubectl delete pod single-0 >out
connect single
ok "the Service leads to pods that are not ready if there are no others" \
    is_served
ok "such a pod accepts a write" raftctl put not ready

# ---- stopping and deleting --------------------------------------------------

kubectl scale raftcluster main --replicas 0 >out
must "zero replicas stop the cluster" reaches main Stopped
kubectl scale raftcluster main --replicas 3 >out
must "the stopped cluster starts again" converges main
id=$(field main clusterId)
single_id=$(field single clusterId)
volume=$(kubectl get pvc data-single-0 -o 'jsonpath={.spec.volumeName}')
kubectl delete raftcluster main single >out
all=pods,statefulsets,services,secrets,poddisruptionbudgets
ok "a deletion removes the claims if the spec says so" \
    eventually has_none $all,pvc single
ok "a deletion removes all other objects" eventually has_none $all main

# ---- old volumes ------------------------------------------------------------

# Reserve the retained volume for the next claim with the same name.
kubectl patch pv "$volume" -p '{"spec": {"claimRef": {"uid": null}}}' >out
must "the volume of the deleted claim is available" kubectl wait pv "$volume" \
    --for 'jsonpath={.status.phase}=Available' --timeout 120s
create single '{kafka: false, reconfigPolicy: {cooldown: "0s"}}' >out
kubectl label pvc -l raftkit.io/cluster=main raftkit.io/cluster- >out
create main '{storage: {size: "3Gi"}}' >out
must "claims without the label prevent a new cluster" reaches main ForeignClaim
kubectl label pvc data-main-0 data-main-1 data-main-2 raftkit.io/cluster=main \
    >out
must "a new resource takes over the kept claims" converges main
connect main
must "its new Service leads to it" is_served
is "it has the same ID and data" "$(field main clusterId) $(raftctl get from)" \
    "$id etcd"
must "two empty pods join the pod with the retained volume" converges single
is "they have its ID and data" "$(field single clusterId) $(
    kubectl exec single-2 -- raftctl -t 30s get not)" "$single_id ready"

# ---- adoption ---------------------------------------------------------------

old() {
	kubectl -n old "$@"
}
ok "the cluster of raftkit.yaml accepts a write" \
    old exec raftkit-0 -- raftctl -t 30s -s localhost:7002 put old data
old delete deployment raftkit-operator >out
old delete --cascade=foreground statefulset,service,poddisruptionbudget raftkit \
    >out
old label pvc data-raftkit-0 data-raftkit-1 data-raftkit-2 \
    raftkit.io/cluster=raftkit >out
cp "$KUBECONFIG" config
export KUBECONFIG="$T/config"
kubectl config set-context --current --namespace old >out
create raftkit '{kafka: false, reconfigPolicy: {cooldown: "0s"}}' >out
must "a RaftCluster adopts its volumes" converges raftkit
kubectl scale raftcluster raftkit --replicas 4 >out
must "the adopted cluster grows" converges raftkit
is "the new pod has the old data" \
    "$(kubectl exec raftkit-3 -- raftctl get --read stale old)" data
end
