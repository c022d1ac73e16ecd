#!/bin/sh
# test_log_size.sh: an idle group takes little disk, the segments of a busy one
# grow, and --snapshot-size bounds the log even if each write is small.
. "$(dirname "$0")/../../common/lib.sh"

# ---- sizes of segments ------------------------------------------------------

lab -n 1 -- --unsafe-no-fsync --wal-segment 4M
raftctl -t 30s group add --streams events >/dev/null
has_segments() { # DIRECTORY MEGABYTES...
	wal=$RAFT_LAB/1/$1/wal
	shift
	[ "$(stat -c %s "$wal"/*.wal | awk '{ print $1 / 1048576 }' | xargs)" = "$*" ]
}
ok "an idle key-value group has two segments of 1 MB" \
    wait_for 30 has_segments . 1 1
ok "an idle stream group has two segments of 1 MB" \
    wait_for 30 has_segments groups/2 1 1
write() { # GROUP OPERATION COUNT [SIZE]
	loadgen run -g "$1" --clients 1 --mix "$2=1" --keys 10 --ops "$3" \
	    --value-size "${4:-16}" --timeout 60s --progress none >/dev/null
}
write 1 put 80 60K
ok "the segments double up to --wal-segment" \
    wait_for 30 has_segments . 1 1 2 4 4 || note "$(ls -l "$wal")"
raftlab down

# ---- the snapshot threshold -------------------------------------------------

# Each write takes 4 KB of log, but its entry has only about 100 bytes.
lab -n 1 -- --unsafe-no-fsync --wal-segment 128K --snapshot-size 512K
raftctl -t 30s group add --streams events >/dev/null
has_snapshot() { # GROUP
	[ "$(raftctl -t 10s -g "$1" status -j | jq .snapshots.count)" -gt 0 ]
}
has_no_snapshot() {
	! has_snapshot 1 && ! has_snapshot events
}
write_both() {
	write 1 put 90
	write events produce 90
}
write_both
ok "a log below --snapshot-size causes no snapshot" has_no_snapshot
raftlab stop 1 && raftlab start 1
raftctl -t 30s -g events wait healthy >/dev/null
write_both
ok "small puts before and after a restart add up to a snapshot" \
    wait_for 30 has_snapshot 1
ok "small records before and after a restart add up to a snapshot" \
    wait_for 30 has_snapshot events
write 1 put 1500
is_bounded() {
	[ "$(du -sm "$RAFT_LAB/1/wal" | cut -f 1)" -le 4 ]
}
ok "6 MB of small puts leave at most 4 MB of log" wait_for 30 is_bounded
end
