#!/bin/sh
# test_complete.sh: .ci/complete has every test, continues after a kill, and
# after a fix repeats only what has failed or is affected.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/project/tiny_tree.sh"

# ---- every test is in the complete run --------------------------------------

cd "$top" || exit 71
for step in $(.ci/step -l); do
	# The step "retest" has the scripts of a release.
	[ "$step" = retest ] || .ci/step -l "$step" | cut -f 1 |
	    sed "s/^/$step /"
done >"$T/checks"
missing_in() { # STEP-PATTERN <CHECKS
	grep -E "^($1) " "$T/checks" | cut -d ' ' -f 2 >"$T/listed"
	grep . >"$T/wanted" || echo "nothing to look for"
	grep -vxFf "$T/listed" "$T/wanted"
}
is "each test script is in the complete run" \
    "$(find tests -name 'test_*.sh' | missing_in 'check|rest|long')" ""
is "each unit test is in it" "$(find tests -name 'test_*.c' |
    sed 's|.*/\(.*\)\.c$|tests/unit/\1|' | missing_in 'check|rest')" ""
is "each fuzzer is in it" "$(find tests -name 'fuzz_*.c' |
    sed 's|.*/\(.*\)\.c$|\1|' | missing_in fuzz)" ""
is "each mutant is in the search" "$(cat tests/mutants/list/*.txt |
    grep -oE '^[0-9]+' | missing_in mutants)" ""
last_release=$(sed -n 's/^last_release=//p' .ci/step)
is "CI upgrades from the release that has the list" \
    "$(basename -s .txt tests/release/*.txt)" "$last_release"
ok "that release has an archive" test -s "tests/release/$last_release.tar.zst"
is "a script with checks and another name is in it, too" "$(
    find tests -type f -perm -u+x ! -name 'test_*' -exec grep -lx end {} + |
    while read -r script; do grep -q "$script\>" .ci/step || echo "$script"; done
)" ""
cd "$tree" || exit 71

# ---- a kill -----------------------------------------------------------------

stand_in tests/cli/a/test_1.sh "echo \$SEED >>$T/seeds"
stand_in tests/cli/a/test_2.sh \
    "[ ! -e $T/hang ] || { echo \$\$ >$T/pid; exec sleep 200; }"
stand_in tests/cli/a/test_3.sh "echo \$SEED >>$T/seeds; [ ! -e $T/fail ]"
commit
first=$(git rev-parse --short=8 HEAD)

row() { # print the table's line for the long tests, with single blanks
	grep '^long  ' "$T/out" | xargs
}
ran() {
	sed 's/.*_\(.*\)\.sh/\1/' "$T/ran" | xargs
	: >"$T/ran"
}
# Start a run, and wait until its first test has a result and the second hangs.
start_hanging() {
	rm -f "$T/pid"
	: >"$T/hang"
	: >"$T/progress"
	.ci/complete long >>"$T/progress" 2>&1 &
	run=$!
	child $run
	wait_for 60 test -s "$T/pid"
	wait_for 60 grep -q '^long: ok .*test_1' "$T/progress"
	rm "$T/hang"
}

start_hanging
must_fail "a second run at the same time is refused" 75 .ci/complete long
kill -s KILL $run
wait $run 2>/dev/null
kill "$(cat "$T/pid")"
must_fail "after a kill, the run is not complete" 1 .ci/complete -n long
is "the table shows what is missing" "$(row)" "long 3 1 0 2 never (2)"
is "-l names the missing checks" \
    "$(.ci/complete -l long | awk '$3 == "missing" { print $2 }' | xargs)" \
    "tests/cli/a/test_2.sh tests/cli/a/test_3.sh"
has_ended() {
	! pgrep -f "$tree/tests/run"
}
wait_for 60 has_ended
ran >/dev/null
ok "the same command continues" .ci/complete long
cp "$T/tap.out" "$T/out"
is "it runs only the missing checks" "$(ran)" "2 3"
is "the table is complete" "$(row)" "long 3 3 0 0"
ok "a complete run has nothing left to do" .ci/complete long
is "it runs nothing" "$(ran)" ""
is "each start has the same seed" "$(sort -u "$T/seeds")" 1

# ---- another commit ---------------------------------------------------------

echo '# changed' >>Makefile
must_fail "changed files are refused" 65 .ci/complete long
commit
start_hanging
kill $run
wait $run
ok "SIGTERM ends the running check" wait_for 60 gone "$(cat "$T/pid")"
must_fail "results from before a change of the Makefile do not count" 1 \
    .ci/complete -n long
is "the interrupted check has not failed, and the table names that commit" \
    "$(row)" "long 3 1 0 2 $first (2)"

: >"$T/fail"
must_fail "a failed check fails the run" 1 .ci/complete long
is "the table counts it" "$(row)" "long 3 2 1 0"
repeat=$(sed -n 's/^repeat: //p' "$T/out")
must_fail "the printed command repeats the failure" 1 sh -c "$repeat"
rm "$T/fail"
must_fail "a second try does not hide the failure" 1 .ci/complete long

second=$(git rev-parse --short=8 HEAD)
commit
must_fail "nor does a commit without a change" 1 .ci/complete long
like "the failure is still printed" "$(cat "$T/out")" "*FAILED  *test_3.sh*"

stand_in tests/cli/a/test_1.sh 'echo "ok 1 # SKIP no reason"; echo 1..1'
stand_in tests/cli/a/test_2.sh "echo >>Makefile"
commit
must_fail "a change of the files ends the run" 75 .ci/complete long
wait_for 60 has_ended
git checkout -q Makefile
.ci/complete -n long >"$T/out"
like "the table marks a failure on an earlier commit" "$(row)" "*$second! (1)"

stand_in tests/cli/a/test_2.sh true
commit
must_fail "a skip that is not allowed fails the run" 1 .ci/complete long
is "the table counts it as a failure" "$(row)" "long 3 2 1 0"

# ---- a fix ------------------------------------------------------------------

rm -r tests/cli
stand_in tests/cluster/etcd/test_etcd.sh true
stand_in tests/cluster/kafka/test_kafka.sh true
stand_in tests/cluster/backup/test_backup.sh 'grep -qs changed raftd/kafka/fix.c'
stand_in tests/cluster/kubernetes/test_pods.sh true
commit
broken=$(git rev-parse --short=8 HEAD)
must_fail "one of four subjects fails" 1 .ci/complete long
ran >/dev/null
commit raftd/kafka/fix.c
ok "after the fix, the run passes" .ci/complete long
cp "$T/tap.out" "$T/out"
is "it repeats the failed check, and the subject of the fix" "$(ran)" \
    "backup kafka"
is "the other subjects keep their results" "$(row)" "long 4 4 0 0 $broken (2)"
like "the earlier failure is named" "$(cat "$T/out")" \
    "*failed on $broken: long tests/cluster/backup/test_backup.sh*"

repeated_after() { # FILE
	commit "$1" && .ci/complete long >/dev/null && ran
}
is "a change of a page repeats no test" "$(repeated_after man/raftd.8)" ""
is "a change of a test repeats that test" \
    "$(repeated_after tests/cluster/etcd/test_etcd.sh)" etcd
commit raftd/operator/plan/plan.c
is "each change since a result counts" "$(repeated_after man/raftd.8)" pods
is "a change of the base library repeats all" \
    "$(repeated_after raftctl/lib/base/text.c)" "backup etcd kafka pods"
last=.build/complete/$(git rev-parse --short=8 HEAD)
mv "$last" "${last%/*}/12345678"
is "results of a commit that is gone do not count" \
    "$(repeated_after man/raftd.8)" "backup etcd kafka pods"

affected() { # STEP
	printf 'tests/cluster/%s/test_x.sh\n' etcd kafka security |
	    .ci/select -a HEAD^ "$1" | cut -d / -f 3 | xargs
}
commit raftd/kafka/api.c
is "the run over TLS is repeated for the changed subject" "$(affected tls)" kafka
is "all of make check-all is repeated" "$(affected rest)" "etcd kafka security"

# ---- an interrupted build ---------------------------------------------------

# Like make, this build reports a partial file before it deletes that file.
cat >build <<END
trap 'for i in 1 2 3; do echo deleting; sleep 0.2; done; rm $T/partial' TERM
sleep 200 &
: >$T/partial
wait
END
printf 'all: partial\npartial:\n\t@exec sh build\n' >>Makefile
commit
.ci/complete long >/dev/null 2>&1 &
run=$!
child $run
wait_for 60 test -e "$T/partial"
kill $run
wait $run
ok "an interrupted build can delete its partial files" \
    wait_for 20 test ! -e "$T/partial"
git checkout -q HEAD~ Makefile

# ---- mistakes ---------------------------------------------------------------

commit broken
must_fail "a failed build fails the run" 1 .ci/complete long
like "the run shows the cause" "$(cat "$T/out")" "*cannot compile*"
must_fail "an unknown step is a usage error" 64 .ci/complete nothing
end
