#!/bin/sh
# test_disk_faults.sh: the faults tool makes disks with real file systems fill
# up, slow down, stall, fail or lose unsynced data.
# long: waits for slow and failing disks
# alone: lists all loop devices, which keeps those of other tests in use
. "$(dirname "$0")/../lib.sh"

if ! strace -o /dev/null true 2>/dev/null; then
	skip "slow and failing disks" "strace does not work here"
	end
fi

lab -n 3 -- --election 2s
running() { # ID
	[ "$(raftlab ps -j | jq -r "select(.id == $1).running")" = true ]
}
is_dead() {
	! running "$1"
}
put_ms() { # RANK: print the duration of the RANKth fastest of five puts in ms
	for i in 1 2 3 4 5; do
		start=$(date +%s%N)
		raftctl -t 10s put "slow/$i" x || return 1
		echo $((($(date +%s%N) - start) / 1000000))
	done | sort -n | sed -n "$1p"
}
fast=$(put_ms 1)
for id in 1 2 3; do
	faults disk slow $id 200ms >/dev/null
done
slow=$(put_ms 3)
ok "a put waits for slow disks: $fast ms, then $slow ms" \
    test "$slow" -ge 190 -a "$slow" -gt "$fast"
ok "faults heal makes slow disks fast again" faults heal
ok "a put is fast after faults heal" test "$(put_ms 1)" -lt 190

id=$(follower)
faults disk eio "$id" >/dev/null
raftctl -t 10s put key value
ok "a server exits when its disk returns EIO" wait_for 10 is_dead "$id"
ok "the server logs the input/output error" \
    grep -qi 'input/output error' "$RAFT_LAB/$id.log" ||
    tail -n 3 "$RAFT_LAB/$id.log" | sed 's/^/#   /'
ok "faults heal restarts the server that exited" faults heal
ok "the server runs after faults heal" running "$id"
ok "all servers have the same state after EIO" wait_for 20 same_digest
ok "raftlab down stops the lab without disks" raftlab down

needs "full disks, stalled disks and power losses" disk
# With --storage inline the event thread writes the log and notices a stalled
# disk immediately.
lab -n 3 --disk 256M -- --storage inline --election 2s
ours=$RAFT_LAB
is "raftlab up --disk mounts a disk for each server" \
    "$(mount | grep -c "$RAFT_LAB/[123].disk")" 3
id=$(follower)
fill() {
	dd if=/dev/zero of="$RAFT_LAB/$id.disk/probe" bs=4096 count=1 \
	    conv=fsync 2>"$T/err"
}
faults disk full "$id" >/dev/null
ok "a write to a full disk fails with 'No space'" \
    sh -c '! dd if=/dev/zero bs=4096 count=1 \
    of="$1" conv=fsync 2>"$2"; grep -q "No space" "$2"' _ \
    "$RAFT_LAB/$id.disk/probe" "$T/err"
ok "the cluster accepts writes while one disk is full" \
    raftctl -t 10s put key value
ok "faults heal frees a full disk" faults heal
ok "the disk accepts writes after it was full" fill
rm -f "$RAFT_LAB/$id.disk/probe"
ok "the server still runs after its disk was full" running "$id"

counters() {
	grep event=counters "$RAFT_LAB/$id.log"
}
has_new_counters() { # EARLIER
	[ "$(counters)" != "$1" ]
}
count_replaced() { # SIGUSR1 makes the server log its counters.
	earlier=$(counters)
	kill -s USR1 "$(pid_of "$id")" &&
	    wait_for 10 has_new_counters "$earlier" &&
	    counters | sed -n '$s/.* replaced=\([0-9]*\).*/\1/p'
}
has_replaced_more() {
	[ "$(count_replaced)" -gt "$replaced" ]
}
replaced=$(count_replaced)
faults disk stall "$id" >/dev/null
fill &
writer=$!
child $writer
sleep 0.5
ok "a write to a stalled disk blocks" kill -0 $writer
ok "the cluster accepts writes while one disk is stalled" \
    raftctl -t 10s put key other
# The event thread may have been writing the entry when the disk stalled.
ok "a server with a stalled disk answers a status request" \
    raftctl -t 10s -s "$(client_of "$id")" status
is "a server with a stalled disk knows the current leader" \
    "$(raftctl -t 10s -s "$(client_of "$id")" status -j | jq .leader)" \
    "$(raftctl -t 10s status -j | jq .leader)"
# The storage thread writes, too, such as a mark soon after the last entry.  If
# the stall has caught that thread, the event thread never waits for the disk.
stall_until_replaced() {
	for _ in 1 2 3 4 5; do
		wait_for --may-expire 2 has_replaced_more && return
		faults heal && sleep 0.5 && replaced=$(count_replaced) &&
		    faults disk stall "$id" &&
		    raftctl -t 10s put key other || return
	done
	has_replaced_more
}
ok "the server replaces the thread that waits for the stalled disk" \
    stall_until_replaced
ok "faults heal unblocks a stalled disk" faults heal
ok "the blocked write completes after faults heal" wait $writer
rm -f "$RAFT_LAB/$id.disk/probe"

writers 2 p
more 50
for id in 1 2 3; do
	: >"$RAFT_LAB/$id.disk/unsynced"
	faults disk powerloss $id >/dev/null
	is "server $id stops at a power loss" "$(is_dead $id && echo yes)" yes
	more 20
	ok "faults heal restores the power" faults heal
	ok "server $id runs again after a power loss" running $id
	ok "an unsynced file is lost in a power loss" \
	    test ! -e "$RAFT_LAB/$id.disk/unsynced"
	ok "writes continue after a power loss" more 20
done
end_writers
nothing_lost "after a power loss of each server"

# A torn power loss keeps some unsynced sectors of the log and of the probe
# file.  New files are lost.
writers 2 r
more 20
for id in 1 2 3; do
	probe=$RAFT_LAB/$id.disk/data/probe
	dd if=/dev/zero of="$probe" bs=512 count=256 conv=fsync 2>/dev/null
	sync "${probe%/*}"
	tr '\0' x </dev/zero | dd of="$probe" bs=512 count=256 conv=notrunc \
	    iflag=fullblock 2>/dev/null
	: >"$RAFT_LAB/$id.disk/data/unsynced"
	faults disk torn $id >/dev/null
	is "server $id stops at a torn power loss" \
	    "$(is_dead $id && echo yes)" yes
	ok "faults heal restores the power after a torn power loss" faults heal
	like "faults heal reports how many sectors were kept" \
	    "$(jq -r .detail "$T/tap.out")" "torn $id: * of * sectors"
	ok "server $id runs again after a torn power loss" running $id
	torn=$(tr -cd x <"$probe" | wc -c)
	ok "a torn power loss keeps about half the sectors: $((torn / 512))" \
	    test $((torn % 512)) -eq 0 -a "$torn" -ge $((512 * 80)) -a \
	    "$torn" -le $((512 * 176))
	ok "an unsynced new file is lost in a torn power loss" \
	    test ! -e "$RAFT_LAB/$id.disk/data/unsynced"
	rm -f "$probe"
	ok "writes continue after a torn power loss" more 20
done
end_writers
nothing_lost "after torn writes on each server"

writers 2 q
more 20
for id in 1 2 3; do
	faults disk powerloss $id >/dev/null
done
end_writers
ok "faults heal --all restarts all servers after a power loss" faults heal --all
nothing_lost "after a power loss of all servers"
ok "raftlab down stops the lab with disks" raftlab down
# Search only for this lab's path, because other tests have disks, too.
is "raftlab down removes all mounts and loop devices" \
    "$({ mount && losetup -a; } | grep -F "$ours")" ''
end
