#!/bin/sh
# test_recovery.sh: after the loss of a majority, the operator's advice and the
# script "pod" keep the data of all pods, unless a person accepts a loss.
# check-all: recovers a cluster of five pods three times
# seconds: 900 each recovery adds most pods again
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cli/operator/harness.sh
. "$top/tests/cli/operator/harness.sh"

spec='replicas: 5, tls: {enabled: false}, reconfigPolicy: {cooldown: 0s},
    settings: {heartbeat: 200ms, election: 1s}'

add_group() { # NAME POD...
	name=$1
	shift
	ctl "a-$1" group add "$name" --on "$(for n; do
		ctl "a-$n" -j status | jq .id
	done | paste -sd ,)" >/dev/null && ctl "a-$1" -g "$name" put key "$name"
}
value_of() { # GROUP KEY
	for n in 0 1 2 3 4; do
		ctl a-$n -g "$1" -t 1s status >/dev/null 2>&1 || continue
		ctl a-$n -g "$1" -o raw get "$2"
		return
	done
}
stop_pod() { # POD
	stop_controller sets
	delete "pods/a-$1"
	await "pods/a-$1" metadata.name ''
}
number_of() { # GROUP
	ctl a-3 -g "$1" -j status | jq .group
}
data_of() { # POD
	echo "$K/volumes/$(get "pvc/data-a-$1" metadata.uid)/raftd"
}
make_plan() { # POD [OPTION]
	pod "$1" plan ${2:+"$2"} >"$T/plan" 2>"$T/summary" ||
	    { cat "$T/summary" && false; }
}
try() { # POD ARGUMENT...
	pod "$@" 2>&1
	echo "status $?"
}
refuses() { # NAME PATTERN POD ARGUMENT...
	name=$1 pattern=$2
	shift 2
	like "$name" "$(try "$@")" "*$pattern*status 1"
}
stalls() { # NAME REASON PATTERN
	ok "$1" await raft/a status.step "$3"
	like "the cluster is stalled with $2" "$(get raft/a status.conditions.Stalled |
	    jq -r '"\(.status) \(.reason)"')" "True $2"
}

start_mock
start_operator
mk a "$spec"
ready a

# ---- two retained claims ----------------------------------------------------

# The operator would spread these replicas.
stop_operator
add_group on3 0 1 3
add_group on4 0 1 4
add_group both 0 3 4
add_group gone 0 1 2
stop_pod 4
ctl a-0 put late yes
ctl a-0 -g both put late yes
wait_for 60 ctl a-3 get --read stale late
lose_volumes a-0 a-1 a-2
delete raft/a
await pods '#' 0
start_controller sets
mk a "$spec"
start_operator
ok "the advice names both pods with data" await raft/a status.step \
    "*exec a-3 -- *pod plan >plan.new && mv * in 3 4; do *pod recover - <*"
try a-3 recover >"$T/refusal" &
refuses "the stale pod does not recover alone" 'lacks, in group 1, 2' a-4 recover
wait $!
like "nor does a pod that lacks a group" "$(cat "$T/refusal")" \
    '*lacks, in group 3*status 1'
ok "the stale pod can make the plan" make_plan a-4
like "it names the donors and the lost group" "$(cat "$T/summary")" \
    '*1: recover from a-3*on3: recover from a-3*on4: recover from a-4*gone: lost*'
is "a pod refuses input that is no plan" \
    "$(echo '{}' | pod a-3 recover - 2>/dev/null; echo $?)" 65
ok "the first pod accepts the plan" pod a-3 recover - <"$T/plan"
stalls "the operator waits for the second pod" MajorityLost \
    'pod a-4 has not carried out the plan*'
ok "the second pod accepts the plan" pod a-4 recover - <"$T/plan"
ok "all pods vote although a group is lost" await raft/a status.voters 5
stalls "the step names the lost group and its remedy" GroupLost \
    '*replica of group gone: *raftctl group rm gone*'
ctl a-3 group rm gone 2>/dev/null
ok "the remedy makes the cluster ready" ready a
is "it has the data of both pods" "$(value_of 1 late) $(value_of both late) $(
    value_of on3 key) $(value_of on4 key)" "yes yes on3 on4"

# ---- a pod that does not respond --------------------------------------------

stop_operator
for group in on3 on4 both; do ctl a-3 group rm $group 2>/dev/null; done
add_group old 0 1 3
wait_for 60 ctl a-4 -g 1 get --read stale "raftkit/groups/$(number_of old)"
stop_pod 4
stop_pod 3
cp "$(data_of 3)/identity" "$T/identity"
echo damaged >"$(data_of 3)/identity"
lose_volumes a-0 a-1 a-2
start_controller sets
start_operator
stalls "a silent pod does not count as empty" MajorityLost \
    'only 2 of 5*; pod a-3 may have data, but does not respond*'
wait_for 60 ctl a-4 status
refuses "the other pod does not recover without it" 'a-3 may have data' \
    a-4 recover
ok "a person accepts the loss" make_plan a-4 --accept-loss
ok "the pod accepts that plan" pod a-4 recover - <"$T/plan"
ok "the empty pods become voters" await raft/a status.voters 4
stalls "the claim of the silent pod stays" LastReplica \
    'the claim data-a-3 is kept, because its pod does not *'
cp "$T/identity" "$(data_of 3)/identity"
delete pods/a-3
stalls "it also stays for the last replica of a group" LastReplica \
    'the claim data-a-3 is kept*last replica of group old (number *'

# Save the group as the manual says.
number=$(number_of old)
tar -C "$(data_of 3)" -c groups >"$T/groups.tar"
lose_volumes a-3
start_controller sets
ok "the pod joins with a new volume" await raft/a status.voters 5
tar -C "$(data_of 3)" -x "groups/$number" <"$T/groups.tar"
delete pods/a-3
stalls "the operator finds the replica" MajorityLost \
    'group old has lost its majority*for n in 0 1 2 3 4; do*'
ok "the plan for that group has no problem" make_plan a-0
for n in 0 1 2 3 4; do
	ok "pod $n accepts it" pod a-$n recover - <"$T/plan"
done
ok "the cluster becomes ready" ready a
is "the saved group has its data" "$(value_of old key)" old

# ---- a pod that has everything ----------------------------------------------

stop_operator
add_group last 0 3 4
stop_pod 4
ctl a-0 -g last put late yes
wait_for 60 ctl a-3 -g last get --read stale late
lose_volumes a-0 a-1 a-2
claim=$(get pvc/data-a-4 metadata.uid)
start_controller sets
start_operator
ok "the operator reports two pods with data" await raft/a status.step \
    '*2 pods have data*'
ok "a pod with all data recovers alone" pod a-3 recover
await raft/a status.voters 1
ok "the cluster becomes ready without further help" ready a
ok "the spare volume was replaced" \
    test "$(get pvc/data-a-4 metadata.uid)" != "$claim"
is "the group has its data" "$(value_of last late)" yes
end_mock
