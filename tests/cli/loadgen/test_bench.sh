#!/bin/sh
# test_bench.sh: a short run of make bench: its output, its result file and the
# comparison with the previous result.
# check-all: needs the programs of the benchmarks
. "$(dirname "$0")/../../common/lib.sh"

for what in core kv wire; do
	if [ ! -x "$build/tests/bench/bench_$what" ]; then
		skip "make bench" "make tests has not built bench_$what"
		end
	fi
done
mkdir "$T/tmp"
TMPDIR=$T/tmp BENCH_SHORT=1 BENCH_RESULTS=$T/results
export TMPDIR BENCH_SHORT BENCH_RESULTS

must_fail "bench/run refuses an unknown part" 64 "$top/tests/bench/run" nothing
ok "bench/run measures all parts" "$top/tests/bench/run"
first=$(ls "$T/results")
is "bench/run stores one result file" "$(ls "$T/results" | wc -l)" 1
is "the result file has all parts" "$(jq -r '.figures | keys |
    map(split("/")[0]) | unique | join(" ")' "$T/results/$first")" \
    "disk failover memory micro restart steady"
ok "the result file has all 37 figures" \
    jq_true '.short and (.figures | length == 37 and
    all(.[]; type == "number" and . >= 0))' "$T/results/$first"
sleep 1 # the name of a result file is a timestamp in seconds
ok "bench/run measures a single part" "$top/tests/bench/run" micro
cp "$T/tap.out" "$T/second"
ok "the second run compares with the first result" \
    grep -q "last: .*$first" "$T/second"
# A noisy measurement can give the figure 0, which has no ratio.
is "the second run compares all 13 figures of its part" \
    "$(grep -cE '^micro.* ([0-9.]+|0 +-)$' "$T/second")" 13
is "bench/run leaves no temporary files" "$(ls -A "$T/tmp")" ""

end
