#!/bin/sh
# test_streams_snapshot.sh: a replica of a stream group recovers if its server
# was killed between receiving a snapshot and recording the snapshot.
. "$(dirname "$0")/../lib.sh"

# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 2s --snapshot-size 256K --wal-segment 64K --cache 64K
ok "group add --streams creates a group on three servers" \
    raftctl -t 30s group add --on 1,2,3 --streams --keep-size 1M logs
RAFT_GROUP=logs
export RAFT_GROUP
number=$(raftctl -t 10s status -j | jq .group)
ok "append stores a record in the new group" raftctl -t 10s append web first
wait_for 20 raftctl -s "$(client_of 3)" tail web
raftlab kill 3
seq 1 20000 | awk '{printf "%06d %90s\n", $1, "x"}' >"$T/in"
split -l 400 "$T/in" "$T/part."
for part in "$T"/part.*; do
	raftctl -t 60s append web <"$part"
done
lead=$(leader)
base() { raftctl -t 5s -s "$(client_of "$lead")" status -j | jq .first; }
is_cut() {
	raftctl -t 5s append tick x
	[ "$(base)" -gt 1 ]
}
ok "the group deletes old records while one server is down" wait_for 60 is_cut

# Find the snapshot that the leader would send, and copy it to the stopped
# server.  Poll, because the leader may replace the snapshot meanwhile.
from=$RAFT_LAB/$lead/groups/$number/snap
to=$RAFT_LAB/3/groups/$number/snap
copy_snapshot() {
	first=$(base)
	file=$(cd "$from" && for f in *.snap; do
		index=${f##*-}
		[ "$((${index%.snap} + 1))" -lt "$first" ] || echo "$index $f"
	done | sort -n | sed -n '1s/.* //p')
	cp "$from/$file" "$to/"
}
mkdir -p "$to"
ok "the stopped server gets a snapshot that it has not recorded" \
    wait_for 10 copy_snapshot
raftlab start 3
in_sync() {
	raftctl -t 5s members -j | jq -se 'all(.in_sync) and length == 3'
}
ok "a server with an unrecorded snapshot catches up after its start" \
    wait_for 30 in_sync
grep 'level=error in=logs\|event=group.end' "$RAFT_LAB/3.log" >"$T/errors"
is "a replica with an unrecorded snapshot logs no error" "$(cat "$T/errors")" ""
end
