#!/bin/sh
# test_watch_settle.sh: raftctl watch --settle runs one command per batch.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
lab -n 1
cd "$T" || exit 71
for key in a b c; do
	raftctl put "s/$key" "$key"
done

is "one run gets all events, and the variables describe the last" \
    "$(raftctl watch --prefix --since 0 --settle 1s --once --cursor at s/ -- \
    sh -c 'echo $RAFT_WATCH_COUNT $RAFT_WATCH_KEY $(jq -r .value)')" \
    "3 s/c a b c"
is "the cursor advances after the batch" "$(cat at)" 3
is "the existing keys form one batch" \
    "$(raftctl watch --prefix --initial --settle 1ms --once s/ -- wc -l)" 3
is "a failed command gets the same batch again" \
    "$(raftctl watch --prefix --initial --settle 1ms --once s/ -- \
    sh -c 'wc -l; ! mkdir tried' 2>/dev/null | xargs)" "3 3"

seq 1 100 | jq -c '{key: "s/\(.)", value: ("x" * 20000)}' >big
jq -sc '{then: map({put: .})[:40]}' big | raftctl txn >out
is "a batch contains a whole revision" \
    "$(raftctl watch --prefix --since 3 --settle 1ms --once s/ -- wc -l)" 40
raftctl put s/a again
must_fail "a missing command ends the watch" 127 \
    raftctl watch --prefix --settle 1ms --cursor at s/ -- ./none
is "the cursor stays before a batch that was not handled" "$(cat at)" 3

is "--initial runs the command once if there are no keys" \
    "$(RAFT_WATCH_KEY=stale timeout 30 raftctl watch --prefix --initial \
    --settle 1ms --once none/ -- sh -c \
    'echo $RAFT_WATCH_COUNT $RAFT_WATCH_TYPE ${RAFT_WATCH_KEY-unset} $(wc -c)')" \
    "0 sync unset 0"
raftctl compact "$(raftctl put -j other 1 | jq .rev)"
resync() { # COMMAND...
	timeout 30 raftctl watch --prefix --settle 1ms --once --cursor at \
	    --on-compacted resync none/ -- "$@"
}
must_fail "a resync without keys starts the command" 127 resync ./none
is "the cursor stays before that resync" "$(cat at)" 3
is "the next watch repeats the resync" "$(resync echo ran)" ran
ok "the cursor advances after the resync" [ "$(cat at)" -gt 3 ]

# The writer never pauses for 100 ms, unless the machine stalls.
yes 'incr busy' | head -n 100000 | raftctl shell >out &
writer=$!
child $writer
ok "endless changes do not delay the command indefinitely" \
    timeout 30 raftctl watch --settle 100ms --once busy -- true
kill $writer

must_fail "--settle requires a command" 64 raftctl watch --settle 1s k
must_fail "--settle requires a unit" 64 raftctl watch --settle 1 k -- true
must_fail "--stall must be longer than --settle" 64 \
    raftctl watch --settle 2s --stall 1s k -- true
end
