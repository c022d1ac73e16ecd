#!/bin/sh
# test_top.sh: raftctl top and the other tables, at a terminal and in a pipe.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python pty)
# After a leader change, a client can send a request again.
lab -n 3 -- --election 2s
ok "the cluster becomes healthy" raftctl -t 10s wait healthy

# ---- output to a pipe -------------------------------------------------------

# The intervals are longer than a stall.  Otherwise two updates can fall into
# the same millisecond, and the second one has no rates.
wait_for 20 same_digest
raftctl top -i 500ms --count 2 >"$T/idle"
is "top prints one record per server and interval" \
    "$(jq -c .id "$T/idle" | xargs)" '1 2 3 1 2 3'
is "top prints no rates at first, and then 0 without load" \
    "$(jq -s -c 'map(.writes_per_s) | unique' "$T/idle")" '[null,0]'
is "top shows no lag in an idle cluster" "$(jq .behind "$T/idle" | sort -u)" 0

# Send 46 writes, of which 5 fail, and 30 reads, of which 10 find no key.  The
# number of intervals may vary.
s=$(client_of 1)
raftctl top -i 500ms >"$T/busy" &
top_pid=$!
child $top_pid
wait_for 10 test -s "$T/busy"
{
	seq 40 | sed 's/.*/put k &/'
	yes 'get k' | head -n 20
	yes 'get none' | head -n 10
	echo 'put text x'
	yes 'incr text' | head -n 5
} >"$T/script"
raftctl -s "$s" shell <"$T/script" >"$T/out" 2>&1
looks=$(wc -l <"$T/busy")
looked() { # Return whether top printed two more intervals.
	[ "$(wc -l <"$T/busy")" -gt $((looks + 6)) ]
}
wait_for 10 looked
kill $top_pid
# The signal may have cut the last line.
head -n $((looks + 7)) "$T/busy" >"$T/whole"
jq -s -c 'map(select(.id == 1)) as $r | [range(1; $r | length) as $i |
    (($r[$i].uptime_ms - $r[$i - 1].uptime_ms) / 1000) as $s |
    $r[$i] | [.writes_per_s, .reads_per_s, .failed_per_s] | map(. * $s)] |
    transpose | map(add | round)' "$T/whole" >"$T/counted"
is "top counts the requests of clients" "$(cat "$T/counted")" '[46,30,5]'

must_fail "top -i rejects a number without a unit" 64 raftctl top -i 5
must_fail "top -i rejects an interval of 10 ms" 64 raftctl top -i 10ms
must_fail "top rejects --count 0" 64 raftctl top --count 0
must_fail "top rejects an operand" 64 raftctl top 1
ok "top exits when its reader closes the pipe" sh -c \
    'raftctl top -i 100ms | head -n 1 | grep -q id'

# ---- at a terminal ----------------------------------------------------------

if [ -n "$python" ]; then
	ok "q ends top at a terminal" "$python" "$top/tests/common/terminal.py" \
	    '3 of 3 servers respond' '' 'writes/s' q '' -- \
	    raftctl top -i 200ms
	ok "top restores the terminal settings after Ctrl-C" \
	    "$python" "$top/tests/common/terminal.py" \
	    '3 of 3' '\x03' ' icanon' '' ' echo ' '' '' -- \
	    sh -c 'trap : INT; raftctl top; stty -a | tr "\n" " "'
	ok "q ends top after Ctrl-Z and fg" \
	    "$python" "$top/tests/common/terminal.py" 'ready>' \
	    'raftctl top -i 200ms\r' 'servers respond' '\x1a' 'ready>' 'fg\r' \
	    'servers respond' q 'ready>' 'exit\r' '' -- \
	    env PS1='ready>' HISTFILE= bash --norc -i
	raftlab pause 3
	ok "q ends top while a server hangs" \
	    "$python" "$top/tests/common/terminal.py" 'servers respond' q \
	    has-ended -- sh -c 'raftctl top -i 100ms; echo has-ended'
	raftlab resume 3
else
	skip "q ends top at a terminal" "no python with pty"
fi

# ---- a server that is down --------------------------------------------------

raftlab kill 3
raftctl -t 20s members >/dev/null # waits for a leader
must_fail "top exits with 1 if a server is down" 1 raftctl -t 5s top --count 1
is "top lists a server that is down" \
    "$(jq 'select(.ok | not) | .id' "$T/out")" 3

# A terminal that does not report its width counts as 80 columns.
for command in status 'status -a' members doctor health; do
	script -qc "raftctl -t 20s $command" /dev/null </dev/null |
	    tr -d '\r' >"$T/screen"
	like "$command prints a table" "$(cat "$T/screen")" '[IW][DH]*  *'
	is "it fits the terminal" "$(grep '.\{81\}' "$T/screen")" ""
done
ok "health does not call the dead server ok" grep '^server 3  *?' "$T/screen"
like "a pipe gets all columns" "$(raftctl -t 20s -o text status -a)" \
    '*CLIENT*DIGEST*ERROR*'

# ---- a full store, and no majority ------------------------------------------

screen() { # OPTION...
	script -qc "raftctl -t 20s top $*" /dev/null </dev/null | tr -d '\r' |
	    sed 's/^.*\[J//' >"$T/screen"
}
screen --count 1
like "top keeps the term, and shows the users" "$(cat "$T/screen")" \
    '*ROLE*TERM*WHO*FROM*REQ/S*'
is "top rounds its numbers" "$(grep '[0-9]\.[0-9]\{3\} ' "$T/screen")" ""
raftlab down

lab -n 3 -- --store-max 1M --request-timeout 100ms
is_refused() {
	head -c 600000 /dev/zero | raftctl put "big$(date +%s%N)" - 2>&1 |
	    grep -q 'store is full'
}
wait_for 30 is_refused
shows() { screen --count 2 -i 500ms && grep -q "$1" "$T/screen"; }
ok "top shows a full store" wait_for 20 shows 'the store is full'
raftlab kill 1 2
loadgen run -s "$(client_of 3)" --target any --mix put=1 --clients 32 \
    --rate 100 --time 60s --warmup 0s --progress none >/dev/null 2>&1 &
child $!
ok "top reports refused writes as failures" \
    wait_for 30 shows 'no leader, [1-9][0-9]* of [0-9]* requests/s fail'
like "dead servers keep their IDs" "$(cat "$T/screen")" \
    '*server 1: cannot connect*server 2: cannot connect*'
end
