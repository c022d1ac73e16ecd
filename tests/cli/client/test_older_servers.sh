#!/bin/sh
# test_older_servers.sh: raftctl exits with 75 if a server of an earlier release
# does not know an option or a method.  The request succeeds after the upgrade.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "servers of earlier releases" "python3-msgpack is missing"
	end
fi

jq -nc '[{list: {code: "USAGE", reason: "UNKNOWN_WORD",
	message: "no such option: \u0027sort\u0027"},
    "history.compact": "METHOD: no method \u0027history.compact\u0027",
    "txn.read": "METHOD: no method \u0027txn.read\u0027",
    txn: "USAGE: put has no \u0027tll\u0027"}]' >"$T/answers"
"$python" "$top/tests/common/stub.py" "$T/stub" "$(cat "$T/answers")" &
child $!
wait_for 10 test -S "$T/stub"
RAFT_ENDPOINTS=unix:$T/stub
export RAFT_ENDPOINTS

must_fail "an option that the server does not know exits with 75" 75 \
    raftctl -t 10s ls --sort value
like "the error names the earlier release and the option" "$(cat "$T/err")" \
    "*runs an earlier release: *no such option: 'sort'"
must_fail "a method that the server does not know exits with 75" 75 \
    raftctl -t 10s compact 7
echo '{"then": []}' >"$T/txn"
must_fail "a txn field that no release knows exits with 64" 64 \
    raftctl -t 10s txn "$T/txn"
end
