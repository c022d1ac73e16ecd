#!/bin/sh
# test_operator_install.sh: install and remove the operator with a real API
# server, and give it resources that the mock cannot store.  There is no node.
# long: needs the programs of Kubernetes
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
. "$top/tests/common/certificates.sh"

needs_programs "Kubernetes" etcd kube-apiserver kube-controller-manager kubectl
own_network -m "Kubernetes"
. "$top/tests/interop/kubernetes/api_server.sh"

# ---- the installed files ----------------------------------------------------

ok "make install succeeds" env MAKEFLAGS= make -s -C "$top" -o all install \
    LTO= DESTDIR="$T/root" PREFIX=/usr
files=$T/root/usr/share/raftkit/kubernetes
like "install.yaml begins with the safe way to remove the operator" \
    "$(sed '/^[^#]/,$d' "$files/install.yaml")" '*delete -f controller.yaml*'

mkdir overlay
cat >overlay/kustomization.yaml <<OVERLAY
resources: [../root/usr/share/raftkit/kubernetes]
images: [{name: localhost/raftkit, newName: example.org/raftkit, newTag: "1"}]
OVERLAY
kubectl apply --validate=false -k overlay -o name | sort >applied
is "the kustomization has the objects of install.yaml" "$(cat applied)" \
    "$(kubectl get -f "$files/install.yaml" -o name | sort)"
is "it can replace the image" "$(kubectl -n raftkit-system get deployment \
    raftd-operator -o 'jsonpath={..image}')" example.org/raftkit:1

# ---- roles ------------------------------------------------------------------

start_controllers clusterrole-aggregation
for role in admin edit view; do
	kubectl create rolebinding $role --clusterrole $role --user $role
done >/dev/null
may() { # USER VERB [OPTION...]
	may_user=$1 may_verb=$2
	shift 2
	kubectl auth can-i --as "$may_user" "$may_verb" raftclusters "$@"
}
ok "an admin may create a RaftCluster" wait_for 60 may admin create
ok "an editor may scale it" wait_for 60 may edit patch --subresource scale
ok "a viewer may wait for it" wait_for 60 may view watch
is "a viewer may not create it, and no user may write its status" \
    "$(may view create) $(may admin patch --subresource status)" "no no"

# ---- the rules of the definition, which the mock does not evaluate ----------

ok "the definition is established" kubectl wait crd/raftclusters.raftkit.io \
    --for condition=Established --timeout 120s
try() { # SPEC
	printf '{"apiVersion": "raftkit.io/v1", "kind": "RaftCluster",
	    "metadata": {"name": "a"}, "spec": {"image": "x", %s}}' "$1" |
	    curl -s --noproxy '*' --cacert ca.pem --json @- \
	    -H 'Authorization: Bearer admin' \
	    "https://127.0.0.1:6443/apis/raftkit.io/v1/$clusters?dryRun=All" |
	    jq -r '.message // "accepted \(.status.observedGeneration)"'
}
clusters=namespaces/default/raftclusters
for part in storage service clientService; do
	for map in labels annotations; do
		answers=$(for key in app.kubernetes.io/part-of 'a,b' \
		    raftkit.io/hash app.kubernetes.io/instance; do
			try "\"$part\": {\"$map\": {\"$key\": \"x\"}}"
		done)
		like "$part.$map admits only valid keys that are not reserved" \
		    "$answers" 'accepted*must be a name*sets the keys*sets the keys*'
	done
	like "$part.labels refuses an invalid value" \
	    "$(try "\"$part\": {\"labels\": {\"a\": \"b c\"}}")" '*should match*'
done
like "names and addresses are extra names, and a new status is outdated" \
    "$(try '"tls": {"extraNames": ["*.example.org", "::1", "10.1.2.3"]}')" \
    'accepted -1'
for name in --force 'a b'; do
	like "'$name' is no extra name" \
	    "$(try "\"tls\": {\"extraNames\": [\"$name\"]}")" '*should match*'
done
like "an application cannot have a name of the operator" \
    "$(for name in admin-ui admin pod3 'a b'; do
	try "\"tls\": {\"clients\": [\"$name\"]}"; done)" \
    'accepted*reserved*reserved*should match*'
like "rules and applications need TLS" \
    "$(try '"accessRules": "* read"'
    try '"accessRules": "* read", "tls": {"enabled": false}'
    try '"tls": {"enabled": false, "clients": ["a"]}')" \
    'accepted*need TLS*need TLS*'

external='"kafkaExternalAddresses": ["a.example:1", "[::1]:2", "10.1.2.3:3"]'
like "external addresses need Kafka, and one address for each replica" \
    "$(for spec in '"kafka": true' '"kafka": true, "replicas": 4' \
	'"kafka": false'; do try "$spec, $external"; done)" \
    'accepted*each replica*each replica*'
like "an external address needs a port" \
    "$(try '"kafka": true, "replicas": 1, "kafkaExternalAddresses": ["a"]')" \
    '*should match*'

# ---- odd resources ----------------------------------------------------------

repeat() { # COUNT TEXT
	awk -v n="$1" -v text="$2" 'BEGIN { while (n-- > 0) printf "%s", text }'
}
mk() { # NAME TEMPLATE
	printf '{"apiVersion": "raftkit.io/v1", "kind": "RaftCluster",
	    "metadata": {"name": "%s"}, "spec": {"image": "x", "replicas": 1,
	    "tls": {"enabled": false}, "podTemplate": %s}}' "$1" "$2" >resource
	kubectl create -f resource --raw \
	    /apis/raftkit.io/v1/namespaces/default/raftclusters >/dev/null
}
is_refused() { # NAME PATTERN
	kubectl wait "raftcluster/$1" --timeout 120s \
	    --for 'jsonpath={.status.conditions[0].reason}=Refused' &&
	    kubectl get "raftcluster/$1" -o 'jsonpath={.status.step}' | grep "$2"
}
mk number '{"metadata": {"annotations": {"order": 12345678901234567890}}}'
mk large "{\"spec\": {\"tolerations\": [$(repeat 40000 '{},') {}]}}"
# The managedFields in its metadata are nested as deeply.
mk deep "$(repeat 2100 '{"a":') 1 $(repeat 2100 '}')"
mk typo '{"spec": {"nodeSelektor": {"a": "b"}}}'

account=/var/run/secrets/kubernetes.io/serviceaccount
mount -t tmpfs tmpfs /var/run || exit 71
mkdir -p $account
cp ca.pem $account/ca.crt
echo operator-token >$account/token
printf raftkit-system >$account/namespace
KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT=6443 \
    "$build/lib/raftkit/raftd-operator" >operator.log 2>&1 &
operator=$!
child $operator
ok "a number above 2^63 is refused" is_refused number 'in quotes'
ok "a large resource is refused" is_refused large 'too large'
ok "a deeply nested one is refused" is_refused deep depth
ok "an unknown field is refused" is_refused typo nodeSelektor ||
    show operator.log
kill $operator
ok "the operator exits without an error" wait $operator

# ---- removal ----------------------------------------------------------------

ok "the operator can be removed" \
    kubectl delete --wait=false -f "$files/controller.yaml"
ok "the clusters stay" kubectl get raftcluster typo

end
