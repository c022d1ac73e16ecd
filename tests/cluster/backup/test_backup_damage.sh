#!/bin/sh
# test_backup_damage.sh: a backup continues with another server if its server
# has damaged files or dies, and that server repairs a damaged segment.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"

lab -n 3 -- --election 2s --snapshot-size 512K --wal-segment 128K
export RAFT_TIMEOUT=60s
cd "$T" || exit 71
ok "a stream group is created" raftctl group add --streams logs
raftctl group add orders >/dev/null
raftctl -g orders put fruit fig
for first in 0 500 1000 1500 2000 2500; do
	seq -f '%0999.0f' $first $((first + 499)) | tee -a lines |
	    raftctl -g logs append web
done

one=$(client_of 1)
servers=$one,$(client_of 2),$(client_of 3)
damage() { # FILE OFFSET
	printf damaged | dd of="$1" bs=1 seek="$2" conv=notrunc 2>/dev/null
}
find_archived_record() {
	raftctl -s "$one" -g logs compact >/dev/null
	place=$(grep -aboHF "$(printf %0999d 777)" \
	    "$RAFT_LAB"/1/groups/2/archive/wal/*.wal | sed -n 1p) &&
	    [ -n "$place" ]
}
# Save until FILE contains TEXT, because a client skips a server that is slow to
# accept its connection.  Fail if a save fails.
save_until() { # FILE TEXT ARGUMENT...
	file=$1 text=$2
	shift 2
	for _ in 1 2 3 4 5 6 7 8; do
		raftsnap -t 60s -s "$servers" save "$@" >saved 2>save.err ||
		    { cat save.err >&2 && return 1; }
		! grep -qF "$text" "$file" || return 0
	done
	return 1
}
has_all_records() { # FILE
	raftsnap verify "$1" && raftsnap -g logs info "$1" |
	    jq_true '.bytes >= 3000 * 999'
}

ok "server 1 archives a record" wait_for 60 find_archived_record
damage "${place%%:*}" "$(echo "$place" | cut -d : -f 2)"
ok "a backup to a pipe succeeds although a segment is damaged" \
    save_until "$RAFT_LAB/1.log" 'event=log_read group=2' --streams -
ok "the backup has all records" has_all_records saved
ok "the server repairs the segment" \
    wait_for 60 grep -q 'event=mended group=2' "$RAFT_LAB/1.log"

raftctl -s "$one" -g orders get fruit >/dev/null
raftctl -s "$one" -g orders snapshot >/dev/null
for file in "$RAFT_LAB"/1/groups/3/snap/*.snap; do
	damage "$file" $(($(wc -c <"$file") - 80))
done
raftctl -s "$(client_of 2)" -g orders get fruit >/dev/null
raftctl -s "$(client_of 2)" -g orders snapshot >/dev/null
ok "save skips a server with a damaged snapshot, and names it" \
    save_until save.err "skipping the server '$one'" -g orders --newest keys
is "the saved snapshot has the key" "$(raftsnap cat keys fruit)" fig

pause_save removed -s "$servers"
raftctl group rm orders >/dev/null
# A replica can still be saved until its server has stopped it.
is_removed() { # ID
	raftctl -s "$(client_of "$1")" -g orders get fruit
	[ $? = 64 ]
}
for id in 1 2 3; do
	wait_for 60 is_removed $id
done
ok "a backup succeeds although a group is removed meanwhile" resume_save
like "save names the removed group" "$(cat paused.err)" \
    "*not include group 'orders'*removed*"
ok "verify accepts the backup without that group" raftsnap verify removed

pause_save moved -s "$servers" -t 10s
# The records are in the pipe only after server 1 has sent the first of them.
head -c 400000 <&8 >>moved
raftlab kill 1
ok "a backup succeeds although its server dies" resume_save
raftlab down
ok "the backup can be restored" restore_cluster moved new 1
start_restored new
ok "the restored group has all records" \
    sh -c 'raftctl -s "$1" -g logs tail --all web | cmp - lines' - "$restored"
stop_restored
end
