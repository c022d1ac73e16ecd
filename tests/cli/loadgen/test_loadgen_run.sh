#!/bin/sh
# test_loadgen_run.sh: the command line of loadgen run: results, output, exit
# status, and a linearizable history when a leader dies.
. "$(dirname "$0")/../../common/lib.sh"

must_fail "run without a server exits with 64" 64 \
    env -u RAFT_ENDPOINTS loadgen run
must_fail "run with an incomplete --mix exits with 64" 64 \
    loadgen run -s /none --mix put
must_fail "run with a --time without a unit exits with 64" 64 \
    loadgen run -s /none --time 5
like "--timeout adds the parts of a duration" \
    "$(loadgen run -s /none --timeout 1h1ms 2>&1)" '*from 1ms to 1h*'
must_fail "--time accepts a practically endless duration" 69 \
    loadgen run -s /none --time 4294967295h --ops 1
must_fail "--time rejects a duration that overflows" 64 \
    loadgen run -s /none --time 99999999999999999999h
must_fail "run with a malformed address exits with 64" 64 \
    loadgen run -s 'host:port:x' --ops 1
must_fail "run without a reachable server exits with 69" 69 \
    loadgen run -s "unix:$T/none" --ops 1 --timeout 200ms
like "the error contains the address of the server" \
    "$(cat "$T/err")" "*$T/none*"

# The long election timeout keeps the leader during a short stall.
lab -n 3 -- --election 2s
raftctl -t 30s wait healthy

loadgen run --clients 20 --ops 3000 --keys 50 --value-size 100 \
    --mix put=5,get=5,cas=2,append=1,delete=1,insert=1,scan=1,rmw=1 \
    >"$T/out" 2>"$T/err"
is "run exits with 0" $? 0
is "run prints one line of JSON" "$(wc -l <"$T/out")" 1
is "the result has the fields that the manual describes" \
    "$(jq -c 'keys' "$T/out")" \
    "$(printf %s '["absent","began_ms","by_op","conditions","errors",' \
	'"histogram","interrupted","intervals","late","latency_ms",' \
	'"not_swapped","ops","ops_per_s","outages","seconds","unknown"]')"
is "run does all 3000 operations without an error" \
    "$(jq -c '[.ops,.errors,.unknown,.late,.interrupted]' "$T/out")" \
    '[3000,{},0,0,false]'
is "the latency percentiles are in order" "$(jq '.latency_ms |
    .p50 <= .p90 and .p90 <= .p99 and .p99 <= .p999 and .p999 <= .max and
    .p50 > 0 and .mean <= .max' "$T/out")" true
is "the operations of all kinds add up to the total" \
    "$(jq '([.by_op[].ops] | add) == .ops' "$T/out")" true
is "run does all kinds of operations of its mix" \
    "$(jq -r '.by_op | keys | join(" ")' "$T/out")" \
    "append cas delete get insert put rmw scan"
is "the operations of all intervals add up to the total" \
    "$(jq '([.intervals[].ops] | add) == .ops' "$T/out")" true
is "the histogram adds up to the total" \
    "$(jq '([.histogram[][2]] | add) == .ops' "$T/out")" true
is "the conditions list all three servers" \
    "$(jq '[.conditions.servers[] | select(.ok)] | length' "$T/out")" 3
is "the conditions contain the options" \
    "$(jq -c '.conditions | [.clients,.keys,.value_size,.rate]' "$T/out")" \
    '[20,50,100,null]'

like "run -o text prints a table" \
    "$(loadgen run -o text --ops 50 --progress none | tr '\n' ' ')" \
    '50 operations in * errors: none * all * 50 * put * get *'
if script -qec 'test -t 1' /dev/null >/dev/null; then
	like "run prints text to a terminal" "$(script -qec \
	    'loadgen run --ops 50 --progress none' /dev/null)" \
	    '50 operations*'
	like "run -j prints JSON to a terminal" "$(script -qec \
	    'loadgen run -j --ops 50 --progress none' /dev/null)" '{"ops":50,*'
else
	skip "run prints text to a terminal" "no terminal to be had"
fi
must_fail "run with an unknown output format exits with 64" 64 \
    loadgen run -o xml --ops 1

loadgen run --time 1s --warmup 0ms --rate 200 --mix put=1 --progress json \
    >"$T/out" 2>"$T/err"
is "run --rate exits with 0" $? 0
is "run --rate keeps its rate" \
    "$(jq '.seconds as $s | .ops + .unknown + .late + ([.errors[]] | add // 0) |
	. >= 199 and . <= 200 * $s + 1' "$T/out")" true
ok "--progress json prints progress as JSON" jq_true .ops "$T/err"

# ---- watchers, lockers and output files --------------------------------------

loadgen run --time 2s --warmup 0s --clients 2 --watchers 5 --lockers 3 \
    --prefix 'a b ' --hgrm "$T/hgrm" --progress none >"$T/out" 2>"$T/err"
is "run with watchers and lockers exits with 0" $? 0 || show "$T/err"
ok "each watcher receives each change" jq_true '.watch | .watchers == 5 and
    .changes > 20 and .told == 5 * .changes and .latency_ms.p50 > 0 and
    .latency_ms.p50 <= .latency_ms.max' "$T/out" || note "$(jq -c .watch "$T/out")"
ok "the lock passes between the lockers" \
    jq_true '.lock | .lockers == 3 and .passed > 5 and
    .latency_ms.p50 > 0' "$T/out" || note "$(jq -c .lock "$T/out")"
is "no lock is held after the run" "$(raftctl lock --list -j | wc -l)" 0
is "the conditions contain the quoted command line" \
    "$(jq -r .conditions.command "$T/out")" "loadgen run --time 2s --warmup \
0s --clients 2 --watchers 5 --lockers 3 --prefix 'a b ' --hgrm $T/hgrm \
--progress none"
is "the --hgrm file counts all operations" \
    "$(sed -n 's/^#.*Total count *= *\([0-9]*\)]/\1/p' "$T/hgrm")" \
    "$(jq .ops "$T/out")"
ok "the percentiles of all intervals are in order" \
    jq_true '.intervals | all(.p50 <= .p90 and
    .p90 <= .p99 and .p99 <= .p999 and .p999 <= .max)' "$T/out"
like "loadgen report shows the latency of watchers and lockers" \
    "$(loadgen report -o - "$T/out" |
    grep -E 'Watch latency|Lock latency' | tr '\n' ' ')" \
    '*Watch latency*p50 * ms*Lock latency*p50 * ms*'
like "run -o text shows the latency of watchers and lockers" \
    "$(loadgen run -o text --time 300ms --warmup 100ms \
    --watchers 1 --lockers 2 --progress none | tr '\n' ' ')" \
    '*watchers *lockers *'
must_fail "run with a single locker exits with 64" 64 \
    loadgen run --lockers 1 --ops 1
must_fail "run with 501 watchers exits with 64" 64 \
    loadgen run --watchers 501 --ops 1
must_fail "run with watchers and a history of txn calls exits with 64" 64 \
    loadgen run --watchers 1 --mix txn=1 --history "$T/h" --ops 1
is "run --history - writes a history to a pipe" \
    "$(loadgen run --ops 50 --keys 5 \
    --prefix pipe. --history - --progress none | loadgen check - |
    jq -c '[.verdict, .ops]')" '["ok",50]'
like "run --hgrm - prints percentiles" \
    "$(loadgen run --ops 50 --hgrm - --progress none |
    head -n 1)" '*Value *Percentile *TotalCount *1/(1-Percentile)'
must_fail "run with both --history - and --hgrm - exits with 64" 64 \
    loadgen run --history - --hgrm - --ops 1
must_fail "run --hgrm into a missing directory exits with 73" 73 \
    loadgen run --ops 1 --hgrm "$T/none/file"
must_fail "run --hgrm to a full disk exits with 74" 74 \
    loadgen run --ops 1 --hgrm /dev/full

# Print the compressed size of 50 values of 1000 bytes.
packed() { # KIND
	loadgen run --ops 50 --dist seq --keys 50 --mix put=1 --prefix "$1." \
	    --value-size 1000 --values "$1" --progress none >"$T/out"
	raftctl ls "$1." | while read -r key; do
		raftctl get "$key"
	done | gzip -9 | wc -c
}
ok "random values do not compress" test "$(packed random)" -gt 49000
ok "text values compress to a tenth" test "$(packed text)" -lt 5000
is "a history of txn calls uses text values" \
    "$(loadgen run --ops 5 --mix txn=1 \
    --history "$T/calls" --progress none | jq -r .conditions.values)" text
must_fail "run with both keys and streams exits with 64" 64 \
    loadgen run --mix put=1,produce=1 --ops 1
must_fail "run without a successful operation exits with 69" 69 \
    loadgen run --mix put=1 --value-size 1025K --ops 3 --progress none
like "that run prints its result and the most frequent error" \
    "$(jq .ops "$T/out") $(cat "$T/err")" "0 *no operation succeeded: *TOO_*"
must_fail "run with a stream mix on a key-value group exits with 76" 76 \
    loadgen run --mix produce=1 --time 1h --progress none
like "the error names the operation and the kind of group" \
    "$(cat "$T/err")" "*cannot serve*'produce'*for stream groups*"
must_fail "run --load with a stream mix exits with 64" 64 \
    loadgen run --mix produce=1 --load --ops 1
must_fail "run with an unknown kind of values exits with 64" 64 \
    loadgen run --values zero --ops 1

loadgen run --load --keys 500 --ops 1000 --mix get=1 --target leader \
    --read stale --progress none >"$T/out" 2>"$T/err"
is "run --load creates every key before the run" "$(jq .absent "$T/out")" 0
is "--progress none prints no progress" "$(wc -c <"$T/err")" 0

: >"$T/err"
loadgen run --time 1m --warmup 0ms --mix put=1 >"$T/out" 2>"$T/err" &
pid=$!
child $pid
wait_for 20 test -s "$T/err" # the progress after the first second
kill -INT $pid
wait $pid
is "an interrupted run exits with 0" $? 0
is "an interrupted run prints its results" \
    "$(jq '.interrupted and .ops > 0 and .seconds < 50' "$T/out")" true

must_fail "run --history into a missing directory exits with 73" 73 \
    loadgen run --ops 1 --history "$T/none/file"
must_fail "run --history to a full disk exits with 74" 74 \
    loadgen run --ops 1 --history /dev/full

: >"$T/err"
loadgen run --clients 2 --time 4s --warmup 0s --watchers 3 >"$T/out" \
    2>"$T/err" &
pid=$!
child $pid
wait_for 20 test -s "$T/err" # the progress after the first second
old=$(leader)
raftlab kill "$old"
wait $pid
# 400 changes are due.  A stall at the end of the run can prevent the last 40.
ok "watchers miss no change when a leader dies" jq_true '.watch |
    .changes >= 350 and .told == 3 * .changes' "$T/out" ||
    note "$(jq -c .watch "$T/out")"
raftlab start "$old"
raftctl -t 30s wait healthy

loadgen run --clients 20 --time 1m --warmup 0s --keys 200 --prefix h. \
    --mix put=3,get=4,cas=2,delete=1 --history "$T/history" \
    --progress none >"$T/out" &
pid=$!
child $pid
wait_for 20 test -s "$T/history" # it grows by 1 MiB at a time
raftlab kill "$(leader)"
rev=$(raftctl -t 30s put -j elected 1 | jq .rev)
ok "run writes to the new leader" raftctl -t 30s wait applied $((rev + 1000))
kill -INT $pid
wait $pid
is "run exits with 0 when a leader dies" $? 0
ok "run continues after the death of the leader" \
    jq_true '.ops > 100 and .intervals[-1].ops > 0' "$T/out"
ok "the history is linearizable when a leader dies" loadgen check "$T/history"
ok "check --order finds no violation when a leader dies" sh -c \
    'loadgen check --order "$1"; test $? -eq 0 -o $? -eq 75' _ "$T/history"

end
