#!/bin/sh
# test_wait_for.sh: test that a wait_for that runs out fails its script.
. "$(dirname "$0")/../../common/lib.sh"

# Run a test that consists of the lines.  Print its output and its exit status.
outcome() { # LINE...
	printf '%s\n' ". \"\$LIB\"" 'never() { echo "not yet $1"; false; }' \
	    "$@" >"$T/test.sh"
	LIB=$top/tests/common/lib.sh sh "$T/test.sh" 2>/dev/null
	echo "status $?"
}
failure='not ok 1 - the time ran out: wait_for 0 never 7
#   not yet 7'

for call in 'wait_for 0 never 7' '! wait_for 0 never 7' \
    '(wait_for 0 never 7)' 'x=$(wait_for 0 never 7 2>&1)' \
    'true | wait_for 0 never 7 | cat' 'f() { wait_for 0 never 7; }; f || :' \
    'wait_for 0 never 7 & wait' \
    'f() { wait_for 0 never 7; true; }; wait_for 60 f'; do
	is "the script fails after: $call" "$(outcome "$call" end)" "$failure
1..1
status 1"
done
is "a script fails if it exits without a plan" \
    "$(outcome 'wait_for 0 never 7' 'exit 0')" "$failure
status 1"
like "a script fails if it skips its remaining checks" \
    "$(outcome 'missing() { echo luck; }' 'wait_for 0 never 7' \
    'needs rest root')" "ok 1 *SKIP*not ok 2 - the time ran out*1..2?status 1"
is "STOP_AT_FAILURE ends the script at the wait" \
    "$(STOP_AT_FAILURE=1 outcome 'ok it wait_for 0 never 7' 'echo on' end)" \
    "$failure
status 1"
like "each wait has its own failed check" \
    "$(outcome 'wait_for 0 never 7 & wait_for 0 never 8; wait' end)" \
    "not ok 1 *not ok 2 *1..2?status 1"

is "with --may-expire, the call only returns 1" \
    "$(outcome 'wait_for --may-expire 0 never 7; echo $?' end)" "1
1..0
status 0"
is "a command that succeeds later keeps its variables" \
    "$(outcome 'n=0; f() { n=$((n + 1)); [ $n = 3 ]; }' \
    'wait_for 60 f; echo $? $n' end)" "0 3
1..0
status 0"
like "an inner wait does not extend the outer one" \
    "$(outcome 'f() { wait_for 600 true; false; }' 'wait_for 0 f' end)" \
    "not ok 1 - the time ran out: wait_for 0 f*status 1"
end
