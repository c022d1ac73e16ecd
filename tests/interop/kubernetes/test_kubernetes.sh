#!/bin/sh
# test_kubernetes.sh: Kubernetes stores its objects in raftkit and keeps working
# after the leader, the API server and all servers of the store were killed.
#
# The API server, controllers and scheduler run in a separate network namespace.
# Pods are bound to a node that does not exist, so no container starts.
# long: needs half a gigabyte of programs and takes two minutes
# seconds: 900 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
. "$top/tests/common/certificates.sh"

needs_programs "Kubernetes" kube-apiserver kube-controller-manager \
    kube-scheduler kubectl
own_network "Kubernetes"
# The API server cannot advertise a loopback address.
ip address add 10.99.0.1/32 dev lo
cd "$T" || exit 71
HOME=$T # kubectl has its cache there
export HOME

# ---- the store --------------------------------------------------------------

{
	authority ca
	certificate ca server IP:127.0.0.1
	certificate ca kubernetes DNS:kubernetes
} 2>openssl.log
# A busy machine must not cause elections, in which a request may fail.
server() { # ID
	raftd -n "$1" -d "$1" -c "unix:$T/c$1" -p "unix:$T/p$1" \
	    --bootstrap "1=unix:$T/p1" --bootstrap "2=unix:$T/p2" \
	    --bootstrap "3=unix:$T/p3" --gateway "127.0.0.1:237$1" \
	    --client-tls-ca ca.pem --client-tls-cert server.pem \
	    --client-tls-key server.key --value-max 2M --election 2s \
	    2>>"$1.log" &
	child $!
	eval "server$1=$!"
}
for i in 1 2 3; do server $i; done
RAFT_ENDPOINTS=unix:$T/c1,unix:$T/c2,unix:$T/c3
export RAFT_ENDPOINTS
ok "the cluster becomes healthy" raftctl -t 30s wait healthy

# ---- Kubernetes -------------------------------------------------------------

openssl genrsa -out accounts.key 2048 2>>openssl.log
openssl rsa -in accounts.key -pubout -out accounts.pub 2>>openssl.log
echo 'secret,admin,1,"system:masters"' >tokens
cat >admin.conf <<CONFIG
apiVersion: v1
kind: Config
clusters: [{name: k, cluster: {server: "https://127.0.0.1:6443",
    insecure-skip-tls-verify: true}}]
users: [{name: u, user: {token: secret}}]
contexts: [{name: c, context: {cluster: k, user: u}}]
current-context: c
CONFIG
KUBECONFIG=$T/admin.conf
export KUBECONFIG

api_server() {
	kube-apiserver --bind-address 127.0.0.1 --secure-port 6443 \
	    --advertise-address 10.99.0.1 --cert-dir api --profiling=false \
	    --etcd-servers https://127.0.0.1:2371,https://127.0.0.1:2372 \
	    --etcd-servers https://127.0.0.1:2373 --etcd-cafile ca.pem \
	    --etcd-certfile kubernetes.pem --etcd-keyfile kubernetes.key \
	    --etcd-compaction-interval 20s --etcd-db-metric-poll-interval 2s \
	    --token-auth-file tokens --authorization-mode RBAC \
	    --service-account-issuer https://kubernetes \
	    --service-account-key-file accounts.pub \
	    --service-account-signing-key-file accounts.key \
	    --service-cluster-ip-range 10.98.0.0/16 >>api.log 2>&1 &
	child $!
	api=$!
}
# Start a controller with a long lease.  A controller exits if it cannot renew
# its lease, and this test does not restart controllers.
controller() { # PROGRAM ARGUMENTS
	program=$1
	shift
	"$program" --kubeconfig admin.conf --bind-address 127.0.0.1 \
	    --cert-dir "$program" --leader-elect-lease-duration 300s \
	    --leader-elect-renew-deadline 240s "$@" >>"$program.log" 2>&1 &
	child $!
}
k() { kubectl --request-timeout 60s "$@"; }
is_ready() { k get --raw /readyz; }

api_server
if ! ok "the API server is ready" wait_for 120 is_ready; then
	show api.log
	end
fi
controller kube-scheduler
controller kube-controller-manager --flex-volume-plugin-dir "$T/volumes" \
    --service-account-private-key-file accounts.key \
    --controllers '*,-node-lifecycle-controller'

# ---- objects ----------------------------------------------------------------

cat >objects <<OBJECTS
apiVersion: v1
kind: Node
metadata: {name: node1}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 5
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      # No node would report that the containers have exited.
      terminationGracePeriodSeconds: 0
      tolerations: [{operator: Exists}]
      containers: [{name: web, image: web}]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: crates.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: crates, singular: crate, kind: Crate}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object,
        x-kubernetes-preserve-unknown-fields: true}}
OBJECTS
applies() { k apply --validate=false -f "$1"; }
ok "objects of several kinds are created" applies objects || end
ok "the status of the node is set to Ready" \
    k patch node node1 --subresource status -p '{"status": {
    "allocatable": {"cpu": "64", "memory": "256Gi", "pods": "500"},
    "conditions": [{"type": "Ready", "status": "True"}]}}'
has_pods() { # NUMBER
	[ "$(k get pods -n shop -o json | jq '[.items[] |
	    select(.spec.nodeName != null)] | length')" = "$1" ]
}
# The controllers create pods, and the scheduler binds each to a node.
scales_to() { # NUMBER
	k scale deployment web -n shop --replicas "$1" && wait_for 90 has_pods "$1"
}
ok "five pods are created and bound to a node" wait_for 90 has_pods 5

{
	printf '%s' '{"apiVersion": "example.com/v1", "kind": "Crate",
	    "metadata": {"name": "large", "namespace": "shop"}, "content": "'
	head -c 1500000 /dev/zero | tr '\0' x
	echo '"}'
} >large
ok "the new kind is served" wait_for 60 k get crates -n shop
ok "an object of 1.5 MB is stored" k create -f large

# ---- the leader dies ---------------------------------------------------------

kubectl get configmaps -n shop --watch -o name >seen 2>watch.err &
child $!
seq 100 | while read -r n; do
	echo "{\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\", \"metadata\":
	    {\"name\": \"n$n\", \"namespace\": \"shop\"}}"
done >many
# Requests may fail when the leader dies, and kubectl then continues.
applies many >created 2>refused &
applying=$!
child $applying
are_coming() { grep -q /n5$ seen; }
ok "a watch reports objects while they are created" wait_for 120 are_coming
leader=$(leader)
eval "kill -s KILL \$server$leader"
wait $applying || note "$(grep -c '^Error\|^error' refused) requests have failed"
ok "another server becomes leader" raftctl -t 60s wait leader
ok "the API server reaches it" wait_for 120 is_ready
k get configmaps -n shop -o name | sort >listed
is "each object that was reported as created exists" \
    "$(sed -n 's/ created$//p' created | sort | comm -23 - listed)" ""
ok "the remaining objects are created at the first attempt" applies many
has_seen_all() { [ "$(grep -c /n seen)" -ge 100 ]; }
ok "a watch reports all 100 objects" wait_for 60 has_seen_all
is "a watch reports each object once" \
    "$(grep /n seen | sort | uniq -d | head)" ""
is "a list in pages of 30 returns all 100 objects" \
    "$(k get configmaps -n shop --chunk-size 30 -o name | grep -c /n)" 100
ok "the controllers scale to 8 pods after the leader was killed" scales_to 8
server "$leader"
ok "the cluster becomes healthy after the old leader restarts" \
    raftctl -t 60s wait healthy

# ---- the API server dies, then all raftd servers ----------------------------

k get all,configmaps,crates,nodes,secrets -A -o json | jq -r '.items[] |
    .metadata.uid' | sort >before
ok "more than 100 objects exist before the kills" [ "$(wc -l <before)" -gt 100 ]
kill -s KILL $api
wait $api # the port is free after this
api_server
ok "a restarted API server becomes ready" wait_for 120 is_ready || {
	tail -n 9 api.log >api.end
	show api.end
}
# shellcheck disable=SC2154 # server1 and its like are set by eval
kill -s KILL "$server1" "$server2" "$server3"
for i in 1 2 3; do server $i; done
ok "the store becomes healthy after all servers were killed" \
    raftctl -t 60s wait healthy
ok "the API server reaches the restarted store" wait_for 120 is_ready
ok "the controllers scale to 11 pods after the restarts" scales_to 11
k get all,configmaps,crates,nodes,secrets -A -o json | jq -r '.items[] |
    .metadata.uid' | sort >after
is "all objects exist after the restarts" "$(comm -23 before after)" ""

# ---- store features that the API server needs -------------------------------

metric() { # PATTERN
	k get --raw /metrics | grep "^$1" | sed 's/.* //' | sort -g | tail -n 1
}
knows_size() {
	metric apiserver_storage_size_bytes | awk '$1 > 1500000 { n++ }
	    END { exit !n }'
}
ok "the API server reads the size of the store" wait_for 30 knows_size
is_compacted() { [ "$(raftctl get compact_rev_key)" -gt 0 ]; }
ok "the API server compacts the store" wait_for 90 is_compacted
ok "the API server serves consistent lists from its cache" \
    [ "$(metric 'apiserver_watch_cache_consistent_read_total.*"true"')" -gt 0 ]
is "no log of Kubernetes mentions RequestWatchProgress" \
    "$(cat ./*.log | grep RequestWatchProgress | head -n 2)" ""

# ---- deletion ----------------------------------------------------------------

ok "kubectl deletes a namespace" k delete namespace shop --wait=false
is_empty() {
	raftctl ls /registry/ >keys && ! grep /shop/ keys
}
ok "all objects of the deleted namespace are deleted" wait_for 120 is_empty
end
