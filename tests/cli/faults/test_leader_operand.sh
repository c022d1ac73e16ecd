#!/bin/sh
# test_leader_operand.sh: faults and raftlab accept the word "leader" in place
# of a server's ID.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# The long election timeout keeps the leader during a short stall.
lab -n 3 -- --election 3s
stopped() {
	raftlab ps -j | sed -n '/"running":false/s/{"id":\([0-9]*\),.*/\1/p'
}
has_new_leader() { # OLD-ID
	raftctl -t 5s -o raw status | cut -f 5 | grep -x '[1-9]' | grep -vx "$1"
}

id=$(leader)
faults cpu leader 99% >"$T/out" 2>"$T/err"
is "faults names the server that it chose" "$(cat "$T/err")" \
    "faults: the leader is server $id"
ok "the event has the ID in place of the word" jq_true \
    ".to == [$id] and .detail == \"$id 99%\"" "$RAFT_LAB/faults/events"
faults heal >/dev/null
must_fail "a list cannot have the leader twice" 64 faults partition "leader|$id"
like "the error shows the list with the ID" "$(cat "$T/err")" "*'$id|$id'*"
echo 'at 0 delay leader>clients 5ms' >"$T/scenario"
ok "a scenario accepts the word in a link" faults run --dry-run "$T/scenario"
like "raftlab logs prints the log of the leader" \
    "$(raftlab logs leader 2>/dev/null)" "$(head -n 1 "$RAFT_LAB/$id.log")*"
# Replace raftctl by a script that records its time limit, and fails once.
cat >"$T/raftctl" <<END
#!/bin/sh
echo "\$4" >>"$T/limits"
[ "\$(wc -l <"$T/limits")" -gt 1 ] || exit 69
echo '{"id": 2, "term": 5, "leader": 2, "members": 3}'
END
chmod +x "$T/raftctl"
is "a silent server delays the choice only briefly" \
    "$("$build/lib/raftkit/raftlab-view" leader "$RAFT_LAB" "$T/raftctl") $(
	xargs <"$T/limits")" "2 200ms 200ms 200ms"
must_fail "faults resume refuses the word" 64 faults resume leader
must_fail "raftlab resume refuses the word" 64 raftlab resume leader
must_fail "raftlab start refuses the word" 64 raftlab start leader

other=$(follower)
raftctl -t 30s group add --on "$other" orders >/dev/null
raftctl -t 30s -g orders wait leader >/dev/null
is "RAFT_GROUP selects the group" \
    "$(RAFT_GROUP=orders raftlab logs leader 2>&1 >/dev/null)" \
    "raftlab: the leader is server $other"
third=$(seq 3 | grep -vx "$other" | tail -n 1)
raftctl -t 30s group move orders "$other" "$third" >/dev/null 2>&1
raftctl -t 30s -g orders wait leader >/dev/null
is "the word means the server of a member that has another ID" \
    "$(RAFT_GROUP=orders raftlab logs leader 2>&1 >/dev/null)" \
    "raftlab: the leader is server $third"
must_fail "an unknown group has no leader" 75 \
    env RAFT_GROUP=none faults kill leader
like "the error names the group" "$(cat "$T/err")" "*no leader*'none'*"

id=$(leader)
raftlab stop leader leader "$id" 2>"$T/err"
is "raftlab resolves the word once, and names the server" \
    "$? $(stopped) $(cat "$T/err")" "0 $id raftlab: the leader is server $id"
like "raftlab records the ID" "$(tail -n 1 "$RAFT_LAB/actions")" "* stop $id"
ok "the others elect a leader" wait_for 60 has_new_leader "$id"
id=$(leader)
faults kill leader >"$T/out" 2>/dev/null
ok "the word follows the election" jq_true ".to == [$id]" "$T/out"

for program in faults raftlab; do
	must_fail "$program exits with 75 without a leader" 75 \
	    $program kill leader
	like "$program gives the reason" "$(cat "$T/err")" \
	    "$program: no leader is known*"
done
is "the last server is still running" "$(stopped | wc -l)" 2

end
