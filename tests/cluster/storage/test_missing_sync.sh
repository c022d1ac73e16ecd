#!/bin/sh
# test_missing_sync.sh: a server keeps its entries, identity, snapshots,
# segments, archive and file names after each of many power losses.
#
# The disk discards unsynced data immediately, so a missing sync anywhere shows
# within seconds.
# alone: lists all loop devices, which keeps those of other tests in use
. "$(dirname "$0")/../lib.sh"

needs "power losses reveal missing syncs" disk

# lose: turn the power off and on.  Callers end the test if this fails.
lose() {
	faults disk powerloss 1 >/dev/null && faults heal >/dev/null 2>"$T/heal"
}
boots() {
	sed -n 's/.*event=open .* boot=\([0-9]*\) .*/\1/p' "$RAFT_LAB/1.log"
}
# gaps: print the segments that are in neither the archive nor the log.  List
# the log first, because the server may move a segment to the archive meanwhile.
gaps() {
	find "$RAFT_LAB/1/wal/" "$RAFT_LAB/1/archive/wal/" -name '*.wal' |
	    sed 's/.*\([0-9a-f]\{8\}\).wal/0x\1/' | sort -u | {
		next=1
		while read -r number; do
			[ $((number)) -eq $next ] || echo "$next is missing"
			next=$((number + 1))
		done
	}
}
# past: read a revision from each tenth of the history.
past() {
	rev=$(raftctl -t 10s status -j | jq .rev)
	for tenth in 1 2 3 4 5 6 7 8 9; do
		at=$((1 + rev * tenth / 10))
		raftsnap -d "$RAFT_LAB/1" --at "rev:$at" info 2>&1 |
		    jq -r ".rev - $at" 2>&1
	done | sort -u
}
judge() { # NAME
	is "$1: each start of the server has a new boot number" \
	    "$(boots | sort | uniq -d)" ""
	is "$1: the server finds no damage" \
	    "$(grep -o 'event=damaged.*' "$RAFT_LAB/1.log")" ""
	ok "$1: the server truncated its log" \
	    grep -q event=log_cut "$RAFT_LAB/1.log"
	is "$1: log and archive contain all segments" "$(gaps)" ""
	is "$1: old revisions can be read from the archive" "$(past)" 0
	nothing_lost "$1"
}
rounds() { # NAME
	writers 3 "$1"
	round=0
	while [ $round -lt 4 ]; do
		more $((60 + (round + 1) * 37 % 100)) 60 && lose || break
		round=$((round + 1))
	done
	end_writers
	is "$1: the server survives four power losses under load" \
	    $round 4 || show "$T/heal" && [ $round -eq 4 ] &&
	    [ ! -s "$T/heal" ] && judge "$1"
}

# The archive has space for all writes of a fast machine.
lab -n 1 --disk 256M -- --wal-segment 64K --snapshot-entries 60 --archive 128M
ok "a server survives a power loss right after its first start" lose || end
rounds here || end

# Mount the archive from another directory, so that the server must copy files.
raftlab stop 1
mkdir "$RAFT_LAB/1.disk/elsewhere"
mv "$RAFT_LAB/1/archive/"* "$RAFT_LAB/1.disk/elsewhere"
sync "$RAFT_LAB/1.disk" "$RAFT_LAB/1.disk/elsewhere"
trap 'umount "$RAFT_LAB/1/archive" 2>/dev/null
	finish' EXIT
if mount --bind "$RAFT_LAB/1.disk/elsewhere" "$RAFT_LAB/1/archive"; then
	raftlab start 1
	rounds elsewhere
	faults disk powerloss 1 >/dev/null
	ls "$RAFT_LAB/1/archive" >/dev/null 2>&1
	faults heal >/dev/null
	ok "a look at the archive during a power loss does not unmount it" \
	    mountpoint -q "$RAFT_LAB/1/archive"
	raftlab stop 1
	umount "$RAFT_LAB/1/archive"
else
	skip "an archive on another file system" "cannot bind a directory"
fi
end
