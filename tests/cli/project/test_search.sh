#!/bin/sh
# test_search.sh: .ci/search tries new seeds until its time is spent, and keeps
# its findings with the commands that repeat them.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/project/tiny_tree.sh"

# The clock of the search advances by ten seconds with each test.
mkdir "$T/bin"
cat >"$T/bin/date" <<END
#!/bin/sh
echo \$((\$(wc -l <"$T/ran") * 10))
END
chmod +x "$T/bin/date"
PATH=$T/bin:$PATH

for n in 1 2 3; do
	stand_in tests/cli/a/test_$n.sh \
	    "echo $n:\$SEED >>$T/seeds; [ \$SEED != 21 ]"
done
commit
seeds() {
	xargs <"$T/seeds"
	: >"$T/seeds"
}

ok "a search without findings succeeds" .ci/search -s 10 -t 20 long
is "each turn has the next check and seed, until the time is spent" \
    "$(seeds)" "1:10 2:11"

must_fail "a search with a finding fails" 1 .ci/search -s 20 -t 30 long
is "it continues the list, and neither stops at a finding nor tries it again" \
    "$(seeds)" "3:20 1:21 2:22"
like "it ends with the finding and its commit" "$(cat "$T/out")" \
    "*commit $(git rev-parse --short=8 HEAD)*FAILED*test_1.sh*1 findings in *"
must_fail "the printed command repeats the finding" 1 \
    sh -c "$(sed -n 's/^repeat: //p' "$T/out")"
is "it has the same check and seed" "$(seeds)" 1:21

commit other
must_fail "a finding outlasts its commit" 1 .ci/search -t 10 long
: >.build/search/findings
ok "a deleted finding is gone" .ci/search -t 10 long
is "each search has new seeds" "$(seeds | tr ' ' '\n' | cut -d : -f 2 |
    sort -u | wc -l)" 2

printf 'torture:\n\t@for i in 1 2; do echo torture >>%s; done\n' "$T/ran" \
    >>Makefile
ok "a search has several steps" .ci/search -t 80 torture long
is "each gets the same time" \
    "$(grep -E '^(long|torture) ' "$T/tap.out" | xargs)" \
    "long 4 turns, 40 seconds torture 2 turns, 40 seconds"

stand_in tests/cli/a/test_1.sh "echo \$\$ >$T/pid; exec sleep 200"
rm tests/cli/a/test_[23].sh
.ci/search long >"$T/stopped" 2>&1 &
search=$!
child $search
wait_for 60 test -s "$T/pid"
must_fail "a second search at the same time is refused" 75 .ci/search long
kill $search
wait $search
is "an interrupted search does not succeed, and has no finding" \
    "$? $(tail -n 1 "$T/stopped" | cut -d ' ' -f 1)" "130 0"
ok "it ends the running check" wait_for 60 gone "$(cat "$T/pid")"

: >broken
must_fail "a failed build ends the search" 70 .ci/search long
like "the search shows the cause" "$(cat "$T/out")" "*cannot compile*"
must_fail "an unknown step is a usage error" 64 .ci/search nothing
must_fail "so is a time with a unit" 64 .ci/search -t 8h
end
