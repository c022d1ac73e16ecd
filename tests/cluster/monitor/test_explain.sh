#!/bin/sh
# test_explain.sh: --explain, the log, top and doctor attribute a slow request
# to the disk or connection that caused it.
# long: slows down disks and connections one after the other
. "$(dirname "$0")/../../common/lib.sh"

own_network "--explain with slow disks and connections"

# Only two of three servers run, so each write needs both disks and the
# connection between them.  The long election timeout prevents a leader change
# while the leader's disk is slow.
lab -n 3 --tcp -- --election 5s --slow-request 100ms
ok "a new cluster accepts a write" raftctl -t 30s put k v
raftctl -t 30s wait healthy
gone_id=$(follower)
raftlab kill "$gone_id"
at=$(leader)
other=$(follower)
RAFT_ENDPOINTS=$(client_of "$at") # a follower would add forwarding time
export RAFT_ENDPOINTS
ok "the leader accepts writes with two of three servers" raftctl -t 30s put k v

# explain COMMAND...: store the explanation of the last request in $T/explain.
explain() {
	raftctl -t 20s -j --explain "$@" >"$T/answer" 2>"$T/explain.err" ||
	    return 1
	grep '"explain"' "$T/explain.err" | tail -n 1 | jq -c .explain \
	    >"$T/explain"
}
ms() { # PART SERVER: print the time spent in PART in whole milliseconds
	jq -r --arg part "$1" --argjson server "$2" '[.parts[] |
	    select(.part == $part and .server == $server).ms] |
	    add // 0 | floor' "$T/explain"
}
adds_up() {
	jq_true '(.parts | map(.ms) | add) - .total_ms | fabs < 0.0005' \
	    "$T/explain"
}
# Move leadership back to the original leader.  On a busy machine that server
# may hand over leadership because its disk stalls.
keep_leader() {
	[ "$(leader)" = "$at" ] || raftctl -t 20s transfer "$at" >/dev/null
}
# finds PART SERVER: check that PART on SERVER is the slowest part of a put, and
# takes at least 140 ms.
finds() {
	keep_leader && explain put k v && [ "$(ms "$1" "$2")" -ge 140 ] &&
	    jq_true --arg part "$1" --argjson server "$2" '.parts |
		max_by(.ms) | .part == $part and .server == $server' \
		"$T/explain"
}
# A stall of the machine can be the slowest part of a single request.  Succeed
# if the command succeeds five times before it has failed three times.
usually() { # COMMAND...
	right=0 wrong=0
	while [ $right -lt 5 ] && [ $wrong -lt 3 ]; do
		if "$@"; then right=$((right + 1)); else wrong=$((wrong + 1)); fi
	done
	[ $right -eq 5 ]
}

ok "--explain explains a put" explain put k v
ok "the parts of a put add up to its total time" adds_up || show "$T/explain"
is "--explain prints the parts of a put in their order" \
    "$(jq -c '.parts | map(.part) - ["trying"]' \
    "$T/explain" | sed 's/"leader_sync"/"network","follower_sync"/')" \
    '["connecting","queueing","gathering","network","follower_sync","applying","answering","left_over"]'
is "--explain prints the disk times of both servers" \
    "$(jq -c '.stores | map(.server) | sort' \
    "$T/explain")" "$(printf '%s\n' "$at" "$other" | sort | paste -sd , |
    sed 's/.*/[&]/')"
ok "--explain explains a get" explain get k
ok "the parts of a get add up to its total time" adds_up || show "$T/explain"
is "--explain prints the parts of a get in their order" \
    "$(jq -c '.parts | map(.part) - ["trying"]' "$T/explain")" \
    '["connecting","queueing","confirming","applying","answering","left_over"]'
raftctl --explain get k >"$T/out" 2>"$T/err"
is "--explain leaves only the value on standard output" "$(cat "$T/out")" v
ok "--explain prints readable text on standard error" \
    grep -Eq '^ +[0-9.]+  queueing at server' "$T/err" || show "$T/err"

# ---- disks ------------------------------------------------------------------

if strace -o /dev/null true 2>/dev/null; then
	faults disk slow "$other" 150ms >/dev/null
	ok "--explain finds the slow disk of a follower" \
	    usually finds follower_sync "$other" ||
	    show "$T/explain" "$T/explain.err"
	ok "the parts of a put with a slow follower disk add up" adds_up
	ok "--explain prints the sync time of the slow disk" \
	    jq_true --argjson id "$other" '.stores[] |
	    select(.server == $id) | .sync_ms >= 140 and
	    .took_ms >= .sync_ms and .after_ms >= .took_ms' "$T/explain"
	logged() { # ID PATTERN
		grep "event=slow .*method=put" "$RAFT_LAB/$1.log" |
		    grep -q "$2"
	}
	ok "the leader logs the slow disk of the follower" \
	    wait_for 20 logged "$at" \
	    "follower_sync [1-9][0-9][0-9][0-9]*[.][0-9] at $other" ||
	    grep event=slow "$RAFT_LAB/$at.log"
	# If the leader's disk stalls, --explain correctly reports that disk.
	finds_through_follower() {
		explain -s "$(client_of "$other")" put k v &&
		    [ "$(ms follower_sync "$other")" -ge 140 ]
	}
	ok "--explain finds the slow disk for a put through the follower" \
	    usually finds_through_follower || show "$T/explain"
	ok "--explain shows the network part of a put through the follower" \
	    jq_true --argjson id "$at" '.parts |
	    any(.part == "network" and .server == $id)' "$T/explain"
	ok "the parts of a put through the follower add up" \
	    adds_up || show "$T/explain"
	has_slow_writes() {
		keep_leader && explain put k v && status_shows '.spent_ms.write |
		    .count >= 10 and .mean > 120 and
		    .parts.follower_sync == ([.parts[]] | max)'
	}
	top_finds() {
		raftctl -t 10s -j top --count 1 >"$T/top"
		jq -s -e --argjson id "$at" 'any(.id == $id and
		    .write_mostly == "follower_sync" and
		    .spent_ms.write.mean > 100)' "$T/top"
	}
	doctor_finds() {
		patient -t 10s -j doctor >"$T/doctor"
		grep -q 'slow writes: .*follower_sync' "$T/doctor"
	}
	wait_for 40 has_slow_writes
	ok "doctor finds the slow disk of the follower" \
	    doctor_finds || show "$T/doctor"
	wait_for 40 has_slow_writes
	ok "top shows that the disk of the follower slows down writes" \
	    top_finds || show "$T/top"
	faults heal >/dev/null
	faults disk slow "$at" 150ms >/dev/null
	ok "--explain finds the slow disk of the leader" \
	    usually finds leader_sync "$at" ||
	    show "$T/explain" "$T/explain.err"
	ok "the parts of a put with a slow leader disk add up" adds_up
	faults heal >/dev/null
else
	skip "--explain with slow disks" "strace does not work here"
fi

# ---- connections ------------------------------------------------------------

if faults delay "$other" 150ms >"$T/out" 2>&1; then
	ok "--explain finds the slow connection to a follower" \
	    usually finds network "$other" ||
	    show "$T/explain" "$T/explain.err"
	keep_leader && explain get k
	ok "--explain shows that a get waits for the slow follower" test \
	    "$(ms confirming "$other")" -ge 140 || show "$T/explain"
	ok "the parts of a get with a slow connection add up" adds_up
	faults heal >/dev/null
else
	skip "--explain with slow connections" "$(head -n 1 "$T/out")"
fi

# ---- no majority ------------------------------------------------------------

raftlab pause "$other"
raftctl -t 2s -j --explain put k v >"$T/out" 2>"$T/err"
is "a put without a majority exits with 3" $? 3
is "--explain reports that no server explained the failed put" \
    "$(jq -r 'select(.explain).explain.explained' "$T/err")" false
raftlab resume "$other"

end
