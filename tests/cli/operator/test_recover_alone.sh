#!/bin/sh
# test_recover_alone.sh: one pod has all remaining data of a group, or of the
# cluster, and recovers it.  An outage needs no recovery.
# check-all: waits three times for a missing leader
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cli/operator/harness.sh
. "$top/tests/cli/operator/harness.sh"

start_mock
start_operator
mk a 'reconfigPolicy: {cooldown: 0s}, settings: {heartbeat: 200ms, election: 1s}'
ready a

# ---- an outage --------------------------------------------------------------

stop_controller sets
delete pods/a-0
delete pods/a-1
ok "the operator reports an outage" \
    await raft/a status.step 'there is no leader*'
start_controller sets
ok "the cluster returns by itself" ready a
is "neither the start nor the outage has counted as a loss" \
    "$(requests 'survivors|MajorityLost|GroupLost|LastReplica')" 0

# ---- one group --------------------------------------------------------------

# The operator would add a third replica.
stop_operator
ctl a-1 group add --on 1,2 pair >/dev/null
ctl a-1 -g pair put key pair
lose_volumes a-0
start_controller sets
start_operator
ok "the operator reports the group" \
    await raft/a status.step 'group pair has lost its majority*'
wait_for 60 test -e "$K/pods/default.a-0/data/raftd/groups/2/identity"
like "an empty replica is refused as the donor" \
    "$(pod a-0 recover 2 2>&1; echo "status $?")" '*lacks, in group 2*status 1'
ok "the pod with the data recovers the group" pod a-1 recover 2
rm -r "$K/pods/default.a-0/data/raftd/groups/2"
delete pods/a-0
ok "the cluster becomes ready" ready a

# ---- all groups -------------------------------------------------------------

ctl a-2 put key first
wait_for 60 ctl a-2 get --read stale key
stop_operator
lose_volumes a-0 a-1
start_controller sets
start_operator
ok "the operator names the only pod with data" await raft/a status.step \
    "only 1 of 3 voters*; only pod a-2 has data*pod plan * in 2; do *"
pod a-2 plan >"$T/plan" 2>"$T/summary"
is "that pod makes a plan next to two empty ones" "$?" 0
ok "it carries out the plan" pod a-2 recover - <"$T/plan"
await raft/a status.voters 1
ok "the cluster becomes ready again" ready a
is "it has the data of both groups" \
    "$(ctl a-0 -o raw get key) $(ctl a-0 -g pair -o raw get key)" "first pair"

# ---- an accepted loss -------------------------------------------------------

wait_for 60 ctl a-2 get --read stale key
stop_controller sets
delete pods/a-0
delete pods/a-1
await raft/a status.step 'there is no leader*'
stop_operator
ok "with --accept-loss, a pod recovers although the others may have data" \
    pod a-2 recover --accept-loss
ok "it serves reads again" wait_for 60 ctl a-2 get key
is "it is the only member, and has its data" \
    "$(ctl a-2 -j status | jq '.config.members | length') $(
    ctl a-2 -o raw get key)" "1 first"
end_mock
