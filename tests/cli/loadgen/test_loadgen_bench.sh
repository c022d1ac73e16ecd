#!/bin/sh
# test_loadgen_bench.sh: loadgen bench starts its own cluster, measures, and
# removes the cluster even after a signal.  loadgen report draws a page of the
# results.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

mkdir "$T/tmp"
TMPDIR=$T/tmp
export TMPDIR
# The long election timeout keeps the leader during a short stall.
export RAFT_ELECTION=1s

nothing_left() {
	[ -z "$(ls -A "$T/tmp")" ] && ! grep -lsz "$T/tmp" /proc/[0-9]*/cmdline
}

must_fail "bench without a name exits with 64" 64 loadgen bench
must_fail "bench with an unknown name exits with 64" 64 loadgen bench soon
must_fail "bench with a server address exits with 64" 64 \
    loadgen bench steady -s /none
must_fail "bench with 0 servers exits with 64" 64 \
    loadgen bench steady --servers 0
must_fail "bench failover with two servers exits with 64" 64 \
    loadgen bench failover --servers 2
must_fail "bench failover with --rate exits with 64" 64 \
    loadgen bench failover --rate 5
must_fail "bench with an unknown option for raftd exits with 69" 69 \
    loadgen bench steady -- --no-such-option
ok "a bench that failed to start leaves no files or processes" nothing_left
must_fail "bench with a missing directory exits with 69" 69 \
    loadgen bench steady --dir "$T/none"

# Do not warm up: a stalled put of the warm-up could outlast the measurement.
loadgen bench steady --clients 4 --time 600ms --warmup 0s --mix put=1 \
    --hgrm "$T/hgrm" --progress none -- --log-level warn >"$T/steady" 2>"$T/err"
is "bench steady exits with 0" $? 0 || show "$T/err"
is "bench steady prints its conditions" "$(jq -c '.bench, (.conditions |
    [.clients, .value_size, .server_count, .cores > 0, .fsync_ms.count > 0,
    .fsync_ms.p50 <= .fsync_ms.p99, .raftd_options, (.servers | length)])' \
    "$T/steady" | tr '\n' ' ')" \
    '"steady" [4,256,3,true,true,true,["--log-level","warn"],3] '
ok "bench steady reports operations and the CPU time of servers" \
    jq_true '.ops > 0 and .errors == {} and .server_cpu_us >= 0' "$T/steady"
ok "bench steady --hgrm writes percentiles" grep -q '^#.*Total count' "$T/hgrm"
ok "bench steady leaves no files or processes" nothing_left

loadgen bench failover --kills 2 --vanish 1 --clients 2 --value-size 40 \
    >"$T/failover" 2>"$T/err"
is "bench failover exits with 0" $? 0 || show "$T/err"
is "bench failover loses no write in two kills" \
    "$(jq -c '[.bench, .kills, .lost,
    (.failover_ms.list | length), .interrupted]' "$T/failover")" \
    '["failover",2,0,2,false]'
ok "the times of bench failover are consistent" jq_true '.acknowledged > 0 and
    (.failover_ms | .median <= .worst and .worst == (.list | max)) and
    .failover_ms.median <= .all_clients_ms.median' "$T/failover"
is "bench failover reports each kill" "$(grep -c '^kill' "$T/err")" 2
ok "failover after a vanished machine takes longer than after a kill" jq_true '
    (.vanished_ms.list | length) == 1 and .vanished_ms.median > 100 and
    .vanished_ms.median > .failover_ms.median' "$T/failover" ||
    note "$(jq -c '[.failover_ms, .vanished_ms]' "$T/failover")"
like "bench failover prints both failover times in one line" \
    "$(tail -n 1 "$T/err")" \
    'median time until writes resumed: * ms (leader killed), * ms (leader suspended)'
ok "bench failover leaves no files or processes" nothing_left

on_terminal() { # ARGUMENTS
	script -qec "loadgen bench $1 --progress none" /dev/null |
	    tr -d '\r' | xargs
}
like "bench steady prints a table on a terminal" \
    "$(on_terminal 'steady --servers 1 --ops 20 --mix put=1')" \
    'bench steady; servers: 1*20 operations*p99*put 20 *us per operation'
like "bench failover prints a table on a terminal" \
    "$(on_terminal 'failover --kills 1 --vanish 0 --clients 1')" \
    'bench failover*median*until the first put 1 [0-9]* 0 of them lost*'

must_fail "bench failover with an unknown fault exits with 64" 64 \
    loadgen bench failover --fault flood
loadgen bench failover -j --fault pause --kills 1 --clients 2 >"$T/paused" \
    2>"$T/err"
is "bench failover --fault pause exits with 0" $? 0 || show "$T/err"
ok "bench failover --fault pause reports the outage and no lost write" jq_true '
    .fault == "pause" and .lost == 0 and .vanished_ms == null and .outage_ms.worst > 100 and
    .outage_ms.worst <= .all_clients_ms.worst' "$T/paused"
ok "bench failover --fault pause leaves no files or processes" nothing_left

# End a running cluster by ^C, SIGTERM and SIGKILL.
for how in INT TERM KILL; do
	: >"$T/err"
	setsid loadgen bench steady --servers 1 --time 1m --warmup 0s \
	    >"$T/out" 2>"$T/err" &
	pid=$!
	child $pid
	wait_for 20 grep -q ops/s "$T/err"
	kill -s $how $pid
	wait $pid
	ok "bench leaves no files or processes after SIG$how" \
	    wait_for 20 nothing_left
done
setsid loadgen bench steady --time 1m >"$T/out" 2>"$T/err" &
pid=$!
child $pid
wait_for 20 sh -c 'ls "$1"/*/lab/lab' _ "$T/tmp"
kill -s INT $pid
wait $pid
ok "bench leaves no files or processes if interrupted during start" \
    wait_for 20 nothing_left

like "report compares results of different kinds as text" \
    "$(loadgen report "$T/steady" "$T/failover" | xargs)" \
    '*ops/s [0-9]* - *failover median ms - [0-9]*'
must_fail "report of a missing file exits with 66" 66 \
    loadgen report -o - "$T/none"
echo '{"ops":1}' >"$T/no-run"
must_fail "report of a file without a result exits with 65" 65 \
    loadgen report -o - "$T/no-run"
must_fail "report into a missing directory exits with 73" 73 \
    loadgen report -o "$T/none/page" "$T/steady"
must_fail "report to a full disk exits with 74" 74 \
    loadgen report -o /dev/full "$T/steady"
echo '{"kind":"pause"}' >"$T/no-fault"
must_fail "report of a fault without a time exits with 65" 65 \
    loadgen report --faults "$T/no-fault" -o - "$T/steady"

# Names from the input files appear in the page only as text.
began=$(jq .began_ms "$T/steady")
jq -nc --argjson t "$began" '{kind: "<script>alert(1)</script>",
    detail: "\"onload=\"x", since: ($t + 100), until: ($t + 300)},
    {kind: "late", since: ($t + 100000), until: null}' >"$T/faults"
cat "$T/steady" "$T/failover" >"$T/two <u>&.json"
ok "report with faults succeeds" \
    loadgen report --faults "$T/faults" -o "$T/page" \
    "$T/two <u>&.json" "$T/steady"
ok "the report shows the failover time of a vanished machine" \
    grep -q "failed machine: median [0-9]" "$T/page"
like "the report claims no check for an interrupted failover" \
    "$(jq -c 'del(.lost)' "$T/failover" | loadgen report -o - - |
    grep Median)" '*were not checked*'
is "the report shows three results" "$(grep -c '<section' "$T/page")" 3
is "the report has one drawing for each measurement" \
    "$(grep -c '^<svg' "$T/page")" 7
is "the report marks faults during the measurement" \
    "$(grep -c 'class="fault"' "$T/page")" 4
ok "the report escapes names from its input" \
    sh -c '! grep -qE "<script|<u>|\"onload" "$1"' \
    _ "$T/page"
# faults(8) prints two lines for one fault.  The report shows them as one.
jq -nc --argjson t "$began" '{id: "1", kind: "kill", since: ($t + 100),
    until: null}, {id: "1", kind: "kill", since: ($t + 100),
    until: ($t + 200)}' >"$T/faults"
loadgen report --faults "$T/faults" -o "$T/page2" "$T/steady"
is "the report joins the start and end of a fault" \
    "$(grep -c 'class="fault"' "$T/page2")" 2
jq -c '.outages = [{t: 0.05, ms: 100}, {t: 0.19, ms: 300}]' "$T/steady" \
    >"$T/outages"
jq -nc --argjson t "$began" '{kind: "kill", detail: "1", since: ($t + 100),
    until: ($t + 200)}' >"$T/faults"
loadgen report --faults "$T/faults" -o "$T/page2" "$T/outages"
like "the report shows the longest outage during a fault" \
    "$(grep '<td>kill' "$T/page2")" \
    '<tr><td>kill</td><td>1</td><td>0.1</td><td>0.1</td>*>60</td><td>300</td></tr>'
ok "the report loads no external resources" \
    sh -c '! grep -qE "src=|href=|url\(" "$1"' \
    _ "$T/page"
ok "the report closes all of its elements" sh -c '
	for t in svg table section g text title rect; do
		a=$(grep -o "<$t[ >]" "$1" | wc -l)
		b=$(grep -oE "</$t>|<$t [^>]*/>" "$1" | wc -l)
		[ "$a" = "$b" ] || exit 1
	done' _ "$T/page"
# loadgen report accepts numbers that no run prints.
jq -c '.intervals[0].t = -5 | .intervals[0].p50 = 1e300 |
    .histogram[0] = ["x", null] | .conditions = 3' "$T/steady" >"$T/odd"
ok "report accepts absurd numbers in a result" loadgen report -o - "$T/odd"

end
