#!/bin/sh
# test_faults.sh: no acknowledged write is lost when servers under load are
# killed, stopped, paused or damaged.
# long: checks all data after each fault
. "$(dirname "$0")/../lib.sh"

# The election timeout is long enough to keep the leader during short stalls.
lab -n 3 -- --election 1s
writers 3 a
ok "a new cluster acknowledges 50 writes" more 50

old=$(leader)
term=$(term)
raftlab kill "$old"
ok "writes continue after kill -9 of the leader" more 50
new=$(leader)
like "another server leads after the leader was killed" "$new" "[!$old]"
is "the new leader has a higher term" \
    "$([ "$(term)" -gt "$term" ] && echo yes)" yes
ok "the killed leader restarts" raftlab start "$old"
ok "writes continue while the killed leader catches up" more 50
end_writers
nothing_lost "after kill -9 of the leader"

writers 3 b
more 50
raftlab kill 1 2 3
end_writers
ok "all servers restart after kill -9 of all" raftlab start 1 2 3
ok "the servers elect a leader after kill -9 of all" raftctl -t 20s wait leader
nothing_lost "after kill -9 of all servers"

# A server completes the requests in progress when it receives SIGTERM.
writers 3 c
more 50
for id in 1 2 3; do
	ok "server $id stops and starts again under load" sh -c \
	    'raftlab stop "$1" && raftlab start "$1"' _ $id
	is "server $id logs no error while it stops" "$(grep -c 'level=error' \
	    "$RAFT_LAB/$id.log")" 0
	ok "writes continue after server $id restarted" more 20
done
end_writers
nothing_lost "after a restart of each server"
raftlab stop 1 2 3
ok "all servers start after all of them were stopped" raftlab start 1 2 3
ok "the servers elect a leader after all of them were stopped" \
    raftctl -t 20s wait leader
nothing_lost "after a stop of all servers"

# The followers replace a paused leader and reject its late messages.
writers 3 d
more 50
old=$(leader)
raftlab pause "$old"
ok "writes continue while the leader is paused" more 50 30
new=$(raftctl -t 10s -s "$(raftlab ps -j | jq -r \
    "select(.id != $old).client" | paste -sd ,)" status -j | jq .leader)
like "another server leads while the leader is paused" "$new" "[!$old]"
raftlab resume "$old"
follows() {
	[ "$(raftctl -t 2s -s "$(client_of "$old")" status -j |
	    jq -r '.role + " " + (.leader | tostring)')" != "leader $old" ]
}
ok "the old leader loses its role after it resumes" wait_for 10 follows
ok "writes continue after the old leader resumed" more 20
end_writers
nothing_lost "after a pause of the leader"

# A follower resends a forwarded write to the next leader.
old=$(leader)
id=$(follower)
raftlab pause "$old"
begun=$(date +%s%N)
raftctl -s "$(client_of "$id")" -t 20s put forwarded once >"$T/out" 2>"$T/err"
status=$? took=$((($(date +%s%N) - begun) / 1000000))
raftlab resume "$old"
is "a write that was forwarded to a paused leader succeeds" $status 0 ||
    show "$T/err"
# The follower must not wait for its request timeout of 10 s.
ok "the next leader completes the forwarded write: $took ms" test $took -lt 9000
ok "the cluster is healthy after the paused leader resumed" \
    wait_for 20 raftctl -t 10s wait healthy

# A follower that was down gets all missed entries.
away=$(follower)
raftlab kill "$away"
writers 3 e
ok "writes continue without one follower" more 200
term=$(term)
raftlab start "$away"
end_writers
nothing_lost "after a follower was down"
ok "the returning follower causes no leader change" \
    kept_leader "$term"

# A follower reports damage in its log and gets the damaged entries from the
# others.
f=$(follower)
raftlab kill "$f"
raftwal dump --type entry "$RAFT_LAB/$f" |
    jq -s -r '.[length / 2 | floor] | [.offset + .len - 4, .file] | @tsv' \
    >"$T/where"
read -r offset file <"$T/where"
printf 'XXXX' | dd of="$RAFT_LAB/$f/$file" bs=1 seek="$offset" conv=notrunc \
    2>/dev/null
is "raftwal check reports the damaged log of a follower" \
    "$(raftwal check "$RAFT_LAB/$f" |
    tail -n 1 | jq .ok)" false
writers 2 f
ok "a follower with a damaged log starts" raftlab start "$f"
like "the follower logs which file is damaged" \
    "$(grep level=error "$RAFT_LAB/$f.log")" "*$file*damaged*"
ok "writes continue while a follower repairs its log" more 50
end_writers
nothing_lost "after damage in the log of a follower"
raftlab stop "$f"
is "raftwal stat shows that the repaired log lacks no entry" \
    "$(raftwal stat "$RAFT_LAB/$f" |
    jq -c '.groups[0] | [.damaged, .last == .last_known]')" '[false,true]'
ok "the follower restarts from its repaired log" sh -c 'raftlab start "$1" &&
    raftctl -t 10s wait healthy' _ "$f"
ok "all servers have the same state after the repair" wait_for 10 same_digest

end
