#!/bin/sh
# test_ci.sh: tests/run counts results correctly, a test fails for a sanitizer
# report in any lab, and CI selects its shares and fails for skips.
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

# ---- the steps of CI --------------------------------------------------------

ci=$T/ci
mkdir -p "$ci/bin"
cp -R "$top/.ci" "$top/.gitignore" "$ci"
commit() { # FILE...: change the files, and commit everything
	for file; do
		echo changed >>"$ci/$file"
	done
	git -C "$ci" add -A && git -C "$ci" -c user.name=test \
	    -c user.email=test@example.org -c commit.gpgsign=false commit -qm x
}
git init -q "$ci" 2>/dev/null
commit

# step NAME STATUS: run a step whose make prints $T/counted and exits.
step() {
	printf '#!/bin/sh\ncase $* in *deps-*) exit ;; esac\n' >"$ci/bin/make"
	printf 'cat "%s"\nseq 200\nexit %s\n' "$T/counted" "$2" >>"$ci/bin/make"
	chmod +x "$ci/bin/make"
	PATH="$ci/bin:$PATH" "$ci/.ci/run" "$1"
}
must_fail ".ci/run exits with 1 if a step fails" 1 step long 1
like ".ci/run prints the failed check of the step" "$(cat "$T/out")" \
    "*long *1 failed*FAILED *not ok 1 - early*cause after*"

counts "a check that lacks a program as skipped" \
    '1 passed, 0 failed, 1 skipped' 0 \
    'echo ok 1; echo "ok 2 - backups # SKIP weed is missing"; echo 1..2'
must_fail ".ci/run fails for a skip that is not on its list" 1 step long 0
like ".ci/run names the test, the check and the cause" "$(cat "$T/out")" \
    "*long *1 failed*FAILED*/program: backups: weed is missing*"
echo 'other : weed is missing$' >>"$ci/.ci/skips.txt"
must_fail ".ci/run ignores the allowed skips of other steps" 1 step long 0
echo 'long : weed is missing$' >>"$ci/.ci/skips.txt"
ok ".ci/run accepts a skip on its list" step long 0
like ".ci/run prints an allowed skip" "$(cat "$T/tap.out")" \
    "*0 failed, 1 skipped*skipped: */program: backups: weed is missing*"
echo '3 passed, 0 failed, 2 skipped' >"$T/counted"
must_fail ".ci/run fails for skips without a name" 1 step long 0

unset CI
must_fail "the step clean fails for a changed file, also outside CI" 1 \
    step clean 0
commit
ok "the step clean passes for a clean tree" step clean 0

# ---- shares -----------------------------------------------------------------

share() { # COUNT
	seq 12 | sed 's/.*/check&\tcommon.c file&.c/' | "$ci/.ci/share" "$1"
}
first=$(share 3)
is "a share has its part of the checks" "$(echo "$first" | wc -l)" 4
git -C "$ci" -c user.name=test -c user.email=test@example.org \
    -c commit.gpgsign=false commit -q --amend -m y --date 2020-02-02T02:02:02
is "the same tree has the same share" "$(share 3)" "$first"
# With 40 trees, a given share is missing once in ten million runs.
for _ in $(seq 40); do
	commit other.c && share 3 >>"$T/shares"
	[ "$(sort -u "$T/shares" | wc -l)" -lt 12 ] || break
done
is "each check is in the share of some tree" \
    "$(sort -u "$T/shares" | wc -l)" 12
commit file1.c file2.c file5.c
is "a share has the checks of the changed files" \
    "$(share 3 | grep -cx 'check[125]')" 3
commit common.c
like "a change of all files at most doubles a share" "$(share 3 | wc -l)" '[5-8]'
end
