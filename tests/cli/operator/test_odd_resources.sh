#!/bin/sh
# test_odd_resources.sh: no resource harms the others, however odd or large, and
# its own status names the cause.
# shellcheck disable=SC2034 # harness.sh reads $space
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/operator/harness.sh"

stopped='replicas: 0, tls: {enabled: false}'

repeat() { # COUNT TEXT
	awk -v n="$1" -v text="$2" \
	    'BEGIN { while (n-- > 0) printf text, n }'
}

# Create a resource from JSON that is too long for an argument.
mk_large() { # NAME METADATA TEMPLATE
	printf '{"apiVersion": "raftkit.io/v1", "kind": "RaftCluster",
	    "metadata": {%s "name": "%s"}, "spec": {"image": "x", "paused": true,
	    "podTemplate": {%s}}}' "$2" "$1" "$3" >"$T/large.json"
	create raft "@$T/large.json"
}

has_reason() { # NAME REASON
	await "raft/$1" status.conditions.Ready.reason "$2"
}

start_mock

# ---- resources that Jansson refuses, or that are too large ------------------

space=other
mk number 'paused: true,
    podTemplate: {metadata: {annotations: {order: 12345678901234567890}}}'
mk_large spec '' "\"spec\": {\"tolerations\": [$(repeat 20000 '{},') {}]}"
mk_large labels "\"labels\": {$(repeat 10000 '"k%d": "",') \"k\": \"\"}," ''
mk_large applied "\"annotations\": {
    \"kubectl.kubernetes.io/last-applied-configuration\":
    \"$(repeat 25000 0123456789)\"}," \
    "\"metadata\": {\"annotations\": {\"a\": \"$(repeat 25000 0123456789)\"}}"
space=default
mk good "$stopped"
# With sanitizers on a busy machine, a large list takes too long for a request.
export POD_PATIENT=1
start_operator
ok "the operator manages the resource next to odd ones" has_reason good Stopped

space=other
ok "a number above 2^63 is refused" has_reason number Refused
like "the status quotes the number" "$(get raft/number status.step)" \
    '*1234567890123456*put the number in quotes'
ok "a large spec is refused" has_reason spec Refused
like "the status names the size" "$(get raft/spec status.step)" '*too large*'
ok "large metadata is refused" has_reason labels Refused
ok "the largest resource that kubectl can apply is accepted" \
    has_reason applied Paused
ch number 'podTemplate: {metadata: {annotations: {order: "1"}}}'
ok "a change of the spec ends the refusal" has_reason number Paused
for name in number spec labels applied; do
	delete "raft/$name"
done
space=default

# ---- the status of a cluster that becomes odd -------------------------------

merge raft/good/status '{status: {clusterId: abc, level: 3}}'
ch good 'podTemplate: {x: 12345678901234567890}'
ok "a cluster that becomes odd is refused" has_reason good Refused
is "it keeps the facts of its status" \
    "$(get raft/good status.clusterId) $(get raft/good status.level)" "abc 3"
ch good 'podTemplate: null'
ok "it continues after the correction" has_reason good Stopped

# ---- large objects ----------------------------------------------------------

stop_controller scheduler
# The pass drops its connection.  next_pass must still wait for its status.
inject '^PATCH .*/good/status' 'stall: 1'
for pod in 1 2 3; do
	printf '{"metadata": {"name": "large-%s", "labels":
	    {"raftkit.io/cluster": "good"}}, "spec": {"containers": [{"name": "a",
	    "image": "a", "args": ["%s"]}]}}' $pod \
	    "$(repeat 29000 "$(repeat 10 0123456789)")" >"$T/large.json"
	create pods "@$T/large.json"
done
next_pass good
like "a pass refuses a list that is too large" "$(get raft/good status.step)" \
    'cannot read pods: too large*'
release
for pod in 1 2 3; do
	delete "pods/large-$pod"
done

# ---- many slow resources ----------------------------------------------------

stop_operator
unset POD_PATIENT
space=crowd
for n in $(seq 17); do
	mk "slow$n" "$stopped"
done
space=later
mk last "$stopped"
inject '^GET .*/crowd/raftclusters/' 'hold: true'
inject '^GET [^ ]*/v1/raftclusters' 'status: 500, times: 1'
start_operator
ok "slow resources do not stop another namespace" has_reason last Stopped
passes=$(pgrep -c -P "$operator")
ok "they do not get all processes: $passes" test "$passes" -le 14
ok "after a failure, the list has several small pages" \
    test "$(requests '/raftclusters\?limit=10&continue=[^ ]* 200')" -ge 1

end_mock
