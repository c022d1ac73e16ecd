#!/bin/sh
# test_power_loss.sh: servers lose no acknowledged write when the power fails
# repeatedly under load, on disks that discard unsynced data.
#
# POWER_ROUNDS=100 is the full test.  POWER_FS=xfs tests only one of the two
# file systems.
# long: checks all data after many power losses
# alone: lists all loop devices, which keeps those of other tests in use
. "$(dirname "$0")/../lib.sh"

rounds=${POWER_ROUNDS:-4}
needs "power losses under load" disk

# lose ID...: turn the power of these servers off and on.  All or some of their
# unsynced data are lost.
lose() {
	for id; do
		case $((round % 3)) in
		0) faults disk powerloss "$id" ;;
		1) faults disk torn "$id" ;;
		2) faults disk torn "$id" names ;;
		esac >/dev/null || return 1
	done
	faults heal >/dev/null
}
running() { # ID...
	for id; do
		[ "$(raftlab ps -j |
		    jq -r "select(.id == $id).running")" = true ] || return 1
	done
}
# With small segments and frequent snapshots the servers truncate their logs.
small="--wal-segment 64K --snapshot-entries 60"

# Print the disk size: the minimum for mkfs plus space for about 7000 keys per
# round.
size_of() { # TYPE
	case $1 in
	xfs) echo xfs:$((320 + rounds))M ;;
	*) echo $((64 + rounds))M ;;
	esac
}
mounts_of() { # LAB
	grep -F "$1/" /proc/self/mounts
	losetup -a | grep -F "$1/"
}

# Test a single server, which must recover without help from others.
lone() { # TYPE
	# shellcheck disable=SC2086
	lab -n 1 --disk "$(size_of "$1")" -- $small
	writers 3 one
	round=0 survived=0
	while [ $round -lt "$rounds" ]; do
		round=$((round + 1))
		more $((10 + round * 7 % 50)) 60 || break
		lose 1 || break
		running 1 || break
		survived=$round
	done
	is "$1: a single server survives all rounds of power loss" \
	    $survived "$rounds"
	ok "the single server runs after all power losses" running 1
	ok "the single server accepts writes after all power losses" more 20 60
	ok "the single server took snapshots and truncated its log" \
	    wait_for 60 grep -q event=log_cut "$RAFT_LAB/1.log"
	end_writers
	is "the single server finds no damage after power losses" \
	    "$(grep -c 'event=damaged' "$RAFT_LAB/1.log")" 0
	nothing_lost "$1, a single server"
	# raftlab down must also clean up while the power is off.
	faults disk powerloss 1 >/dev/null
	ok "raftlab down stops a lab whose power is off" raftlab down
	is "raftlab down removes its mounts and loop devices" \
	    "$(mounts_of "$RAFT_LAB")" ""
	is "raftlab down deletes the files of the lab" \
	    "$(ls -d "$RAFT_LAB" 2>/dev/null)" ""
	rm -f "$T"/acked.*
}

three() { # TYPE
	# A long election timeout keeps the leader in place if a disk stalls.
	# shellcheck disable=SC2086
	lab -n 3 --disk "$(size_of "$1")" -- --election 1s $small
	writers 3 three
	round=0 survived=0
	while [ $round -lt "$rounds" ]; do
		round=$((round + 1))
		more $((10 + round * 7 % 50)) 60 || break
		case $((round % 4)) in
		0) lose 1 2 3 ;;
		1) lose "$(leader)" ;;
		*) lose $((round % 3 + 1)) ;;
		esac || break
		running 1 2 3 || break
		survived=$round
	done
	is "$1: three servers survive all rounds of power loss" \
	    $survived "$rounds"
	ok "all three servers run after all power losses" running 1 2 3
	ok "the three servers accept writes after all power losses" more 20 60
	end_writers
	is "the three servers find no damage after power losses" \
	    "$(cat "$RAFT_LAB"/[123].log | grep -c 'event=damaged')" 0
	nothing_lost "$1, three servers"
	raftlab down
	rm -f "$T"/acked.*
}

for type in ${POWER_FS:-ext4 xfs}; do
	if [ "$type" = xfs ] && ! { command -v mkfs.xfs &&
	    grep -qw xfs /proc/filesystems; } >/dev/null; then
		skip "power losses on xfs" "needs mkfs.xfs and a kernel's xfs"
		continue
	fi
	lone "$type"
	three "$type"
done
end
