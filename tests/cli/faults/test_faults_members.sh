#!/bin/sh
# test_faults_members.sh: faults that add, remove and replace servers: single
# faults, scenarios, and changes while clients write.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# The first server stays, because the clients of this test use its address.
# A change of members can fail if the leader changes, so keep the leader stable.
lab -n 3 -- --election 3s
ids() {
	raftctl -t 10s members -j | jq -r 'select(.voter).id' | tr '\n' ' '
}
have() { [ "$(ids)" = "$1" ]; }
ok "add succeeds" faults add
is "add prints the id of the new server" \
    "$(jq -c '[.kind, .to, .mechanism]' "$T/tap.out")" \
    '["add",[4],"raftlab"]'
ok "the new server gets a vote" wait_for 20 have "1 2 3 4 "
ok "heal of an add succeeds" faults heal
ok "heal removes the added server" wait_for 20 have "1 2 3 "
# The next fault has the ID 2, like the server.
faults cpu 1 100% >/dev/null
ok "remove succeeds" faults remove 2
like "remove warns that a fault has the same ID" "$(cat "$T/tap.err")" \
    "*deletes server 2; 'faults heal 2'*"
ok "remove leaves the other two servers" wait_for 20 have "1 3 "
must_fail "pause of a removed server exits with 75" 75 faults pause 2
ok "heal of a remove succeeds" faults heal
ok "heal adds a new server for the removed one" wait_for 20 have "1 3 5 "
cat >"$T/scenario" <<'END'
at 0 replace 3
at 100ms pause 6 for 200ms
at 500ms add for 100ms
at 1s heal
END
ok "a scenario can name a server that it adds" faults run "$T/scenario" ||
    show "$T/tap.err"
ok "the scenario leaves the expected members" wait_for 20 have "1 5 6 "
raftlab kill 5 6
must_fail "add without a majority exits with 75" 75 faults add
raftlab start 5 6
ok "a failed add leaves no active fault" faults list
like "nemesis can choose add and replace" \
    "$(faults nemesis --for 2m --kinds add,replace \
    --dry-run | tr '\n' ' ')" '*add for*replace [56] for*'
like "the timeline shows a removed server" "$(raftlab timeline -o text)" \
    '*became leader in term*raftlab remove 2*'

# Edit the lab file so that all 31 server ids count as used.
sed '3s/.*/31/' "$RAFT_LAB/lab" >"$T/lab.31"
cp "$RAFT_LAB/lab" "$T/lab.now"
cp "$T/lab.31" "$RAFT_LAB/lab"
must_fail "raftlab add exits with 75 if all 31 ids are used" 75 raftlab add
must_fail "remove exits with 75 if no id is left for a replacement" 75 \
    faults remove 5
like "the error names the highest server ID" "$(cat "$T/err")" '*no server ID left*31*'
cp "$T/lab.now" "$RAFT_LAB/lab"
ok "a refused remove keeps all members" wait_for 20 have "1 5 6 "

# Replace all servers except the first while clients write.  No write is lost.
loadgen run --time 10m --warmup 0s --clients 4 --keys 50 --prefix m. \
    --mix put=1,get=1 --history "$T/history" --progress none >"$T/run" &
pid=$!
child $pid
has_keys() { [ -n "$(raftctl ls m.)" ]; }
wait_for 20 has_keys
cat >"$T/scenario" <<'END'
at 0 replace 5
at 100ms replace 6
at 200ms remove 8 for 100ms
END
ok "a scenario can replace two servers under load" \
    faults run "$T/scenario" || show "$T/tap.err"
kill -INT $pid
wait $pid
ok "clients write during the replacement" jq_true '.by_op.put.ops > 0' "$T/run"
ok "the history of the replacement is linearizable" loadgen check "$T/history"

end
