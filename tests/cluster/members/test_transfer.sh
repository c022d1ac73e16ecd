#!/bin/sh
# test_transfer.sh: leadership transfers are fast, both under full load and when
# the leader receives SIGTERM.
#
# TRANSFERS is the number of transfers under load (default 20).  Each must end
# within one election timeout.  STOPS is the number of SIGTERMs (default 9).
# Each must pause writes for less than one election timeout.  The median must be
# below 50 ms, and the SIGTERMs end as soon as that is certain.
# alone: measures milliseconds
. "$(dirname "$0")/../lib.sh"

transfers=${TRANSFERS:-20}
stops=${STOPS:-9}
handover=$top/tests/cluster/members/handover.py
election=2000 # ms; long enough that a stalled disk does not change the leader

lab -n 3 -- --election ${election}ms

# Write as fast as the machine can.
loadgen run --mix put=90,get=10 --clients 64 --keys 2000 --prefix full \
    --time 10m --warmup 0s --progress none --history "$T/history" \
    >"$T/load" 2>"$T/load.err" &
load=$!
child $load
wait_for 10 test -s "$T/history"
ok "$transfers leadership transfers succeed under full load" \
    "$python" "$handover" transfer "$transfers" "$(client_of 1)"
cp "$T/tap.out" "$T/took"
kill -s INT $load
wait $load
count_below() { # MS FILE
	awk -v max="$1" '$1 < max' "$2" | wc -l
}
is "each transfer ends within the election timeout of $election ms" \
    "$(count_below $election "$T/took")" "$transfers"
ok "at least half of the transfers end within 500 ms" \
    [ $(($(count_below 500 "$T/took") * 2)) -ge "$transfers" ]
note "$(sort -n "$T/took" | awk '{ t[NR] = $1 } END {
	printf "median %.1f ms, worst %.1f ms of %d", t[int((NR + 1) / 2)],
	    t[NR], NR }') at $(jq '.ops_per_s | floor' "$T/load") ops/s"
is "no request has an unknown outcome during transfers" \
    "$(jq .unknown "$T/load")" 0
is "requests fail only with errors that allow a retry" \
    "$(jq -c '.errors | del(.NO_LEADER, .BUSY, .NOT_APPLIED)' "$T/load")" '{}'
ok "the history is linearizable after the transfers" loadgen check "$T/history"

# ---- a leader that stops ----------------------------------------------------

is_median_short() {
	[ $(($(count_below 50 "$T/stops") * 2)) -gt "$stops" ]
}
: >"$T/stops"
i=0
until [ $i -eq "$stops" ] || is_median_short; do
	i=$((i + 1))
	wait_for 20 raftctl -t 5s wait healthy
	id=$(leader)
	others=$(for other in 1 2 3; do
		[ $other = "$id" ] || client_of $other
	done | paste -sd , -)
	"$python" "$handover" stop "$(pid_of "$id")" "$others" >>"$T/stops" \
	    2>>"$T/stops.err" || show "$T/stops.err"
	wait_for 10 gone "$(pid_of "$id")"
	raftlab start "$id"
done
is "each SIGTERM of the leader stops writes for under $election ms" \
    "$(count_below $election "$T/stops")" $i
ok "SIGTERM of the leader stops writes for under 50 ms (median)" is_median_short
note "$(sort -n "$T/stops" | awk '{ t[NR] = $1; n += $1 < 50 } END {
	printf "gap: median %.1f ms, worst %.1f ms, %d of %d below 50",
	    t[int((NR + 1) / 2)], t[NR], n, NR }');$(uptime | sed 's/.*load/ load/')"

end
