#!/bin/sh
# test_bounded.sh: the data directory and the memory of a server stay bounded
# under continuous writes.
#
# With a small --snapshot-size, a few seconds cause as many log truncations as
# an hour with the default.  Set BOUNDED_TIME=90s for a longer run.
# long: waits for logs and memory to grow
. "$(dirname "$0")/../lib.sh"

time=${BOUNDED_TIME:-8s}
lab -n 3 -- --snapshot-size 1M --wal-segment 1M --cache 4M --history 0s
dirs=$(find "$RAFT_LAB" -type d -name wal -exec dirname {} \;)
size() { # print the size of the largest data directory in KiB
	for dir in $dirs; do
		du -sk "$dir" | cut -f 1
	done | sort -n | tail -n 1
}
memory() { # print the resident memory of the largest server in KiB
	for id in 1 2 3; do
		awk '/^VmRSS/ { print $2 }' "/proc/$(pid_of $id)/status"
	done | sort -n | tail -n 1
}
# Limit the write rate, because the log and the memory grow while a snapshot
# waits for the disk.  The default run still writes about 96 MB.
load() { # DURATION
	loadgen run --clients 32 --pipeline 8 --mix put=100 --keys 1000 \
	    --value-size 1K --rate 8000 --time "$1" --warmup 0s \
	    --progress none >"$T/load"
}
load 4s
settled=$(memory)
load "$time" &
child $!
job=$!
size_max=0 memory_max=0
while kill -0 $job 2>/dev/null; do
	sleep 0.5
	now=$(size)
	[ "$now" -le $size_max ] || size_max=$now
	now=$(memory)
	[ "$now" -le $memory_max ] || memory_max=$now
done
wait $job
cuts=$(cat "$RAFT_LAB"/[123].log | grep -c event=log_cut)
written=$(awk '/event=log_cut/ { for (i = 1; i <= NF; i++)
	if (split($i, a, "=") == 2 && a[1] == "last") n = a[2] }
	END { print int(n / 1000) }' "$RAFT_LAB/1.log")
note "$written thousand writes of 1 KiB, $cuts cuts on three servers;" \
    "directory at most $size_max KiB, memory $settled KiB settled," \
    "$memory_max at most"
ok "the servers truncate their logs at least six times" test "$cuts" -ge 6
# The log reaches back to the older of two snapshots.  Snapshots are up to four
# times --snapshot-size apart, so the log has up to 8 MiB.  Three files of 1 MiB
# and partial segments at both ends bring the total to 12 MiB.  The rest of the
# 48 MiB allows for writes during a snapshot, which is slow on a busy machine.
ok "the data directory stays below 48 MiB" test $size_max -le 49152
ok "memory grows by at most half under continuous writes" \
    test "$memory_max" -le $((settled + settled / 2))

# A log entry must not pin the memory of read requests that arrived with it.
before=$(memory)
"$python" "$rpc" "$RAFT_ENDPOINTS" among 300
after=$(memory)
note "300 puts among 90000 gets: memory $before KiB, then $after"
ok "300 puts among 90000 gets increase memory by at most 20 MiB" \
    test "$after" -le $((before + 20480))
raftlab down
end
