#!/bin/sh
# test_loadgen_report.sh: results and reports state overloads, outages, leader
# changes and faults, and count only measured operations.
. "$(dirname "$0")/../../common/lib.sh"

# Print the text of a report in one line.
report_text() { # ARGUMENTS...
	loadgen report -o - "$@" | sed 's/<[^>]*>//g' | tr '\n' ' '
}

lab -n 1

# One client cannot do 50 million operations per second.
overload() { # OPTIONS...
	loadgen "$@" --clients 1 --rate 50000000 --time 200ms --warmup 0s \
	    --mix put=1
}
like "the text of an overloaded run counts the operations that never started" \
    "$(overload run -o text --progress none)" \
    '*overloaded: * of * operations (*%) were never started*--rate 50000000*'
overload run -j >"$T/over" 2>"$T/err"
ok "an overloaded run with JSON output warns on standard error" \
    grep -q '^loadgen: overloaded' "$T/err"
overload sweep -o text --progress none >"$T/out" 2>"$T/err"
is "its rate has not held" "$(tail -n 1 "$T/out")" "no rate held"
ok "an overloaded step of a sweep warns on standard error" \
    grep -q '^loadgen: overloaded' "$T/err"
like "the report of an overloaded run begins with a warning" \
    "$(report_text "$T/over")" '*Overloaded: * never started*ops/s*'
jq -c '.ops = 1000 | .late = 5' "$T/over" >"$T/calm"
is "the report ignores a few operations that were due at the end" \
    "$(report_text "$T/calm" | grep -c Overloaded)" 0

# No key with this prefix exists, so each get and each cas finds nothing.
for mix in get=1,cas=1 get=1,cas=1,range=1; do
	loadgen run --mix $mix --prefix none. --warmup 200ms --ops 60 \
	    --timeout 30s --progress none >"$T/run"
	ok "absent and not_swapped count only the measured operations of $mix" \
	    jq_true '.absent == .by_op.get.ops and
	    .not_swapped == .by_op.cas.ops' "$T/run"
done

for t in 1 0.01; do
	jq -c ".intervals |= [.[0] | .t = $t]" "$T/run" >"$T/short"
	like "the report draws a line for a run of $t s" \
	    "$(loadgen report -o - "$T/short" | grep '^<path class="ops')" \
	    '*d="M* *L* *"/>'
done

# Each step has the same number of operations per factor of latency.
jq -c '.histogram = [range(1; 3) as $ms | range(8; 16) |
    [$ms * . / 8, $ms * (. + 1) / 8, ((. + 1) / . | log * 1e6 | round)]]' \
    "$T/run" >"$T/flat"
is "an even distribution has no peak in the histogram" \
    "$(loadgen report -o - "$T/flat" |
    sed -n 's/^<rect class="bar".* height=//p' | uniq -c | awk '{ print $1 }')" 16

cd "$T" || exit 71
jq -c '.ops_per_s = 1000 | .latency_ms.p50 = 2 | .absent = 0' run >before
jq -c '.ops_per_s = 1500 | .latency_ms.p50 = 1 | .errors = {a: 1, b: 2} |
    .conditions.value_size = 7' before >after
loadgen report before after >text.out
like "report compares two runs as text" "$(xargs <text.out)" \
    'A: before B: after A B B/A ops/s 1000 1500 1.50 p50 ms 2.000 1.000 0.50 * errors 0 3 *'
like "it names the only condition that differs" "$(grep differs text.out)" \
    'value_size differs: A has *, B has 7'
jq -c '.conditions.raftd_options = []' before >plain
jq -c '.conditions.raftd_options = ["--unsafe-no-fsync"]' before >unsafe
is "it names other options of the servers" \
    "$(loadgen report plain unsafe | grep differs)" \
    'raftd_options differs: A has [], B has ["--unsafe-no-fsync"]'
jq -c '.server_cpu_us = 40' before >cheap
jq -c '.server_cpu_us = 60' before >dear
like "it compares the processor time of the servers" \
    "$(loadgen report cheap dear | xargs)" '* server CPU us/op 40.0 60.0 1.50*'
is "the table fits into 80 columns" "$(grep -E '.{81}' text.out)" ""
is "-o text prints the same, and creates no file" \
    "$(loadgen report -o text before after; find . -name text)" "$(cat text.out)"
like "the text says which run was overloaded" \
    "$(loadgen report before over | grep overloaded)" 'B was overloaded: *'
must_fail "-o json creates no page of that name" 64 loadgen report -o json before

cp "$T/run" "$T/first.json"
must_fail "report refuses to write its page over a result" 73 \
    loadgen report -o "$T/first.json" "$T/run"
ok "that result is unchanged" cmp "$T/run" "$T/first.json"
: >"$T/empty"
like "report names an empty file of results" \
    "$(loadgen report -o "$T/page" "$T/run" "$T/empty" 2>&1)" "*/empty' is empty*"
ok "report replaces an earlier page" loadgen report -o "$T/page" "$T/run"

# The leader is killed, and a fault of 10 ms follows.
jq -c '.began_ms = 1000000 | .seconds = 60 | .outages = [{t: 20, ms: 700}] |
    .conditions.first_leader = {id: 2, term: 1} | .conditions.servers =
    [{ok: true, leader: 3, term: 2}, {ok: false},
    {ok: true, problems: ["disk"]}]' \
    "$T/run" >"$T/killed"
cat >"$T/faults" <<'END'
{"kind":"kill","from":[],"to":[2],"detail":"2","since":1020010,"until":null}
{"kind":"delay","detail":"1>3 20ms","since":1040000,"until":1040010}
END
report_text --faults "$T/faults" "$T/killed" >"$T/text"
like "the report says when the leader was lost, and which server leads" \
    "$(cat "$T/text")" \
    '*Server 2 led at the start*At 20.0 s, the fault kill server 2 hit*Server 3 led at the end*'
for other in '"isolate","from":[2],"to":[1,3],"since":1010000' \
    '"pause","from":[],"to":[2],"since":1030000'; do
	echo "{\"kind\":$other,\"until\":null}" | cat "$T/faults" - >"$T/two"
	like "the report blames no fault if ${other%%,*} also hit the leader" \
	    "$(report_text --faults "$T/two" "$T/killed")" \
	    '*Server 2 led at the start (term 1). Server 3 led at the end*'
done
like "the report names the fault of an outage" "$(cat "$T/text")" \
    '*At 20.0 s, writes stopped for 700 ms, during kill server 2. Then*'
like "the text has the outages, and the effect of each fault" \
    "$(loadgen report --faults faults killed | xargs)" \
    '* outages 1 ms without writes 700 *began at 20.0 s, and took 700 ms A: kill server 2, 20.0 s to 60.0 s: 690 ms without writes, longest outage 700 ms A: delay 1>3 20ms, 40.0 s to 40.0 s: no outage'
jq -c '.began_ms = 1 | .outages = []' before >steady
like "it compares the outages, and says if the faults miss a run" \
    "$(loadgen report --faults faults steady killed | sed 1,3d | xargs)" \
    '* outages 0 1 ms without writes 0 700 *A: none of the faults*B: kill*'
like "the report counts the servers with problems" "$(cat "$T/text")" \
    '*2 of 3 servers did not respond*'
jq -c '.conditions.servers = [{ok: true, leader: 3, term: 4}] |
    .errors = {timeout: 1} | .unknown = 2' "$T/killed" >"$T/well"
like "the report gives the rise of the term, the errors and the advice" \
    "$(report_text "$T/well")" \
    '*term rose by 3.*1 operation failed, and 2 had an unknown*to do: Nothing.*'
is "the report omits the fsync column if no run has measured it" \
    "$(report_text "$T/well" | grep -c 'fsync (ms)')" 0
jq -c '.conditions.first_leader = {id: 3, term: 4} |
    .conditions.servers = [{ok: true, leader: 3, term: 4}]' "$T/over" >"$T/same"
like "the report of an overload names the leader that never changed" \
    "$(report_text "$T/same")" '*never changed: server 3 led*to do: Repeat*'
jq -c '.conditions.servers += [{ok: true, term: 5}]' "$T/same" >"$T/voting"
is "the report does not claim a steady leader during an election" \
    "$(report_text "$T/voting" | grep -c 'never changed')" 0
jq -c '.conditions.rate = 2' "$T/killed" >"$T/slow"
is "the report ignores the pauses of a low rate in an old result" \
    "$(report_text "$T/slow" | grep -c 'writes stopped')" 0
like "so does the text" "$(loadgen report slow | xargs)" '* outages 0*'
like "the report shows a true outage at a low rate" \
    "$(jq -c '.outages[0].failed = 0' "$T/slow" | report_text -)" \
    '*writes stopped for 700 ms*'
is "the chart names each fault, even a short one" \
    "$(loadgen report --faults "$T/faults" -o - "$T/killed" |
    sed -n 's/^<text class="err"[^>]*>\(.*\)<.*/\1/p' | tr '\n' ,)" \
    'kill server 2,delay 1&#62;3 20ms,'

# A stalled server can miss the short deadline of the question, so try again.
knows_leader() {
	loadgen run --ops 1 --progress none |
	    jq_true '.conditions.first_leader | .id == 1 and .term > 0'
}
ok "a result names the leader before the run" wait_for 20 knows_leader

# bench checks --servers after all other options.
for option in -j --json "-o json" --output=json "-o text" -otext; do
	# shellcheck disable=SC2086
	loadgen bench failover $option --servers 2 2>"$T/err"
	like "bench failover accepts $option" "$(cat "$T/err")" '*at least 3 servers*'
done

end
