#!/bin/sh
# test_ci.sh: tests/run counts results correctly, and a test fails for a
# sanitizer report in any lab.
. "$(dirname "$0")/../../common/lib.sh"

# ---- tests/run --------------------------------------------------------------

# counts NAME WANT STATUS SCRIPT: run a program and check the printed counts.
counts() {
	printf '#!/bin/sh\n%s\n' "$4" >"$T/program"
	chmod +x "$T/program"
	"$top/tests/run" -t 5 "$T/program" >"$T/counted" 2>&1
	is "tests/run counts $1" "$? $(tail -n 1 "$T/counted")" "$3 $2"
}
counts "the checks of a TAP program" \
    '2 passed, 0 failed' 0 'echo ok 1; echo ok 2; echo 1..2'
counts "a failed check of a TAP program" '1 passed, 1 failed' 1 \
    'echo ok 1; echo not ok 2; echo 1..2; exit 1'
counts "a TAP program without a plan as failed" \
    '1 passed, 1 failed' 1 'echo ok 1'
counts "a skipped check" '1 passed, 0 failed, 1 skipped' 0 \
    'echo ok 1; echo "ok 2 - x # SKIP none"; echo 1..2'
counts "the checks of libcheck" '3 passed, 0 failed' 0 \
    'echo "100%: Checks: 3, Failures: 0, Errors: 0"'
counts "failures and errors of libcheck" '1 passed, 2 failed' 1 \
    'echo "33%: Checks: 3, Failures: 1, Errors: 1"; exit 1'
counts "the numbers in a summary line" '5 passed, 1 failed' 1 \
    'echo "5 passed, 1 failed"; exit 1'
counts "a summary line after lines that look like TAP" '6 passed, 0 failed' 0 \
    'echo "ok a: fine"; echo "6 passed, 0 failed"'
counts "a program without output that exits with 0" \
    '1 passed, 0 failed' 0 'exit 0'
counts "a program without output that exits with 7" \
    '0 passed, 1 failed' 1 'exit 7'
counts "a program killed by a signal as failed" '2 passed, 1 failed' 1 \
    'echo ok 1; echo ok 2; echo 1..2; kill -9 $$'
counts "a program killed after its time limit as failed" \
    '0 passed, 1 failed' 1 'sleep 60'
must_fail "tests/run without a program exits with 64" 64 "$top/tests/run"

# Output after a failed check does not hide the check.
counts "an early failure before 299 passed checks" '299 passed, 1 failed' 1 \
    'echo cause before; echo not ok 1 - early; echo "# cause after"
    seq -f "ok %.0f" 2 300; echo 1..300; exit 1'
like "tests/run prints the output around a failed check" "$(cat "$T/counted")" \
    "*not ok 1 - early*cause before*cause after*"

# ---- reports of sanitizers --------------------------------------------------

# reported NAME WANT COMMANDS: run the commands as a test that uses lib.sh.
reported() {
	sh -c ". \"\$1\"; small_segments; $3; end" "$0" \
	    "$top/tests/common/lib.sh" >"$T/inner" 2>&1
	is "$1" "$? $(grep -c '^not ok.*sanitizer' "$T/inner")" "$2" ||
	    show "$T/inner"
}
# shellcheck disable=SC2016 # for the inner shell
report='echo "ERROR: AddressSanitizer: planted" >>"$RAFT_LAB/1.log"'
reported "a test with clean logs passes" "0 0" \
    "lab -n 1; raftlab down; lab -n 1"
reported "a test fails for a report in a lab that still runs" "1 1" \
    "lab -n 1; $report; lab -n 1"
reported "a test fails for a report in a lab that it has stopped" "1 1" \
    "lab -n 1; $report; raftlab down; lab -n 1"
end
