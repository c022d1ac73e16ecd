#!/bin/sh
# test_loadgen_sweep.sh: loadgen sweep measures in steps, and prints JSON lines,
# text with a curve, or an HTML page.
. "$(dirname "$0")/../../common/lib.sh"

must_fail "sweep over both --clients and --rate exits with 64" 64 \
    loadgen sweep -s /none --clients 1,2 \
    --rate 10,20
must_fail "sweep with an empty step exits with 64" 64 \
    loadgen sweep -s /none --clients 1,,2
must_fail "sweep with a non-numeric step exits with 64" 64 \
    loadgen sweep -s /none --clients 1,x
must_fail "sweep with 33 steps exits with 64" 64 loadgen sweep -s /none \
    --rate "$(seq -s , 33)"
must_fail "sweep with --html and no file exits with 64" 64 \
    loadgen sweep -s /none --html
must_fail "sweep with --history exits with 64" 64 \
    loadgen sweep -s /none --history "$T/h"
must_fail "sweep without a reachable server exits with 69" 69 \
    loadgen sweep -s "unix:$T/none" --clients 1,2 \
    --timeout 200ms

lab -n 1

# Do not warm up: a stalled put of the warm-up could outlast the measurement.
loadgen sweep --clients 1,3 --time 300ms --warmup 0s --keys 100 \
    --progress none --html "$T/page" >"$T/out" 2>"$T/err"
is "sweep exits with 0" $? 0 || show "$T/err"
is "sweep prints one JSON line for each step" \
    "$(jq -c '[.sweep, .conditions.clients, .ops > 0]' \
    "$T/out" | tr '\n' ' ')" '[{"over":"clients","at":1,"step":1,"steps":2,"held":null},'\
'1,true] [{"over":"clients","at":3,"step":2,"steps":2,"held":null},3,true] '
is "the page shows both steps" "$(grep -c '<section' "$T/page")" 2
is "the page has one latency curve" \
    "$(grep -c 'Latency by throughput</h3>' \
    "$T/page")" 1
ok "the page contains the command line" \
    grep -q '<pre>loadgen sweep --clients 1,3' "$T/page"
ok "the page loads no external resources" \
    sh -c '! grep -qE "src=|href=|url\(|<script" "$1"' _ \
    "$T/page"
ok "loadgen report accepts the JSON lines of a sweep" \
    loadgen report -o "$T/page2" \
    "$T/out"
is "loadgen report draws the latency curve of a sweep" \
    "$(grep -c 'Latency by throughput</h3>' \
    "$T/page2")" 1

loadgen sweep --rate 50,100 --clients 4 --time 400ms --warmup 50ms \
    --progress none >"$T/out"
ok "sweep --rate measures each rate" \
    jq -se 'map([.sweep.over, .sweep.at, .conditions.rate,
    .conditions.clients]) == [["rate",50,50,4],["rate",100,100,4]]' "$T/out" ||
    show "$T/out"
# Two reads keep up with a low rate, unless the machine stalls.
has_held() {
	loadgen sweep -o text --rate 10,50000000,5 --clients 2 --mix get=1 \
	    --ops 2 --warmup 0s --timeout 30s --progress none 2>&1 |
	    tail -n 1 | grep -q '^highest rate that held: 10 ops/s, with p99'
}
ok "sweep --rate names the highest rate that held" wait_for 30 has_held
ok "the JSON says whether a rate has held" \
    jq_true -s 'all(.sweep.held | type == "boolean")' "$T/out"
loadgen sweep -o text --clients 1,2 --time 200ms --warmup 0s --progress none \
    >"$T/out"
is "the chart of a sweep fits into 80 columns" "$(grep -E '.{81}' "$T/out")" ""
like "sweep -o text prints a table and a curve" "$(tr '\n' ' ' <"$T/out")" \
    '* clients *ops/s * 1 * 2 * o p50 *# p99 *|*o*operations per second *'
is "sweep --html - prints only the page" \
    "$(loadgen sweep --clients 1 --time 100ms \
    --warmup 0s --progress none --html - | grep -c -e '^<!DOCTYPE' -e '^{')" 1
# After its first call, a watch without changes takes 200 ms.
count_rising() { # OPTIONS...
	loadgen sweep -o text --progress none --timeout 30s "$@" 2>&1 |
	    grep -c 'still rising'
}
is "a sweep that ends below the limit says so" \
    "$(count_rising --clients 1,16 --mix watch=1 --ops 16)" 1
is "a sweep whose last step is not the largest does not" \
    "$(count_rising --clients 2,1 --mix get=1 --ops 5)" 0
must_fail "sweep --html into a missing directory exits with 73" 73 \
    loadgen sweep --clients 1 \
    --time 100ms --html "$T/none/page"
must_fail "sweep without a successful operation exits with 69" 69 \
    loadgen sweep --clients 1,2 --mix put=1 --value-size 1025K --ops 3 \
    --progress none
is "that sweep runs all its steps" "$(jq -sc 'map(.ops)' "$T/out")" '[0,0]'
must_fail "sweep with a mix that the group cannot serve exits with 76" 76 \
    loadgen sweep --clients 1,2 --mix produce=1 --progress none
is "that sweep ends at its first step" "$(grep -c 'cannot serve' "$T/err")" 1
must_fail "sweep to a full disk exits with 74" 74 \
    sh -c 'loadgen sweep --clients 1,2 --time 100ms \
    --warmup 0s --progress none >/dev/full'

: >"$T/err"
loadgen sweep --clients 1,2,3 --time 1m --warmup 0s >"$T/out" 2>"$T/err" &
pid=$!
child $pid
wait_for 20 test -s "$T/err" # the progress after the first second
kill -INT $pid
wait $pid
is "an interrupted sweep exits with 0" $? 0
is "an interrupted sweep prints the current step" \
    "$(jq -c '[.sweep.step, .interrupted]' \
    "$T/out")" '[1,true]'

end
