#!/bin/sh
# test_quiet_clients.sh: commands that still run keep their sessions and their
# positions through hours and weeks without records.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/moved_clock.sh"
small_segments
cd "$T" || exit 71

export RAFT_TIMEOUT=
lab -n 1 --tcp -- --election 10m --request-timeout 10m
raftctl -t 30s group add --streams shop >/dev/null
ok "the process of the group has a name" pgrep -x -P "$(pid_of 1)" raft-group2
records() { raftctl -t 30s "$@" | xargs; }
has_lines() { [ "$(wc -l <"$2")" -eq "$1" ]; } # COUNT FILE
log_has() { [ "$(records tail log | wc -w)" -eq "$1" ]; } # COUNT
sessions() { # print the number of session names in the log
	cat "$RAFT_LAB"/1/wal/*.wal | LC_ALL=C grep -aoE '[0-9a-f]{16}\.[0-9]' |
	    sort -u | wc -l
}

mkfifo lines
raftctl append log <lines >/dev/null 2>errors &
writer=$!
child $writer
exec 3>lines
echo evening >&3
wait_for 30 log_has 1
before=$(sessions)
ok "the log names sessions" [ "$before" -gt 0 ]
for count in 2 3; do
	pass_time 20m
	echo night >&3
	wait_for 30 log_has $count
done
is "a writer keeps a session that it uses" "$(sessions)" "$before"
pass_time 2h
raftctl -t 30s put other 1
{ raftlab stop 1 && raftlab start 1 && pass_time 0s; } 3>&-
echo morning >&3
exec 3>&-
wait_for 30 gone $writer
is "append continues after two quiet hours and a restart" \
    "$(records tail log)" "evening night night morning" || show errors

readers() { # print the stored positions
	RAFT_GROUP=shop "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call stream.positions '["", {}]'
}
is_renewed() { # NAME
	raftctl -t 30s -g shop append other now >/dev/null
	readers | jq_true ".[1].readers[] | select(.reader == \"$1\") |
	    .positions[0][4] < 86400000"
}
applied() { raftctl -t 30s -g shop status -j | jq .applied; }
seq 5 | raftctl -t 30s -g shop append orders >/dev/null
RAFT_GROUP=shop "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
    call stream.read '["orders", 0, 5, {"wait": 600}]' >waited
ok "a read waits for records" jq_true '.[1].entries == []' waited
is "that wait is not logged as slow" \
    "$(grep -c 'event=slow .*method=stream.read' "$RAFT_LAB/1.log")" 0
raftctl -t 30s -g shop tail --reader weekly orders >/dev/null
raftctl -t 30s -g shop tail --reader retired orders >/dev/null
raftctl -g shop tail -f --reader billing orders >billed 2>errors &
reader=$!
child $reader
wait_for 30 has_lines 5 billed
for _ in 1 2; do
	pass_time 4d
	wait_for 30 is_renewed orders@billing
	is "a reader that starts every four days repeats nothing" \
	    "$(records -g shop tail --reader weekly orders)" ""
done
before=$(applied)
pass_time 6h
ok "a reader renews its position only once a day" \
    [ "$(($(applied) - before))" -le 10 ]
kill $reader
wait_for 30 gone $reader
raftctl -t 30s -g shop append orders 6 >/dev/null
is "a running reader keeps its position for more than a week" \
    "$(records -g shop tail --reader billing orders)" 6
is "a reader that has stopped keeps its position, too" \
    "$(records -g shop tail --reader retired orders)" 6
end
