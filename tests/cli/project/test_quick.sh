#!/bin/sh
# test_quick.sh: `make check` has a test of each program and subject, and says
# how many it leaves out.
. "$(dirname "$0")/../../common/lib.sh"

cd "$top" || exit 71
.ci/step -l check >"$T/quick"
.ci/step -l rest >"$T/rest"

subjects() {
	sed -E 's|^tests/[a-z]+/([a-z]+)/.*|\1|; s|^tests/([a-z]+)/.*|\1|' "$@" |
	    sort -u | xargs
}
is "each subject has a quick test" "$(subjects "$T/quick")" \
    "$(subjects "$T/quick" "$T/rest")"
for program in "$build"/bin/* raftlab; do
	program=${program##*/}
	ok "a quick test runs $program" sh -c "grep '\\.sh$' '$T/quick' |
	    xargs grep -E '(^|[ (	])$program [-a-z\"]' | grep -qv ':[ 	]*#'"
done
for test in cli/project/test_readme.sh sim/test_seeds.sh; do
	ok "$test is quick" grep -qx "tests/$test" "$T/quick"
done

# Print the commands of make, without installing or building anything.
MAKEFLAGS= make -n -o deps-quick check B=none COMMIT= MAKE=: >"$T/commands"
left=$(wc -l <"$T/rest")
like "make check counts the tests that it leaves out" "$(cat "$T/commands")" \
    "*tests/run *-n 'left $left of $((left + $(wc -l <"$T/quick"))) tests to*"
is "tests/run prints that before its count" \
    "$(tests/run -n 'left 1' /bin/true | tail -n 2 | xargs)" \
    "left 1 1 passed, 0 failed"

# ---- the choice -------------------------------------------------------------

mkdir -p "$T/tree/tests/a" "$T/tree/tests/b" "$T/tree/tests/unit/a"
cp tests/times "$T/tree/tests"
cd "$T/tree" || exit 71
touch tests/a/fast.sh tests/a/new.sh tests/a/slow.sh tests/b/best.sh \
    tests/b/worst.sh tests/unit/a/test_x.c
echo '# check: wanted' >tests/a/wanted.sh
echo '# check-all: needs fish' >tests/b/fish.sh
echo '5 tests/a/deleted.sh
80 tests/b/worst.sh' >tests/times.txt
git init -q . 2>/dev/null && git add -A
tests/times update <<'END'
ok      tests/a/fast.sh (3 passed) 1s
ok      tests/a/slow.sh (3 passed, 1 skipped) 30s
FAILED  tests/b/worst.sh (0 passed, 1 failed, status 1) 0s
ok      tests/a/wanted.sh (3 passed) 40s
ok      tests/b/best.sh (3 passed) 20s
ok      tests/b/fish.sh (3 passed) 0s
ok      tests/unit/test_x (3 passed) 2s
END
names() { # MODE
	tests/times "$1" tests/?/*.sh .build/gcc/tests/unit/test_x |
	    sed 's|.*/||; s/\.sh$//' | xargs
}
is "the slowest test starts first" "$(names all)" \
    "worst wanted slow best new test_x fast fish"
is "quick are the fast, new and wanted tests, and the best of a slow subject" \
    "$(names quick)" "wanted best new test_x fast"
ok "an update forgets a deleted test" sh -c '! grep deleted tests/times.txt'
end
