#!/bin/sh
# test_disk_space.sh: servers with full or stalled disks still serve reads, and
# recover without a restart.
# long: fills disks several times
# alone: lists all loop devices, which keeps those of other tests in use
. "$(dirname "$0")/../lib.sh"

needs "full and stalled disks" disk

value=$(head -c 3000 /dev/zero | tr '\0' v)
st() { # ID FILTER
	raftctl -t 2s -s "$(client_of "$1")" status -j | jq -r "$2"
}
disk_is() { # ID STATE
	[ "$(st "$1" .disk)" = "$2" ]
}
# Put values until the server refuses one, and print the exit status.
put_until_refused() {
	n=0
	while [ $n -lt 3000 ]; do
		n=$((n + 1))
		raftctl -t 10s put "fill/$n" "$value" >"$T/out" 2>"$T/err"
		status=$?
		[ $status -eq 0 ] || break
	done
	echo $status
}
puts() {
	raftctl -t 10s put again x
}

# ---- one server ----------------------------------------------------------

lab -n 1 --disk 64M -- --wal-segment 256K --snapshot-size 0
pid=$(pid_of 1)
ok "a server with an empty disk accepts a put" raftctl -t 10s put key value
faults disk full 1 >/dev/null
put_until_refused >"$T/status"
is "a put on a full disk exits with 75" "$(cat "$T/status")" 75
like "the error message of the put names the full disk" \
    "$(cat "$T/err")" '*full*'
note "$n puts until then"
must_fail "a second put on a full disk exits with 75" 75 \
    raftctl -t 10s put key other
is "a server with a full disk serves reads" "$(raftctl -t 10s get key)" value
ok "status reports the full disk" disk_is 1 full
must_fail "a snapshot on a full disk exits with 75" 75 raftctl -t 10s snapshot
is "a failed snapshot leaves no files" \
    "$(find "$RAFT_LAB/1.disk" -name '*.snap*' \
    -o -name '*snap*.tmp')" ""
is "a failed snapshot does not truncate the log" "$(st 1 .first)" 1
ok "faults heal frees the disk of a single server" faults heal
ok "the server accepts writes once the disk has space" wait_for 10 puts
ok "status reports the disk as ok once it has space" disk_is 1 ok
ok "a snapshot succeeds once the disk has space" \
    wait_for 20 raftctl -t 10s snapshot
is "the server recovers from a full disk without a restart" "$(pid_of 1)" "$pid"
ok "the server stops after its disk was full" raftlab stop 1
ok "raftwal check finds no damage after a full disk" \
    raftwal check "$RAFT_LAB/1.disk/data"
raftlab down

# ---- the log outgrows the disk -------------------------------------------

# By default the server takes its first snapshot after 64 MiB of log.
lab -n 1 --disk 64M
ok "a server accepts more log entries than fit on its disk" \
    loadgen run --clients 4 \
    --mix put=100 --keys 100 --value-size 10K --ops 12000 --warmup 0s \
    --progress none
ok "writes continue after the log outgrew the disk" wait_for 60 puts
ok "the server truncated its log to free disk space" test "$(st 1 .first)" -gt 1
raftlab down

# Slow down directory reads, so that the log grows while the server computes the
# free space.
lab -n 1 --disk 64M
faults disk slow 1 100ms getdents64 >/dev/null
ok "the log outgrows a disk with slow directories" loadgen run --clients 4 \
    --mix put=100 --keys 100 --value-size 10K --ops 12000 --warmup 0s \
    --progress none --json
is "no put is refused on a disk with slow directories" \
    "$(jq -c .errors "$T/tap.out")" '{}'
raftlab down

# Each small entry takes a whole block of the log.
lab -n 1 --disk 64M
ok "a server accepts 10000 small entries on a 64 MiB disk" \
    loadgen run --clients 1 \
    --mix put=100 --keys 100 --value-size 10 --ops 10000 --warmup 0s \
    --progress none
ok "writes continue after 10000 small entries" wait_for 60 puts
ok "the server truncated its log of small entries" test "$(st 1 .first)" -gt 1
raftlab down

# A full log leaves no space for a snapshot of a large state.  This test needs a
# plain file system: the disks of a lab release removed files late.
cat >"$T/small.sh" <<'END'
truncate -s 64M img && mkfs.ext4 -q -F -m 0 img && mkdir small &&
    mount -o loop img small || exit 1
raftd -n 1 -d small/data -p "unix:$PWD/p" -c "unix:$PWD/c" \
    --bootstrap "1=unix:$PWD/p" 2>small.log &
server=$!
trap 'kill $server; wait $server' EXIT
n=0
until raftctl -t 1s -s "unix:$PWD/c" put key value || [ $n -eq 60 ]; do
	n=$((n + 1))
	sleep 0.1
done
loadgen run -s "unix:$PWD/c" --clients 4 --mix put=100 --keys 1200 \
    --value-size 10K --ops 9000 --warmup 0s --progress none --json
END
small() {
	(cd "$T" && unshare -m sh small.sh >small.out 2>small.err)
}
ok "loadgen overwrites 12 MB of state on a 64 MiB disk" small ||
    show "$T/small.err"
is "no put is refused while 12 MB of state are overwritten" \
    "$(jq -c .errors "$T/small.out")" '{}'

# ---- the archive outgrows the disk ---------------------------------------

# Limit the write rate, so that snapshots keep up even on a busy machine.
# Entries that are written during a snapshot need space, too.
lab -n 1 --disk 64M -- --wal-segment 256K --snapshot-size 1M --archive 1G
ok "loadgen writes 140 MB to a server with a 64 MiB disk and an archive" \
    loadgen run --clients 4 --mix put=100 \
    --keys 100 --value-size 10K --ops 14000 --rate 1500 --warmup 0s \
    --progress none
is "no put is refused while the archive fills the disk" \
    "$(jq -c .errors "$T/tap.out")" '{}'
is "the disk never becomes full because of the archive" "$(st 1 .disk)" ok
archive=$RAFT_LAB/1.disk/data/archive
ok "raftsnap restores a recent revision from the archive" \
    sh -c 'raftsnap -d "$1" --at "rev:$2" \
	info | jq_true ".rev == $2"' - "${archive%/archive}" 13900
ok "the archive uses at least 8 MiB of the disk" \
    test "$(du -sm "$archive" | cut -f 1)" -ge 8
raftlab down

# ---- three servers -------------------------------------------------------

lab -n 3 --disk 64M -- --wal-segment 1M --snapshot-size 0 --election 1s
full=$(leader)
raftctl -t 10s put seen v
writers 1 s
more 20
faults disk full "$full" >/dev/null
new_leader() { # ID: succeed if a server other than ID is the leader
	now=$(leader)
	[ -n "$now" ] && [ "$now" != "$1" ]
}
ok "a leader with a full disk transfers leadership" \
    wait_for 30 new_leader "$full"
ok "the former leader reports its full disk" disk_is "$full" full
ok "writes continue while one disk is full" more 100
is "a server with a full disk serves reads in a cluster" \
    "$(raftctl -s "$(client_of "$full")" -t 10s get seen)" v
end_writers
faults heal >/dev/null
for id in 1 2 3; do
	wait_for 60 disk_is $id ok
done
ok "all servers have the same state after one disk was full" \
    wait_for 20 same_digest
for id in 1 2 3; do
	faults disk full $id >/dev/null
done
refused() {
	raftctl -t 10s put x "$value" >"$T/out" 2>"$T/err"
	[ $? -eq 75 ] && grep -q full "$T/err"
}
ok "a put exits with 75 when the disks of all servers are full" \
    wait_for 30 refused
must_fail "health exits with 1 when all disks are full" 1 raftctl -t 10s health
like "health names the full disks" "$(cat "$T/out")" '*disk is full*'
last=$(leader)
in_sync() {
	raftctl -t 5s members -j | jq -se 'length > 0 and all(.lag_entries == 0)'
}
# If one disk filled up before the others, its server lacks the last entries.
# The next leader then cannot commit its log, and reads wait for disk space.
level=yes
wait_for --may-expire 10 in_sync || level=
raftlab kill "$last"
ok "servers with full disks elect a leader" wait_for 20 new_leader "$last"
if [ -n "$level" ]; then
	is "a new leader with a full disk serves reads" \
	    "$(raftctl -t 10s get seen)" v
else
	skip "a new leader with a full disk serves reads" \
	    "one disk was full before the others"
fi
must_fail "a new leader with a full disk refuses writes with 75" 75 \
    raftctl -t 10s put x y
raftlab start "$last"
ok "faults heal --all frees all disks" faults heal --all
ok "the cluster accepts writes once the disks have space" wait_for 10 puts
for id in 1 2 3; do
	ok "status of server $id reports its disk as ok" \
	    wait_for 60 disk_is $id ok
done
nothing_lost "after full disks"

# ---- a stalled leader ----------------------------------------------------

# The disks are large because a fast machine writes 10 MB a second.
raftlab down
rm -f "$T"/acked.*
lab -n 3 --disk 1G -- --election 1s
writers 1 t
more 20
stalled=$(leader)
follower=$(follower)
faults disk stall "$stalled" >/dev/null
from=$(date +%s%N)
moved() {
	now=$(raftctl -t 1s -s "$(client_of "$follower")" status -j |
	    jq -r .leader)
	[ "$now" != null ] && [ "$now" != "$stalled" ]
}
ok "a leader with a stalled disk loses its leadership" wait_for 20 moved
# Read the time from the log of the new leader: requests are slow on a busy
# machine.
at=$(grep -h 'event=role .*role=leader' "$RAFT_LAB"/*.log |
    sed 's/^ts=\([^ ]*\).*/\1/' | sort | tail -n 1)
took=$(($(date -d "$at" +%s%3N) - from / 1000000))
ok "the new leader starts within two election timeouts: $took ms" \
    test $took -le 2000
ok "writes continue while one disk is stalled" more 50
term=$(term)
sleep 2
is "the term stays the same while one disk is stalled" "$(term)" "$term"
ok "faults heal unblocks the stalled disk of the former leader" faults heal
ok "status reports the disk as ok after the stall" \
    wait_for 60 disk_is "$stalled" ok
end_writers
nothing_lost "after a stalled disk"
leads() {
	raftctl -t 10s transfer "$stalled" || [ "$(leader)" = "$stalled" ]
}
ok "the server with the repaired disk can lead again" wait_for 10 leads
ok "the server with the repaired disk accepts writes" puts
raftlab down
end
