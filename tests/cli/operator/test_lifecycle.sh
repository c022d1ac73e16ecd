#!/bin/sh
# test_lifecycle.sh: the operator creates a cluster with TLS, renews its
# certificates, repairs its objects, and adopts them for a new resource.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/operator/harness.sh"

objects='sts/a services/a services/a-client pdb/a secrets/a-authority
    secrets/a-servers secrets/a-client'
spec='replicas: 1, tls: {validity: 3d}'
renew_at=metadata.annotations.raftkit.io/renew-at

# Print the different values that the objects have at a path.
values() { # PATH
	for object in $objects; do get "$object" "$1"; done | sort -u
}
writes() { grep -v '^GET \|/leases' "$K/requests" | grep -c .; }
pem() { get "secrets/$1" "data.$2" | base64 -d; }
serial() { pem "$1" "$2" | openssl x509 -noout -serial; }
events() { # REASON
	get events | jq -r --arg reason "$1" '.[] | select(.reason == $reason) |
	    "\(.type) \(.involvedObject.uid) \(.message)"'
}

# Run a command as a client of the pod, with the certificate in $T.
as_client() { # COMMAND...
	RAFT_TLS_CA=$T/ca.pem RAFT_TLS_CERT=$T/client.pem \
	    RAFT_TLS_KEY=$T/client.pem LD_PRELOAD=$preload \
	    RAFT_ENDPOINTS=a-0.a.default.svc:7002 RAFT_TIMEOUT=30s "$@"
}
serves() { # SERIAL
	[ "$(openssl s_client -connect "$(get pods/a-0 status.podIP):7002" \
	    </dev/null | openssl x509 -noout -serial)" = "$1" ]
}

# ---- creation ---------------------------------------------------------------

start_mock
start_operator
create services '{metadata: {name: a}, spec: {ports: [{port: 80}]}}'
# The operator must cope with a write whose answer is lost.
inject '^POST .*/persistentvolumeclaims' 'status: 504, served: true, times: 1'
mk a "$spec"
uid=$(get raft/a metadata.uid)
ok "the operator refuses the Service of somebody else" \
    await raft/a status.step "the Service 'a' exists, but does not belong*"
next_pass a
is "it leaves that Service alone, and creates no volume" \
    "$(get services/a spec.ports.*.port) $(get pvc '#')" "80 0"
like "it warns once" "$(events Refused)" "Warning $uid the Service*RaftCluster"
is "a repeated state is no new event" "$(get events '#')" 1
delete services/a
next_pass a
next_pass a
ok "the cluster becomes ready" ready a
is "the resource owns its objects" \
    "$(values metadata.ownerReferences.0.uid)" "$uid"
is "the status has the cluster's facts" \
    "$(get raft/a status | jq -r '"\(.clusterId) \(.leader) \(.voters)"')" \
    "$(ctl a-0 -j status | jq -r .cluster) a-0 1"
is "the volume can no longer found a cluster" \
    "$(get pvc/data-a-0 metadata.annotations.raftkit.io/server)" 1
is "doctor does not advise against the founder's bootstrap" \
    "$(ctl a-0 -t 10s -j doctor | jq -sc '[length > 0, any(.what == "bootstrap")]')" \
    '[true,false]'
is "each step is an event" "$(events Scale)" \
    "Normal $uid scale the StatefulSet to 1 pods"
next_pass a
before=$(writes)
next_pass a
is "a pass of a ready cluster writes nothing" "$(writes)" "$before"

# ---- certificates -----------------------------------------------------------

pem a-client client.pem >"$T/client.pem"
pem a-client client-ca.pem >"$T/ca.pem"
chmod 600 "$T/client.pem"
ok "the Secret admits a client" as_client raftctl put key value
hours=$((($(get secrets/a-servers $renew_at) - $(date +%s) + 1800) / 3600))
is "certificates are due after two thirds of their lifetime" "$hours" 48

pod=$(get pods/a-0 metadata.uid)
authority=$(get secrets/a-authority data)
old=$(serial a-servers 0-server.pem)
ch a 'paused: true'
await raft/a status.step '*paused*'
merge secrets/a-servers '{metadata: {annotations: {raftkit.io/renew-at: "1"}}}'
next_pass a
is "a paused cluster gets no new certificates" \
    "$(serial a-servers 0-server.pem)" "$old"
sleep 5 # the pod looks at its certificates at this interval
is "unchanged certificates cause no reload" \
    "$(grep -c event=reload "$K/default.a-0.log")" 0
ch a 'paused: false'
ready a
new=$(serial a-servers 0-server.pem)
ok "certificates that are due are renewed" test "$new" != "$old"
is "the authority stays" "$(get secrets/a-authority data)" "$authority"
wait_for 60 grep -q event=reload "$K/default.a-0.log"
ok "the server loads the new certificate" wait_for 60 serves "$new"
is "it still admits the old client" "$(as_client raftctl -o raw get key)" value

saved=$(get secrets/a-authority | jq -c 'del(.metadata.resourceVersion)')
merge secrets/a-authority '{data: {authority.pem: null}}'
next_pass a
is "a damaged authority is reported" "$(get raft/a status.step)" \
    "the Secret 'a-authority' has no valid authority.pem"
delete secrets/a-authority
next_pass a
like "a missing authority is reported" "$(get raft/a status.step)" \
    "the Secret 'a-authority' is missing*"
is "it is not replaced, and the operator still reaches the server" \
    "$(get secrets/a-authority)$(get raft/a status.leader)" a-0
inject '^POST .*/events' 'status: 403, times: 1'
create secrets "$saved"

# ---- repair and adoption ----------------------------------------------------

delete pdb/a
merge services/a-client '{spec: {selector: {raftkit.io/cluster: b}}}'
next_pass a
is "a deleted object returns" "$(get pdb/a spec.maxUnavailable)" 1
is "a changed object is restored" \
    "$(get services/a-client spec.selector.raftkit.io/cluster)" a
ok "a refused event does not stop the status" ready a
ok "it is logged" grep -q 'event=event.failed' "$operator_log"

cluster=$(get raft/a status.clusterId)
delete raft/a '{propagationPolicy: Orphan}'
await raft/a metadata.name ''
mk a "$spec"
ok "a new resource becomes ready with orphans" ready a
is "it adopts all of them" "$(values metadata.ownerReferences.0.uid)" \
    "$(get raft/a metadata.uid)"
is "the cluster, its pod and its certificates are the same" \
    "$(get raft/a status.clusterId) $(get pods/a-0 metadata.uid) $(
    serial a-servers 0-server.pem)" "$cluster $pod $new"

ch a 'replicas: 0'
ok "a cluster without replicas stops its pods" await pods '#' 0
ch a 'replicas: 1'
ready a
is "it starts again with its data" "$(ctl a-0 -o raw get key)" value
end_mock
