#!/bin/sh
# test_lost_quorum.sh: recover a cluster that lost three of five directories.
#
# recover plan selects the best survivor as the donor.  raftwal recover creates
# a new cluster from the survivors.  Old members cannot rejoin by accident.
. "$(dirname "$0")/../lib.sh"
small_segments

# The long election timeout keeps the leader during short stalls.
lab -n 5 -- --election 2s
writers 2 q
more 200
raftlab kill 4 # server 4 misses the following writes
more 200
end_writers
same_but_4() {
	raftctl status --all -j | jq -s -e '[.[] | select(.ok)] |
	    length == 4 and (map([.applied, .digest]) | unique | length) == 1'
}
ok "the four running servers have the same state" wait_for 20 same_but_4
# A server can apply an entry before it has written the entry to its own log.
donor_has_all() {
	raftctl members -j | jq -s -e 'any(.id == 5 and .lag_entries == 0)'
}
wait_for 20 donor_has_all

# ---- recover plan with a quorum ---------------------------------------------

must_fail "recover plan exits with 1 while the cluster has a leader" 1 \
    raftctl recover plan "$(client_of 1)" "$RAFT_LAB/4"
like "the error message says that a server knows a leader" \
    "$(cat "$T/err")" '*reports a leader*'
for id in 1 2 3 5; do
	raftlab kill $id
done
must_fail "recover plan exits with 1 if a majority of directories is left" 1 \
    raftctl recover plan "$RAFT_LAB/1" "$RAFT_LAB/2" "$RAFT_LAB/3"
like "the error message counts the surviving voters" \
    "$(cat "$T/err")" '*3 of 5 voters have survived*'
must_fail "recover plan without a directory exits with 64" 64 \
    raftctl recover plan
must_fail "recover with an unknown subcommand exits with 64" 64 \
    raftctl recover now "$RAFT_LAB/1"
mkdir "$T/empty"
must_fail "recover plan for an empty directory exits with 1" 1 \
    raftctl recover plan "$T/empty"

# ---- recover plan without a quorum ------------------------------------------

for id in 1 2 3; do
	mv "$RAFT_LAB/$id" "$T/copy.$id"
done
cp -r "$RAFT_LAB/4" "$T/copy.4"
ok "recover plan prints a plan as text" raftctl -o text recover plan \
    "$RAFT_LAB/4" "$RAFT_LAB/5"
like "the text of the plan names the donor" \
    "$(cat "$T/tap.out")" "*donor $RAFT_LAB/5: server 5*"
like "the text of the plan names the servers to destroy" "$(cat "$T/tap.out")" \
    "*destroy: server 1 *destroy: server 2 *destroy: server 3 *"
raftctl -j recover plan "$RAFT_LAB/4" "$RAFT_LAB/5" "$T/empty" >"$T/plan"
is "the survivor with the longest log is the donor in the JSON plan" \
    "$(jq -c '[.donor.id, [.members[].id], .removed, [.destroy[].id],
	[.survivors[].ok], .epoch]' "$T/plan")" \
    '[5,[4,5],[1,2,3],[1,2,3],[true,true,false],1]'
ok "the plan marks only entries after the commit index as unproven" jq_true \
    '.unproven == null or (.unproven.to == .donor.last and
    .unproven.from > ([.survivors[].commit] | max))' "$T/plan"
cluster=$(jq -r .cluster "$T/plan")
ok "a single survivor can start" \
    raftlab start 5
is "recover plan treats a running survivor like its directory" \
    "$(raftctl -j recover plan "$(client_of 5)" "$RAFT_LAB/4" |
    jq -c '[.donor.id, .donor.last_term, .cluster, [.members[].id]]')" \
    "$(jq -c '[.donor.id, .donor.last_term, .cluster, [.members[].id]]' \
    "$T/plan")"
raftlab kill 5
raftctl -j recover plan "$RAFT_LAB/4" "$RAFT_LAB/5" >"$T/plan"

# ---- recovery ------------------------------------------------------------

ok "raftwal recover without --write succeeds" raftwal recover --plan "$T/plan" \
    --confirm "$cluster" "$RAFT_LAB/5"
is "raftwal recover without --write changes nothing" \
    "$(raftctl -j recover plan "$RAFT_LAB/4" \
    "$RAFT_LAB/5" | jq -c '[.donor, .epoch]')" "$(jq -c '[.donor, .epoch]' \
    "$T/plan")"
must_fail "raftwal recover --write without --confirm exits with 64" 64 \
    raftwal recover --plan "$T/plan" --write "$RAFT_LAB/5"
ok "raftwal recover --write recovers the donor" \
    raftwal recover --plan "$T/plan" --write --confirm "$cluster" "$RAFT_LAB/5"
ok "a second raftwal recover of the donor succeeds" \
    raftwal recover --plan "$T/plan" --write --confirm "$cluster" "$RAFT_LAB/5"
ok "the recovered donor starts alone" raftlab start 5
RAFT_ENDPOINTS=$(client_of 5)
export RAFT_ENDPOINTS
ok "the recovered donor becomes leader" raftctl -t 20s wait ready
is "the recovered donor is in a new cluster" \
    "$(raftctl status -j | jq -r '[.cluster, .epoch] |
    map(tostring) | join(" ")')" "$(jq -r .new_cluster "$T/plan") 1"
ok "the recovered donor has all acknowledged writes" \
    "$python" "$rpc" "$RAFT_ENDPOINTS" check "$T"/acked.*

# ---- old members return ---------------------------------------------------

members() {
	raftctl -t 5s members -j | jq -c -s 'map([.id, .voter])'
}
refused() { # ID: succeed if the server logged that the new cluster rejected it
	grep -q "another cluster\|the old cluster" "$RAFT_LAB/$1.log"
}
rev=$(raftctl status -j | jq .rev)
ok "the other survivor starts without recovery" raftlab start 4
ok "the new cluster rejects a survivor that was not recovered" \
    wait_for 10 refused 4
is "the rejected survivor has no vote" "$(members)" '[[4,false],[5,true]]'
raftlab kill 4
for id in 1 2 3; do
	cp -r "$T/copy.$id" "$RAFT_LAB/$id"
	raftlab start $id
done
# These three are a majority of the old cluster and may elect a leader.
ok "the new cluster rejects server 1 restored from a copy" \
    wait_for 10 refused 1
ok "the new cluster rejects server 2 restored from a copy" wait_for 10 refused 2
is "the old servers do not change the members of the new cluster" \
    "$(members)" '[[4,false],[5,true]]'
is "the old servers do not change the data of the new cluster" \
    "$(raftctl status -j | jq .rev)" "$rev"
is "the old servers do not change the leader of the new cluster" "$(leader)" 5
for id in 1 2 3; do
	raftlab kill $id
done
ok "raftwal recover --write recovers the other survivor" \
    raftwal recover --plan "$T/plan" --write --confirm "$cluster" "$RAFT_LAB/4"
ok "the other survivor starts after its recovery" raftlab start 4
ok "the recovered survivor becomes a voter" wait_for 20 \
    raftctl -t 2s wait member 4 voter
must_fail "add exits with 1 for the id of a destroyed server" 1 \
    raftctl add 1=unix:/nowhere
RAFT_ENDPOINTS=$(client_of 5),$(client_of 4)
ok "the two recovered servers have the same state" wait_for 20 same_digest

end
