#!/bin/sh
# test_explain.sh: --explain prints how long each part of a request took, or
# that the server has not reported it.  See
# tests/cluster/monitor/test_explain.sh for slow disks and links.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1 -- --http 127.0.0.1:0
raftctl put k v

# ---- the output -------------------------------------------------------------

raftctl -j --explain put k v >"$T/out" 2>"$T/err"
is "--explain -j prints one object on standard error" \
    "$(jq -c .succeeded "$T/out") $(wc -l <"$T/err")" "true 1"
is "the object of --explain -j has the expected keys" \
    "$(jq -c '.explain | keys_unsorted' "$T/err")" \
    '["method","endpoint","explained","total_ms","parts","stores"]'
is "the parts of a put are in order of time" \
    "$(jq -c '.explain.parts | map(.part) -
    ["trying"]' "$T/err")" \
    '["connecting","queueing","gathering","leader_sync","applying","answering","left_over"]'
is "the parts add up to the total time" \
    "$(jq '.explain | (.parts | map(.ms) | add) - .total_ms |
    fabs < 0.0005' "$T/err")" true
ok "sync_ms is positive and at most took_ms" jq_true '.explain.stores[0] |
    .server == 1 and .sync_ms > 0 and .took_ms >= .sync_ms and
    .after_ms == .took_ms' "$T/err"
is "--explain can follow the command" \
    "$(raftctl get --explain k 2>"$T/err")" v
like "--explain prints lines of text without -j" "$(cat "$T/err")" \
    'get took * ms:*connecting*confirming the leader*server 1*left over*'
raftctl --explain get k k2 >/dev/null 2>"$T/err"
like "get --explain with two keys prints an error" "$(cat "$T/err")" \
    'raftctl: *'
must_fail "--explain put --if-absent of an existing key exits with 1" 1 \
    raftctl -j --explain put --if-absent k v
is "--explain also explains a refused put" \
    "$(jq -s -c 'map(.explain.explained) |
    map(select(. != null))' "$T/err")" '[true]'
printf 'put a 1\nput b 2\n' | raftctl --explain shell >"$T/out" 2>"$T/err"
is "--explain shell explains each command" "$(grep -c '^put took' "$T/err")" 2

# ---- a server without support for --explain ---------------------------------

python=$(find_python msgpack)
if [ -n "$python" ]; then
	"$python" "$top/tests/common/stub.py" "$T/old" \
	    '{"rev": 1, "group": 1, "succeeded": true}' &
	child $!
	ok "a server without support for --explain starts" \
	    wait_for 10 test -S "$T/old"
	ok "put --explain succeeds on a server without support" \
	    raftctl -s "$T/old" --explain put k v
	like "put --explain reports that the server does not support it" \
	    "$(cat "$T/tap.err")" \
	    "put took *left over*$T/old has reported no timings*"
	raftctl -s "$T/old" -j --explain put k v 2>"$T/err" >"$T/out"
	is "put --explain -j reports that the server does not support it" \
	    "$(jq -c '.explain | [.explained,
	    (.parts | map(.part) - ["trying"])]' "$T/err")" \
	    '[false,["connecting","left_over"]]'
else
	skip "a server without support for --explain" \
	    "python3-msgpack is missing"
fi
must_fail "get --explain exits with 69 if no server runs" 69 \
    raftctl -t 300ms -s "$T/none" --explain get k
like "get --explain reports that no server responded" \
    "$(cat "$T/err")" '*no server responded*'

# ---- totals in the metrics --------------------------------------------------

loadgen run --clients 8 --time 1s --mix put=50,get=50 >"$T/out" 2>&1
curl -s "http://$(raftctl status -j | jq -r .http)/metrics" >"$T/metrics"
# The sum over all parts except "answering" is the sum of the durations.
for kind in write read; do
	awk -v kind="kind=\"$kind\"" '
	index($1, kind) == 0 { next }
	/^raftd_request_duration_seconds_sum/ { all = $2 }
	/^raftd_request_part_seconds_sum/ && !/answering/ { parts += $2 }
	END { off = all - parts; if (off < 0) off = -off
	    print all, parts; exit !(all > 0 && off < 0.001 * all) }
	' "$T/metrics" >"$T/sums"
	ok "the parts of each $kind add up in the metrics" test $? -eq 0 ||
	    show "$T/sums"
done
ok "status -j has the time of each part" jq_true '.spent_ms | .write.mean > 0 and
    .write.parts.leader_sync > 0 and .read.count > 0' <<-END
	$(raftctl status -j)
END

end
