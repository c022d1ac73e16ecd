#!/bin/sh
# test_rules.sh: the operator stores the access rules of a RaftCluster, and
# gives its applications their own certificates.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/operator/harness.sh"

# Run raftctl with the files of a Secret.
as() { # SECRET ARGUMENT...
	for file in client.pem client-ca.pem; do
		get "secrets/$1" "data.$file" | base64 -d >"$T/$1-$file"
	done
	chmod 600 "$T/$1-client.pem"
	files=$T/$1
	shift
	RAFT_TLS_CA=$files-client-ca.pem RAFT_TLS_CERT=$files-client.pem \
	    RAFT_TLS_KEY=$files-client.pem LD_PRELOAD=$preload \
	    raftctl -s a-0.a.default.svc:7002 -t 30s "$@"
}
stored() { as a-client -j access show | jq -j ".$1"; }
secret() { get "secrets/a-client-$1" data.client.pem; }

start_mock
start_operator
# The mock runs all pods as the user of the test.
mk a "replicas: 1, tls: {clients: [shop]}, accessRules: 'cn:shop wrote',
    podTemplate: {spec: {securityContext: {runAsUser: $(id -u)}}}"
ok "the status has the line of a refused rule" \
    await raft/a status.step 'cannot store spec.accessRules: *1*wrote*'
is "the cluster is not ready" "$(get raft/a status.conditions.Ready |
    jq -r '"\(.status) \(.reason)"')" "False Refused"
is "no application gets a certificate without rules" "$(secret shop)" ""

ch a "accessRules: 'cn:shop write * shop/'"
ok "the cluster is ready after the correction" ready a
ok "the application writes its keys" as a-client-shop put shop/open yes
must_fail "it cannot write other keys" 77 as a-client-shop put blog/open yes
must_fail "it cannot list the rules" 77 as a-client-shop access show
is "the operator and the pod's user keep their rights" \
    "$(stored rules | grep ' admin$' | xargs)" "cn:admin admin uid:$(id -u) admin"
ok "a command in the pod is allowed" ctl a-0 put other value

version=$(stored version) old=$(secret shop)
merge secrets/a-client-shop '{metadata: {annotations: {raftkit.io/renew-at: "1"}}}'
ch a "accessRules: 'cn:shop write * shop/ blog/', tls: {clients: [shop, blog]}"
await raft/a status.step 'cannot store spec.accessRules: *'
is "a refused change keeps the previous rules" "$(stored version)" "$version"
ok "certificates are still renewed" test "$(secret shop)" != "$old"
is "a new application waits" "$(secret blog)" ""

ch a "accessRules: 'cn:blog write * blog/'"
ready a
must_fail "a removed rule ends a right" 77 as a-client-shop get shop/open
ok "the new application has its right" as a-client-blog put blog/open yes
changes() { grep -c 'event=admin.*method=access.set' "$K/default.a-0.log"; }
next_pass a
before=$(changes)
next_pass a
ok "the operator does not store unchanged rules again" \
    test "$before" -gt 0 -a "$(changes)" -eq "$before"

# ---- rules that an administrator sets ---------------------------------------

stated=$(stored rules)
printf 'cn:admin admin\ncn:shop read\n' >"$T/own"
as a-client access set "$T/own"
next_pass a
next_pass a
is "stated rules replace those of an administrator" "$(stored rules)" "$stated"
for spec in 'paused: true' 'paused: false, accessRules: null'; do
	ch a "$spec"
	await raft/a status.observedGeneration "$(get raft/a metadata.generation)"
	as a-client access set "$T/own"
	next_pass a
	next_pass a
	is "with '$spec', they stay" "$(stored rules)" "$(cat "$T/own")"
done
ok "the cluster is ready with them" ready a
end_mock
