#!/bin/sh
# test_lock.sh: a lock excludes other holders while leaders are killed, holders
# are paused beyond their lease, and raftctl is killed with SIGKILL.
#
#	LOCK_CONTENDERS=50 LOCK_SECTIONS=2000 LOCK_REST=6 \
#	    tests/cluster/jobs/test_lock.sh
#
# LOCK_REST is the time between two faults in seconds.
#
# A critical section increments a counter in two steps.  It holds a flock(2)
# while it runs, which reveals overlapping and orphaned sections.  Sections may
# overlap only if raftctl and its guard process were paused together.  No
# process can then kill the section in time, so the servers must refuse its
# token.
. "$(dirname "$0")/../../common/lib.sh"

contenders=${LOCK_CONTENDERS:-5}
sections=${LOCK_SECTIONS:-20}
ttl=${LOCK_TTL_MS:-1500}
lab -n 3
export T

cat >"$T/section" <<'END'
#!/bin/sh
exec 9>>"$T/excl"
if flock -n 9; then
	echo "$RAFT_LOCK_TOKEN" >"$T/owner"
else
	echo "$RAFT_LOCK_TOKEN $(cat "$T/owner")" >>"$T/overlap"
fi
old=$(raftctl -t 30s get count) || old='0 0'
[ ! -e "$T/slow" ] || sleep 1
raftctl -t 30s put --if-lock "m=$RAFT_LOCK_TOKEN" count \
    "$((${old% *} + 1)) $RAFT_LOCK_TOKEN" 2>>"$T/put.err"
status=$?
case $status in
0) echo "$RAFT_LOCK_TOKEN" >>"$T/done" ;;
1) echo "$RAFT_LOCK_TOKEN" >>"$T/refused" ;;
*) echo "$status" >>"$T/odd" ;;
esac
END
chmod +x "$T/section"
: >"$T/done"
: >"$T/paused"
: >"$T/statuses"

finished() {
	[ "$(wc -l <"$T/done")" -ge "$sections" ] && [ -e "$T/enough" ]
}

contend() {
	until finished; do
		raftctl -t 30s lock --ttl ${ttl}ms m -- "$T/section" \
		    2>>"$T/lock.err"
		echo $? >>"$T/statuses"
	done
}

begin=$(date +%s)
running=
i=0
while [ $i -lt "$contenders" ]; do
	contend &
	child $!
	running="$running $!"
	i=$((i + 1))
done

# holder: set victim to the pid of the lock holder, and token to its lock token.
holder() {
	raftctl -t 10s lock --list -j m >"$T/list" 2>/dev/null &&
	    victim=$(jq -r '.pid // empty' "$T/list") &&
	    token=$(jq -r '.token // empty' "$T/list") &&
	    [ -n "$victim" ] &&
	    [ "$(cat "/proc/$victim/comm" 2>/dev/null)" = raftctl ]
}

# Succeed if the holder's section has taken the flock and recorded its token.
holder_in_section() {
	holder && [ "$(cat "$T/owner")" = "$token" ]
}

passed_on() {
	raftctl -t 10s lock --list -j m >"$T/list2" 2>/dev/null &&
	    [ "$(jq -r .token "$T/list2" | head -n 1)" != "$token" ]
}

# Slow down the next sections, so that a fault hits one of them.
slow() {
	: >"$T/slow"
	sleep 0.3
}

now_ms() {
	date +%s%3N
}

longest=0
kill_holder() {
	slow
	holder && since=$(now_ms) && kill -s KILL "$victim" 2>/dev/null && {
		echo "$token" >>"$T/killed"
		wait_for 30 passed_on
		spent=$(($(now_ms) - since))
		[ $spent -le $longest ] || longest=$spent
	}
	rm -f "$T/slow"
}

# Pause only raftctl: its guard kills the section before the lease expires.
pause_raftctl() {
	slow
	holder && kill -s STOP "$victim" 2>/dev/null && {
		echo "$token" >>"$T/stopped"
		wait_for 30 passed_on
		kill -s CONT "$victim" 2>/dev/null
	}
	rm -f "$T/slow"
}

# Pause raftctl, its guard and the section, so that nothing can kill the
# section.
pause_whole() {
	slow
	# The contenders may have finished their last section.
	wait_for --may-expire 5 holder_in_section &&
	    guard=$(pgrep -P "$victim") && group=$(pgrep -P "$guard") && {
		echo "$token" >>"$T/paused"
		kill -s STOP -- "$victim" "$guard" "-$group" 2>/dev/null
		wait_for 30 passed_on
		# Resume the section.  It attempts its write, and only the
		# stale token makes the write fail.
		kill -s CONT -- "-$group" 2>/dev/null
		wait_for 60 gone "$group"
		kill -s CONT "$guard" "$victim" 2>/dev/null
	}
	rm -f "$T/slow"
}

kill_leader() {
	raftlab kill "$1" 2>/dev/null
	raftlab start "$1" 2>/dev/null
}

: >"$T/killed"
: >"$T/stopped"
rounds=0
until finished || [ $(($(date +%s) - begin)) -gt 2400 ]; do
	case $((rounds % 4)) in
	0) kill_holder ;;
	1) pause_raftctl ;;
	2) kill_leader "$(leader)" ;;
	3) pause_whole ;;
	esac
	rounds=$((rounds + 1))
	[ $((rounds % 20)) -ne 0 ] || note "$rounds rounds," \
	    "$(wc -l <"$T/done") sections, $(($(date +%s) - begin)) s"
	[ $rounds -lt 4 ] || : >"$T/enough"
	sleep "${LOCK_REST:-1}"
done
all_ended() {
	# shellcheck disable=SC2086 # several
	gone $running
}
ok "$contenders contenders finish $sections critical sections" finished
ok "all contenders exit after the last section" wait_for 60 all_ended
note "$(($(date +%s) - begin)) s, $rounds rounds:" \
    "$(wc -l <"$T/killed") killed, $(wc -l <"$T/stopped") stopped," \
    "$(wc -l <"$T/paused") paused whole," \
    "$(cat "$T/refused" 2>/dev/null | wc -l) refused;" \
    "statuses $(sort "$T/statuses" | uniq -c | tr '\n' ' ')"

# ---- results ----------------------------------------------------------------

# Each line of $T/overlap has two tokens: first that of a section that found the
# flock taken, then that of the section that took the flock last.
awk 'NR == FNR { paused[$1] = 1; next } !($2 in paused) { print }' \
    "$T/paused" "$T/overlap" >"$T/wrong" 2>/dev/null
is "critical sections overlap only if raftctl and its guard were both paused" \
    "$(cat "$T/wrong")" ""
raftctl -t 30s watch -j --since 0 --stall 2s count 2>/dev/null |
    jq -r 'select(.type == "put").value' >"$T/history"
is "the counter increases by one each time, with ascending tokens" \
    "$(awk '$1 != NR || $2 <= last { print NR ": " $0 } { last = $2 }' \
	"$T/history" | head -n 5)" ""
ok "the counter includes each successful section" \
    test "$(wc -l <"$T/history")" -ge "$(wc -l <"$T/done")"
is "each put of a critical section succeeds or is refused" \
    "$(cat "$T/odd" 2>/dev/null)" ""
nobody_left() {
	! pgrep -f "$T/section" && flock -n "$T/excl" true
}
ok "no critical section keeps running without its lock" wait_for 10 nobody_left
is "raftctl lock exits only with documented statuses" \
    "$(grep -vxE '0|1|125|137' "$T/statuses" | sort | uniq -c)" ""
# The margin allows for stalls, but not for the default time to live of 10 s.
ok "the lock of a killed holder expires within its time to live" \
    test $longest -le $((ttl + 4000))
note "the longest was $longest ms of $ttl"
wait_for 30 raftctl -t 10s wait healthy
is "no process holds the lock at the end" "$(raftctl lock --list m)" ""
ok "all servers have the same state at the end" wait_for 30 same_digest

end
