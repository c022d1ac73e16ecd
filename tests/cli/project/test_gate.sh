#!/bin/sh
# test_gate.sh: .ci/run selects the checks for a change, fails for skips, and
# stops at the first step that fails.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/project/tiny_tree.sh"

# ---- the rules --------------------------------------------------------------

stale=
for subject in $(awk '!/^#/ {
	for (i = /^\t/ ? 1 : FILENAME ~ /gate/ ? 4 : 3; i <= NF; i++)
		print $i
}' .ci/gate.txt .ci/affects.txt | grep -vxE 'own|long'); do
	set -- "$top/$subject"*
	[ -e "$1" ] || stale="$stale $subject"
done
is "each subject is the beginning of a path" "$stale" ""
is "the gate begins with lint and make check" \
    "$(.ci/step -l | head -n 2 | xargs)" "lint check"

# ---- the tests of every change ----------------------------------------------

tests_of_every_change() (
	cd "$top" || exit
	find tests -name 'test_*.sh' -exec grep -L '^# long: ' {} +
	find tests/unit -name 'test_*.c' | sed 's|.*/\(.*\)\.c$|tests/unit/\1|'
	grep -l '^main(' tests/crash/*.c tests/script/*.c | sed 's/\.c$//'
)
commit
is "even without a change, the gate runs each test of make check-all once" "$(
    for step in check rest; do
	"$top/.ci/step" -l $step | .ci/select HEAD $step
    done | sort)" "$(tests_of_every_change | sort)"

# ---- the long tests of a subject --------------------------------------------

"$top/.ci/step" -l long | cut -f 1 | LC_ALL=C sort >"$T/long"
while read -r test; do
	stand_in "$test" true
done <"$T/long"
commit tests/cluster/kubernetes/node.sh

# Print the long tests that are selected for a change of the files.
selected() { # FILE...
	commit "$@" && .ci/run -n -b HEAD^ long | cut -d ' ' -f 2
}

# Plant a fault in FILE that only TEST finds.
planted() { # NAME FILE TEST
	stand_in "$3" "! grep -s fault $2"
	commit
	mkdir -p "${2%/*}" && echo fault >"$2"
	must_fail "a fault in $1 fails the gate" 1 .ci/run -b HEAD long
	like "the gate prints the test, and how to repeat it" "$(cat "$T/out")" \
	    "*FAILED  $3 *repeat: SEED=1 .ci/step long $3*"
	rm "$2"
}
planted "the operator" raftd/operator/plan/plan.c \
    tests/cluster/kubernetes/test_operator.sh
planted "a runbook" man/raftkit-recovery.7 \
    tests/cluster/runbooks/test_runbooks.sh
planted "the Kafka gateway" raftd/kafka/records/produce.c \
    tests/cluster/kafka/test_kafka_exactly_once.sh
is "a change of the Kafka gateway selects all its long tests" \
    "$(selected raftd/kafka/api.c | grep /kafka/)" "$(grep /kafka/ "$T/long")"
selected raftd/host/host.c >"$T/selected"
is "a change of the host selects the tests of failover and storage" \
    "$(grep -E '/(failover|storage)/' "$T/selected")" \
    "$(grep -E '/(failover|storage)/' "$T/long")"
is "it selects neither pods nor runbooks" \
    "$(grep -E 'kubernetes|runbooks' "$T/selected")" ""
is "a changed test selects only itself" \
    "$(selected tests/cluster/kubernetes/test_pods.sh | grep kubernetes)" \
    tests/cluster/kubernetes/test_pods.sh
is "a changed helper selects the tests of its folder" \
    "$(selected tests/cluster/kubernetes/node.sh | grep kubernetes)" \
    "$(grep cluster/kubernetes "$T/long")"

# ---- the beginning of a change ----------------------------------------------

has_runbooks() { # FOLDER
	"$1/.ci/run" -n long | grep -c test_runbooks
}
now=$(date +%s)
hours_later() { # HOURS FILE
	GIT_COMMITTER_DATE="$((now + $1 * 3600)) +0000" commit "$2"
}
is "without an older commit, everything has changed" "$(has_runbooks .)" 1
hours_later 10 man/raftkit-setup.7
hours_later 12 other
is "a change has the commits of three hours" "$(has_runbooks .)" 1
git clone -q . "$T/clone"
is "a fresh clone gets the same checks" "$("$T/clone/.ci/run" -n long)" \
    "$(.ci/run -n long)"
echo changed >>"$T/clone/other"
is "in a clone with new work, only that work counts" \
    "$(has_runbooks "$T/clone")" 0
hours_later 14 other
is "older commits do not count" "$(has_runbooks .)" 0
must_fail "an unknown base is an error" 66 .ci/run -b nothing long

# ---- shares -----------------------------------------------------------------

echo 'example * 3' >>.ci/gate.txt
commit
share() {
	seq 12 | sed 's/.*/check&\tcommon.c file&.c/' | .ci/select HEAD^ example
}
first=$(share)
is "a share has its part of the checks" "$(echo "$first" | wc -l)" 4
git commit -q --amend -m y --date 2020-02-02T02:02:02
is "the same tree has the same share" "$(share)" "$first"
# With 40 trees, a given share is missing once in ten million runs.
for _ in $(seq 40); do
	commit other && share >>"$T/shares"
	[ "$(sort -u "$T/shares" | wc -l)" -lt 12 ] || break
done
is "each check is in the share of some tree" \
    "$(sort -u "$T/shares" | wc -l)" 12
commit file1.c file2.c file5.c
is "a share has the checks of the changed files" \
    "$(share | grep -cx 'check[125]')" 3
commit common.c
like "a change of all files at most doubles a share" "$(share | wc -l)" '[5-8]'

# ---- budgets ----------------------------------------------------------------

printf 'budget slow 30\nslow * - common.c\n' >>.ci/gate.txt
seq -f '10 check%.0f' 5 >>tests/times.txt
slow() { # [OPTION]
	seq 5 | sed 's/.*/check&\tfile&.c/' |
	    .ci/select "$@" HEAD^ slow 2>"$T/err" | xargs
}
commit common.c file4.c
like "a budget limits the checks, and keeps a changed one" \
    "$(slow | wc -w) $(slow)" '3 *check4*'
like "the gate says what it leaves out" "$(cat "$T/err")" \
    'slow: 2 checks exceed the budget*'
is "the release check has no budget" "$(slow -a | wc -w)" 5

# ---- mutants ----------------------------------------------------------------

mutants() {
	for n in $(seq 30); do
		printf '%s\tcommon.c file%s.c\n' "$n" $((n % 10))
	done | .ci/select HEAD^ mutants | sort -n | xargs
}
commit other
is "no mutant runs if its files have not changed" "$(mutants)" ""
commit file4.c
is "the mutants of a changed file run" "$(mutants)" "4 14 24"
commit common.c
is "no more than their budget run" "$(mutants | wc -w)" 8

# ---- results ----------------------------------------------------------------

rm -r tests/*/
test=tests/cli/one/test_one.sh
gate() { # COMMANDS [STEP...]
	stand_in $test "$1"
	shift
	: >"$T/ran"
	.ci/run -b HEAD "$@"
}
commit
must_fail ".ci/run exits with 1 if a step fails" 1 gate \
    'echo not ok 1 - early; echo "# cause"; seq -f "ok %.0f" 2 300; echo 1..300' \
    long clean
like "it prints the failed check, and runs no further step" "$(cat "$T/out")" \
    "*long *1 failed*FAILED *not ok 1 - early*cause*299 passed, 1 failed"

echo 'a.c:1: too long' >findings
must_fail "a finding of lint fails the gate" 1 gate true lint long
like "the gate prints it, and runs no test" "$(cat "$T/out" "$T/ran")" \
    "*a.c:1: too long*0 passed, 1 failed"
mv findings broken
must_fail "a failed build fails the gate" 1 gate true long
like "the gate prints the end of its output" "$(cat "$T/out")" "*cannot compile*"
rm broken

ok "uncommitted changes pass the gate" \
    gate 'echo ok 1; echo 1..1' long clean
must_fail "a test that leaves a file in the tree fails the gate" 1 \
    gate "echo >$tree/litter; echo ok 1; echo 1..1" long clean
like "the gate names the file" "$(cat "$T/out")" "*FAILED  clean*litter*"
rm litter

skips='echo ok 1; echo "ok 2 - backups # SKIP weed is missing"; echo 1..2'
must_fail ".ci/run fails for a skip that is not on its list" 1 gate "$skips" long
like ".ci/run names the test, the check and the cause" "$(cat "$T/out")" \
    "*long *1 failed*FAILED*$test: backups: weed is missing*"
echo 'other : weed is missing$' >>.ci/skips.txt
must_fail ".ci/run ignores the allowed skips of other steps" 1 gate "$skips" long
echo 'long : weed is missing$' >>.ci/skips.txt
ok ".ci/run accepts a skip on its list" gate "$skips" long
like ".ci/run prints an allowed skip" "$(cat "$T/tap.out")" \
    "*0 failed, 1 skipped*skipped: $test: backups: weed is missing*"
must_fail ".ci/run fails for skips without a name" 1 \
    gate 'echo 3 passed, 0 failed, 2 skipped' long

sed -i 's|@tests/run .*|@echo 1 passed, 0 failed|' Makefile
must_fail ".ci/run fails if a step leaves out a check" 1 gate true long
like "it names the check" "$(cat "$T/out")" "*no result for $test*"
rm $test
must_fail ".ci/run fails if a step has no checks at all" 70 .ci/run long
end
