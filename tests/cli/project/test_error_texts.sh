#!/bin/sh
# test_error_texts.sh: no reason, exit status or etcd error depends on the text
# of an error.  The test runs copies of the programs in which all sentences have
# other letters, and it searches the source for comparisons of such texts.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python struct) || exit 69
tool() { "$python" "$top/tests/cli/project/error_texts.py" "$@"; }

# ---- the source -------------------------------------------------------------

# Only these functions may look at a text.  Other code must use the status and
# the reason of the error.
grep -v '^#' <<'END' | sort >"$T/allowed"
# errors that arrive without a reason
wire.c complete_reason
wire.c is_reason_implied
# the ID of another server at a member's address, which is in no field
old_errors.c wire_other_id_of_text
# advice for humans, mostly for texts of libc and OpenSSL
conf_check.c conf_check_name_user
link_advice.c link_advice
# shorter or fewer messages
find_problems.c reword_detail
main.c log_failure
next_move.c note_room
wire.c wire_error_text
# not texts of errors
final_state.c add_active_fault
load_records.c appended_cb
network_faults.c rate_undo
produce.c on_append
END
(cd "$top" && tool search raftd raftctl raftwal raftsnap loadgen faults) |
    sort >"$T/found"
ok "only the known functions compare texts" diff "$T/allowed" "$T/found"

# ---- programs with other texts ----------------------------------------------

mkdir -p "$T/bin" "$T/lib/raftkit"
ln -s "$build"/lib/raftkit/* "$T/lib/raftkit"
rm "$T/lib/raftkit/raftd-gateway"
for program in bin/raftd bin/raftctl lib/raftkit/raftd-gateway; do
	ok "$program gets other texts" tool reword "$build/$program" "$T/$program"
done
export RAFTLAB_BIN="$T/bin" PATH="$T/bin:$PATH"

# Check the exit status and the reason of a command, and that its message does
# not contain WORDS, which the real programs print.
fails() { # STATUS REASON WORDS ARGUMENT...
	want="$1 $2 false" words=$3
	shift 3
	raftctl -t 60s -j -s "$server" "$@" 2>"$T/err" >"$T/out"
	is "instead of '$words', status and reason are ${want% *}" \
	    "$? $(jq -r --arg words "$words" '.error // empty |
	    "\(.reason) \(tostring | contains($words))"' "$T/err")" "$want" ||
	    show "$T/err"
}
# Print the gRPC code and the error for a request, which is a program of jq.
etcd() { # PATH REQUEST [CURL-OPTION...]
	path=$1 request=$2
	shift 2
	jq -nc "$request" | curl -sS -m 60 -d @- "$@" "http://$at/v3/$path" |
	    jq -r '"\(.code // 0) \(.error // "ok")"'
}

# ---- another cluster --------------------------------------------------------

small_segments
lab -n 1
stranger=$(raftctl -t 20s -j status | jq -r .address)

# ---- errors that a follower passes on ---------------------------------------

lab -n 3 -- --gateway 127.0.0.1:0
id=$(follower)
server=$(client_of "$id")
at=$(gateway_of "$id")
raftctl -t 60s put --request-id once k 1
raftctl -t 60s group add -r 3 --streams logs >"$T/out"

fails 64 REUSED "already used" put --request-id once k 2
fails 1 NO_MEMBER "is not a" demote 99
fails 1 NO_MEMBER "is not a" replace 99 9=127.0.0.1:9
fails 1 VOTES "votes already" promote 1
fails 1 TURNED_AWAY "cannot be added" add "9=$stranger"
fails 76 UNKNOWN_WORD "is a stream group" -g logs get k
fails 76 null "group has no" -g logs watch k

future="11 etcdserver: mvcc: required revision is a future revision"
is "a read of a future revision" \
    "$(etcd kv/range '{key: "aw==", revision: 999}')" "$future"
is "a compaction of a future revision" \
    "$(etcd kv/compaction '{revision: 999}')" "$future"
is "the first compaction at revision 0" "$(etcd kv/compaction '{}')" "0 ok"
is "the first compaction at revision 1" \
    "$(etcd kv/compaction '{revision: 1}')" "0 ok"
is "a later compaction at revision 0" "$(etcd kv/compaction '{}')" \
    "11 etcdserver: mvcc: required revision has been compacted"
is "a transaction that writes a key twice" \
    "$(etcd kv/txn '{request_put: {key: "aw=="}} | {success: [., .]}')" \
    "3 etcdserver: duplicate key given in txn request"
is "too many operations in nested transactions" \
    "$(etcd kv/txn '{request_range: {key: "aw=="}} | [range(100) as $i | .] |
    {request_txn: {success: .}} | {success: [range(11) as $i | .]}')" \
    "3 etcdserver: too many operations in txn request"
is "the promotion of an unknown member" \
    "$(etcd cluster/member/promote '{ID: 99}')" "5 etcdserver: member not found"

# ---- a server that is down --------------------------------------------------

lacks_4() {
	raftctl -t 5s -j members | jq_true 'select(.id == 4) | .in_sync | not'
}
ok "server 4 becomes a learner" raftlab add -- --learner --wait
down=$(client_of 4)
raftlab kill 4
raftctl -t 60s put k 2
ok "the leader misses server 4" wait_for 60 lacks_4
is "the promotion of a learner that is behind" \
    "$(etcd cluster/member/promote '{ID: 4}')" \
    "9 etcdserver: can only promote a learner member which is in sync with leader"
like "doctor points to the log of a server that does not listen" \
    "$(raftctl -t 2s -j -s "$down" doctor 2>&1)" "*'raftd@\*'*"
ok "server 4 is removed" raftctl -t 60s remove 4
raftlab start 4 2>"$T/err"
ok "a removed server stops when the others refuse it" \
    wait_for 60 grep -q event=removed "$RAFT_LAB/4.log"

# ---- a server of another cluster --------------------------------------------

members="1=$stranger,2=unix:$T/p2"
raftd -n 2 -d "$T/d2" -c "unix:$T/c2" -p "unix:$T/p2" --bootstrap "$members" \
    2>"$T/log2" &
child $!
lists_members() {
	patient -t 2s -j -s "unix:$T/c2" doctor | grep -F "$members"
}
wait_for 60 status_shows 'any(.links[]; .detail == "FOREIGN")' -s "unix:$T/c2"
ok "doctor lists the members if a peer belongs to another cluster" lists_members
end
