#!/bin/sh
# test_scrub.sh: the scrub of a running server finds and repairs damaged files
# without a restart and without other servers.
. "$(dirname "$0")/../lib.sh"

lab -n 1 -- --scrub 300ms --scrub-rate 1G --wal-segment 64K --snapshot-size 0
dir=$RAFT_LAB/1
[ -d "$dir/wal" ] || dir=$(dirname "$(find "$RAFT_LAB" -type d -name wal)")
log=$RAFT_LAB/1.log
pid=$(pid_of 1)
flip() { # FILE OFFSET
	"$python" -c 'import sys
with open(sys.argv[1], "r+b") as f:
    f.seek(int(sys.argv[2])); b = f.read(1)[0]
    f.seek(int(sys.argv[2])); f.write(bytes([b ^ 4]))' "$1" "$2"
}
said() { # EVENT COUNT
	[ "$(grep -c "event=$1" "$log")" -ge "$2" ]
}
disk_is() {
	[ "$(raftctl -t 5s status -j | jq -r .disk)" = "$1" ]
}

writers 2 a
more 200
ok "the scrub runs three times under load" wait_for 20 said scrub 3
is "the scrub finds no damage in undamaged files" \
    "$(grep event=scrub "$log" | grep -vc 'log=whole snapshots_damaged=0')" 0
end_writers

segment=$(find "$dir/wal" -name '*.wal' | sort | head -n 1)
flip "$segment" 5000
ok "the scrub finds a changed byte in the log" wait_for 20 said rot 1
ok "the scrub repairs the log" wait_for 20 said mended 1
ok "the scrub deletes the damaged segment" test ! -e "$segment"
ok "status reports the disk as ok after the repair" wait_for 5 disk_is ok

# Damage the segment that the idle server currently writes.
segment=$(find "$dir/wal" -name '*.wal' | sort | head -n 1)
flip "$segment" 5000
ok "the scrub repairs the current segment of the log" wait_for 20 said mended 2

raftctl -t 10s put more data
ok "raftctl snapshot succeeds after the repair" raftctl -t 10s snapshot
snap=$(find "$dir/snap" -type f | sort | tail -n 1)
flip "$snap" 200
ok "the scrub finds a changed byte in a snapshot" \
    wait_for 20 said snapshot_damaged 1
ok "the scrub moves the damaged snapshot into quarantine" \
    wait_for 20 test -e "$dir/quarantine/$(basename "$snap")"
ok "the event says that a snapshot was moved" \
    wait_for 20 said 'quarantine .* what=snapshot' 1
raftctl -t 10s put yet more
another() {
	[ "$(grep -c 'event=snapshot group' "$log")" -ge 3 ]
}
ok "the server takes another snapshot instead of the damaged one" \
    wait_for 20 another
is "the server repairs log and snapshot without a restart" "$(pid_of 1)" "$pid"
whole() {
	tail -n 1 "$log" | grep -q 'log=whole snapshots_damaged=0 result="Succ'
}
ok "the scrub finds no damage after the repair" wait_for 10 whole
raftlab kill 1
raftlab start 1
nothing_lost "after the repairs"
is "the restarted server finds no damage" "$(grep -c 'event=damaged' "$log")" 0
raftlab stop 1
ok "raftwal check finds no damage after the repairs" raftwal check "$dir"
raftlab down

# A leader without a scrub finds damage when it reads its log for a follower.
# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 2s --scrub 0s --cache 64K --wal-segment 64K \
    --snapshot-size 0
led=$(leader)
behind=$((led % 3 + 1))
log=$RAFT_LAB/$led.log
raftlab kill $behind
segment=$(find "$RAFT_LAB" -path "*/$led/*" -name '*.wal' | sort | tail -n 1)
ok "loadgen writes entries while a follower is down" \
    loadgen run --target leader --clients 4 \
    --mix put=100 --keys 100 --value-size 1K --ops 1000 --warmup 0s \
    --progress none
next=$(find "$RAFT_LAB" -path "*/$led/*" -name '*.wal' | sort |
    awk -v after="$segment" '$0 > after { print; exit }')
flip "$next" 5000
raftlab start $behind
ok "the leader logs that it cannot read entries for the follower" \
    wait_for 20 said log_read 1
ok "the leader repairs its log" wait_for 20 said mended 1
ok "the follower catches up by a snapshot instead" wait_for 20 same_digest
raftlab down
end
