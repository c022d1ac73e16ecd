#!/bin/sh
# test_plans.sh: dry runs of replace and set, the limits of a stream group, and
# the output of top and remove on a terminal.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=30s
python=$(find_python pty)
lab -n 3 -- --election 2s
raftctl wait healthy
on_terminal() { # NAME TEXT COMMAND...
	[ -n "$python" ] || skip "$1" "no python with pty"
	[ -n "$python" ] || return 0
	name=$1 text=$2
	shift 2
	ok "$name" "$python" "$top/tests/common/terminal.py" "$text" -- "$@"
}

# ---- group keep -------------------------------------------------------------

raftctl group add --streams logs --keep 7d --keep-size 50G >"$T/out"
limits() { raftctl -o raw group keep logs | xargs; }
is "group keep prints the limits" "$(limits)" "logs 7d 50G"
raftctl group keep --keep 90m logs 2>"$T/err"
like "group keep --keep names the size limit that remains" "$(cat "$T/err")" \
    "*--keep-size 50G*--keep-size all*"
is "group keep --keep preserves the size" "$(limits)" "logs 90m 50G"
is "group keep -n prints both limits" \
    "$(raftctl group keep -n --keep-size 1K logs |
    jq -c '[.retention_ms, .retention_bytes]')" '[5400000,1024]'
raftctl group keep --keep-size all logs 2>"$T/err"
like "group keep --keep-size names the age limit that remains" \
    "$(cat "$T/err")" "*--keep 90m*--keep forever*"
is "group keep --keep-size preserves the time" "$(limits)" "logs 90m all"
is "group keep is silent if no other limit remains" \
    "$(raftctl group keep --keep forever logs 2>&1)" ""
is "group keep removes the last limit" "$(limits)" "logs forever all"
must_fail "group keep exits with 1 for a missing group" 1 \
    raftctl group keep none
raftctl group rm logs

# ---- replace -n and set -n --------------------------------------------------

member() { raftctl members -j | jq -r "select(.id == $1) | \"$1=\" + .address"; }
after() { raftctl "$@" | jq -c '[.dry_run, .members, .plan.after[]]'; }
new=unix:$T/new
is "replace -n plans with a new server" \
    "$(after replace -n 1 "9=$new")" '[true,3,[2,3,9],2,3]'
is "set -n plans with new servers" \
    "$(after set -n "9=$new,$(member 1),8=$new.8,7=$new.7")" \
    '[true,4,[1,7,8,9],3,4]'
is "the plan has the same form as a plan of the leader" \
    "$(raftctl replace -n 1 "9=$new" | jq -c '[paths | map(strings)] | unique')" \
    "$(raftctl remove -n 1 | jq -c '[paths | map(strings)] | unique')"
is "the dry runs add no member" "$(raftctl members -j | jq .id | xargs)" "1 2 3"
must_fail "replace -n refuses the address of a member" 1 \
    raftctl replace -n 1 "9=$(member 2 | cut -d = -f 2-)"
must_fail "set -n refuses two servers with one address" 1 \
    raftctl set -n "8=$new,9=$new"
on_terminal "a dry run prints its plan on a terminal" '"quorum"' \
    raftctl remove -n 1

# ---- a server that is down --------------------------------------------------

down=$(follower)
raftlab kill "$down"
is_missed() { raftctl remove -n "$down" | jq_true '.plan.before.reach == 2'; }
wait_for 30 is_missed
is "replace -n counts only reachable voters" \
    "$(raftctl replace -n "$(leader)" "9=$new" | jq .plan.after.reach)" 2
must_fail "set -n refuses a majority that is not reachable" 1 \
    raftctl set -n "$(member "$down"),9=$new"

if [ -n "$python" ]; then
	for width in 80 40 200; do
		"$python" -c 'import pty, sys; pty.spawn(sys.argv[1:])' sh -c \
		    "stty cols $width; raftctl top --count 1" </dev/null |
		    tr -d '\r' | sed 's/^.*\[J//' >"$T/top.$width"
		is "top fits into $width columns" \
		    "$(awk "length > $width" "$T/top.$width")" ""
	done
	like "top keeps the main columns and the errors" "$(cat "$T/top.80")" \
	    "*ROLE*WRITES/S*leader*server $down: *"
	ok "top shows all columns on a wide terminal" grep -q ENDPOINT "$T/top.200"
else
	skip "top fits into the terminal" "no python with pty"
fi
on_terminal "remove confirms its effect on a terminal" \
    "removed server $down permanently" raftctl remove "$down"
end
