#!/bin/sh
# test_snapshot.sh: a follower that was down catches up by a snapshot under
# load, even if servers are killed meanwhile.
. "$(dirname "$0")/../lib.sh"

# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 2s --snapshot-size 256K --wal-segment 64K

# Truncate the logs of the running servers, and save each result in $T/cut.ID.
compact_all() {
	rm -f "$T"/cut.*
	for id in $(raftlab ps -j | jq -r 'select(.running).id'); do
		raftctl -t 20s -s "$(client_of "$id")" compact -j >"$T/cut.$id"
	done
}

writers 3 a
more 300
away=$(follower)
raftlab kill "$away"
more 600
ok "compact truncates the log" raftctl -t 20s compact -j
compact_all
for cut in "$T"/cut.*; do
	ok "the log of server ${cut##*.} starts right after its snapshot" \
	    jq_true '.first == .index + 1 and .bytes > 0' "$cut"
done
more 50
raftlab start "$away"

caught_up() { # ID
	raftctl -t 2s -s "$(client_of "$1")" status -j >"$T/st" 2>/dev/null &&
	    jq_true --argjson i "$(jq -s 'map(.index) | max' "$T"/cut.*)" \
		'.ok and .applied > $i' "$T/st"
}
ok "a follower that was down catches up by a snapshot" \
    wait_for 30 caught_up "$away"
ok "the follower logs that it installed the snapshot" \
    wait_for 10 grep -q 'event=snapshot_install .*used=1' "$RAFT_LAB/$away.log"

# Succeed if the follower has logged EVENT after the first $lines lines.
has_logged() { # EVENT
	tail -n +$((lines + 1)) "$RAFT_LAB/$away.log" | grep -q "event=$1 "
}

# Repeat this, and kill the follower when it has begun to receive a snapshot.
# The transfer is fast, so the kill may also come during or after the install.
rounds=0
while [ $rounds -lt 4 ]; do
	rounds=$((rounds + 1))
	raftlab kill "$away"
	more 200
	compact_all
	lines=$(wc -l <"$RAFT_LAB/$away.log")
	raftlab start "$away"
	if [ $((rounds % 2)) -eq 0 ]; then
		ok "round $rounds: the follower begins to receive a snapshot" \
		    wait_for 30 has_logged snapshot_receive
		raftlab kill "$away"
		raftlab start "$away"
	fi
done
end_writers
ok "a follower that was killed during a snapshot catches up" \
    wait_for 40 same_digest
nothing_lost "after several snapshots"

for id in 1 2 3; do
	raftlab kill "$id"
done
for id in 1 2 3; do
	raftlab start "$id"
done
nothing_lost "after kill -9 of all servers"

# A server moves a damaged snapshot aside and uses an older one, or gets one
# from the leader.
raftctl -t 20s -s "$(client_of "$away")" snapshot -j >"$T/snap"
raftlab kill "$away"
newest=$RAFT_LAB/$away/$(jq -r .file "$T/snap")
middle=$(($(wc -c <"$newest") / 2))
# Change one bit of the byte.
byte=$(od -An -tu1 -j $middle -N 1 "$newest")
printf "\\$(printf %o $((byte ^ 1)))" |
    dd of="$newest" bs=1 seek=$middle conv=notrunc 2>/dev/null
raftlab start "$away"
nothing_lost "after damage in a snapshot"
ok "the damaged snapshot is in quarantine" \
    ls "$RAFT_LAB/$away/quarantine/$(basename "$newest")"
# Delete all snapshots of the server.
raftlab kill "$away"
rm -f "$RAFT_LAB/$away"/snap/*.snap
raftlab start "$away"
nothing_lost "after the loss of all snapshots of a server"

# Test a snapshot rate of less than one byte per millisecond.
raftlab down
export RAFT_SNAPSHOT_RATE=999
lab -n 3 -- --election 2s
unset RAFT_SNAPSHOT_RATE
away=$(follower)
raftlab kill "$away"
raftctl -t 10s put k v
compact_all
raftlab start "$away"
raftctl -t 10s put k w
ok "a follower gets a snapshot at a rate of 999 bytes a second" \
    wait_for 30 caught_up "$away"

# Kill the follower in the middle of a transfer that would take 100 seconds.
raftlab kill "$away"
head -c 100000 /dev/urandom | raftctl -t 10s put long -
compact_all
raftlab start "$away"
has_part() {
	test -s "$RAFT_LAB/$away"/snap/*.part
}
wait_for 30 has_part
raftlab kill "$away"
ok "a kill during a transfer leaves a partial snapshot" has_part
# Restart the other servers without the rate limit.
for id in 1 2 3; do
	[ $id = "$away" ] || raftlab kill $id
done
raftlab start 1 2 3
raftctl -t 20s put k x
ok "a follower with a partial snapshot catches up" wait_for 30 same_digest
end
