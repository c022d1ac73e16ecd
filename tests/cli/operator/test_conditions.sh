#!/bin/sh
# test_conditions.sh: the status of a RaftCluster is true despite refusals,
# failed reads, and a resource that is created again.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/operator/harness.sh"

single='replicas: 1, tls: {enabled: false}'
pods='^GET [^ ]*/pods'

# Print the verdict of kstatus, the library with which Flux judges a resource.
kstatus() { # NAME
	get "raft/$1" | jq -r '
	    def has($type; $value): any(.status.conditions[]?;
		.type == $type and (.status | test($value)));
	    if .status.observedGeneration | . != null and . != $generation
	    then "InProgress"
	    elif has("Reconciling"; "True") then "InProgress"
	    elif has("Stalled"; "True") then "Failed"
	    elif has("Ready"; "False|Unknown") then "InProgress"
	    else "Current" end' \
	    --argjson generation "$(get "raft/$1" metadata.generation)"
}

# Print the phase, the reason, and the values of Ready and Progressing.
state() { # NAME
	get "raft/$1" status | jq -r '[.phase, .conditions[0].reason,
	    .conditions[0, 1].status] | join(" ")'
}

members() { # NAME
	get "raft/$1" status | jq -c '[.leader, .inSync, .replicas, .members]'
}

has_reason() { # NAME REASON
	await "raft/$1" status.conditions.Ready.reason "$2"
}

# Change the time of the condition Stalled, instead of relying on the clock.
refused_since() { # DATE
	merge raft/a/status "$(get raft/a status.conditions |
	    jq --arg time "$(date -u -d "$1" +%FT%TZ)" '{status: {conditions:
	    map(select(.type == "Stalled").lastTransitionTime = $time)}}')"
	next_pass a
}

start_mock
mk a "$single, podTemplate: {spec: {nodeSelektor: {a: b}}}"
is "Flux waits for a resource that no operator has seen" "$(kstatus a)" \
    InProgress

# ---- failed steps -----------------------------------------------------------

inject '^POST .*/persistentvolumeclaims' 'status: 429, retryAfter: 1'
start_operator
await raft/a status.step '*injected*'
is "progress is unknown after a failure that can pass" \
    "$(state a) $(kstatus a)" "Creating StepFailed False Unknown InProgress"
ok "no pass retries a write, because its view is old then" test \
    "$(requests '^POST [^ ]* 429')" -le "$(requests '^GET [^ ]*/raftclusters/a ')"
release
next_pass a
await raft/a status.step '*nodeSelektor*'
is "a refused step is no progress" "$(state a)" "Degraded Refused False False"
refused_since '1 hour'
is "Flux waits at first, because a refusal can pass" "$(kstatus a)" InProgress
refused_since '1 minute ago'
is "it fails when the refusal has lasted" "$(kstatus a)" Failed
next_pass a
is "the resource stays stalled" "$(kstatus a)" Failed
ch a 'podTemplate: null'
ok "the corrected cluster becomes ready" ready a
is "Flux accepts it" "$(kstatus a)" Current
like "scripts find the conditions in their order" \
    "$(get raft/a 'status.conditions.*.type')" 'Ready Progressing BackedUp *'

# ---- failed reads -----------------------------------------------------------

known=$(members a)
for read in "$pods" '^GET .*/poddisruptionbudgets/'; do
	inject "$read" 'status: 403'
	next_pass a
	is "$read fails: the conditions are unknown" "$(state a) $(kstatus a)" \
	    "Running ReadFailed Unknown Unknown InProgress"
	is "the status keeps the members" "$(members a)" "$known"
	release
	next_pass a
	is "the next pass ends that" "$(state a)" "Running Converged True False"
done

# The server stays ready, but its name no longer resolves.
mv "$K/names" "$K/hidden"
next_pass a
is "a ready pod out of reach is not a lost leader" "$(state a) $(members a)" \
    "Running ReadFailed Unknown Unknown $known"
mv "$K/hidden" "$K/names"
next_pass a

version=$(get raft/a metadata.resourceVersion)
inject "$pods" 'status: 503, times: 1'
inject "$pods" 'status: 429, retryAfter: 1, times: 1'
next_pass a
is "a read is retried, and the status does not change" \
    "$(requests "${pods}[^ ]* 429") $(get raft/a metadata.resourceVersion)" \
    "1 $version"

stop_operator
inject "$pods" 'status: 502'
inject '^GET .*/raftclusters/a ' 'skip: 1, hold: true'
start_operator
has_reason a ReadFailed
like "the status says what could not be read" "$(get raft/a status.step)" \
    'cannot read pods: *502'
retries=$(requests "${pods}[^ ]* 502")
ok "the retries end: $retries requests" test "$retries" -le 4
stop_operator
release

inject "${pods}[^ ]*%3Da " 'status: 429, retryAfter: 3600'
start_operator
await raft/a status.step '*429*'
has_no_pass() { ! pgrep -P "$operator"; }
wait_for 60 has_no_pass
advance 20
# A pass that is due now begins before that of the marker, or with it.
mk marker 'paused: true'
has_reason marker Paused
wait_for 60 has_no_pass
# The first of these two requests was in the test of retries.
is "a long Retry-After ends the pass, and delays the next one" \
    "$(requests "${pods}[^ ]*%3Da 429")" 2
release
delete raft/marker
advance 60
ok "that delay has a limit" ready a

# ---- writes -----------------------------------------------------------------

inject '^PATCH .*/a/status' 'hold: true, times: 1'
ch a 'paused: true'
held
before=$(requests '/a/status[^ ]* 409')
merge raft/a '{metadata: {labels: {changed: meanwhile}}}'
release
has_reason a Paused
is "a conflict with a change of the metadata is no failure" \
    "$(requests '/a/status[^ ]* 409') $(grep -c status.failed "$operator_log")" \
    "$((before + 1)) 0"

# Stop the main process, so that the pass of the old resource is not killed.
inject '^PATCH .*/a/status' 'hold: true, times: 1'
ch a 'paused: false'
held
kill -s STOP "$operator"
before=$(requests '^PATCH [^ ]*/a/status')
delete raft/a
mk a "$single, paused: true"
release
pass_has_ended() {
	[ "$(requests '^PATCH [^ ]*/a/status')" -gt "$before" ] &&
	    ! pgrep -P "$operator" -r R,S,D
}
wait_for 60 pass_has_ended
is "a new resource does not inherit the status of the old one" \
    "$(get raft/a status)" '{"observedGeneration":-1}'
kill -s CONT "$operator"
ok "it gets its own status" has_reason a Paused

# ---- the worker of a name ---------------------------------------------------

inject '^GET .*/statefulsets/a ' 'hold: true, times: 1'
ch a 'kafka: true'
held
before=$(requests '/a/status[^ ]* 409')
delete raft/a
mk a "$single, paused: true"
ok "a new resource does not wait for the pass of the old one" \
    has_reason a Paused
is "that pass was ended" "$(requests '/a/status[^ ]* 409')" "$before"

end_mock
