#!/bin/sh
# test_mutants.sh: the verdicts of tests/mutants/run, in a tiny tree.
. "$(dirname "$0")/../../common/lib.sh"

# The tree's only source sets shell variables.  Its "programs" are scripts that
# consist of this source and a test.  They log their runs and links.
tree=$T/tree
mkdir -p "$tree/tests/mutants/list" "$tree/tests/unit" "$tree/tests/script" \
    "$tree/tests/sim/gateways" "$tree/tests/cli" "$tree/src"
cd "$tree" || exit 71
cp "$top/tests/run" tests
cp "$top/tests/mutants/run" "$top/tests/mutants/apply" tests/mutants
unset MAKEFLAGS
export LOG="$T/log"
cat >Makefile <<'END'
B = .build/gcc
LINK = mkdir -p $(@D); echo link $(@F) >>$$LOG; \
	{ echo '\#!/bin/sh'; cat $^; } >$@; chmod +x $@
.SECONDARY:
all: $(B)/bin/tool
$(B)/bin/tool: $(B)/src/a.o
	$(LINK)
$(B)/tests/sim/sim: $(B)/src/a.o tests/sim/main.c
	$(LINK)
$(B)/%.o: %.c src/a.h
	mkdir -p $(@D); cat src/a.h $< >$@.new; sh -n $@.new && mv $@.new $@
$(B)/tests/%: $(B)/src/a.o tests/%.c
	$(LINK)
END
echo 'header=good' >src/a.h
echo 'fault=none' >src/a.c
echo 'echo "run unit $fault" >>$LOG
[ $fault != hang ] || exec sleep 600
[ $fault != tap ] || { echo "not ok 1"; echo 1..1; exit 0; }
[ $fault != unit ] && [ $header = good ] && [ -n "$CK_DEFAULT_TIMEOUT" ]' \
    >tests/unit/test_unit.c
echo 'echo "run red $fault" >>$LOG; false' >tests/unit/test_red.c
echo 'echo "ok 1 # SKIP no right"; echo 1..1' >tests/unit/test_skip.c
echo '[ $fault != scenario ]' >tests/script/script.c
echo true | tee tests/script/random.c >tests/script/explore.c
printf '#!/bin/sh\n. $RAFTKIT_BUILD/bin/tool\n[ $fault != tool ]\n' \
    >tests/cli/test_tool.sh
chmod +x tests/cli/test_tool.sh
: >tests/sim/gateways/world.c
# The seed with the number in $fault fails, and seed 666 always fails.
cat >tests/sim/main.c <<'END'
echo "sim $fault $*" >>$LOG
[ $fault != crash ] || exit 70
n=0
for seed in $(seq "${2%..*}" "${2#*..}"); do
	n=$((n + 1))
	[ $seed = $fault ] || [ $seed = 666 ] || continue
	echo "FAILED seed $seed at 1.5 s: two leaders"
	echo "replay: $0 --seed $seed"
	echo "seeds $n failed 1 hours 1"
	exit 1
done
echo "seeds $n failed 0 hours 1"
END
mutant() { # NUMBER FAULT TESTS
	printf '%s text | %s\nsrc/a.c\n-fault=none\n+fault=%s\n' "$1" "$3" "$2"
}
{
	mutant 1 unit test_unit
	mutant 2 tap test_unit
	mutant 3 unit test_red
	mutant 4 tap test_red
	mutant 5 '(' test_unit
	mutant 6 tool tests/cli/test_tool.sh
	printf '7 text | test_unit\nsrc/a.h\n-header=good\n+header=bad\n'
	printf 'src/a.c\n-fault=none\n+fault=a\n'
	mutant 8 harmless test_unit
	mutant 9 harmless test_unit
	mutant 10 scenario test_skip
	mutant 11 hang test_unit
	mutant 20 3 sim
	mutant 21 6 world
	mutant 22 3 'test_unit sim'
	mutant 23 crash sim
	mutant 24 50 sim
	mutant 25 52 sim
	mutant 26 harmless sim
} >tests/mutants/list/all.txt
cat >tests/sim/kept <<'END'
# A comment.
24 --seed 50 --set a=1
25 --seed 50 --profile beyond
26 --seed 666
END

# Run mutants, and print the exit status and the results without their times.
verdicts() { # ARGUMENT...
	: >"$LOG"
	tests/mutants/run "$@" >"$T/out" 2>"$T/err"
	echo "status $?" >>"$T/out"
	cut -f 1-3,5- "$T/out" | tr '\t' ' '
}
logged() { # PATTERN
	grep -c -- "$1" "$LOG"
}

ok "apply accepts the lists" tests/mutants/apply -c
is "apply lists the changed files" \
    "$(tests/mutants/apply -l | grep '^7' | tr '\t' :)" \
    "7:text:tests/unit/test_unit.c:src/a.h src/a.c"

is "a failed check kills a mutant, whatever the exit status" \
    "$(verdicts 1 2)" "1 killed tests/unit/test_unit - text
2 killed tests/unit/test_unit - text
mutants 2 killed 2 undecided 0 failed 0
status 0"
is "the test runs once without a mutant" "$(logged 'run unit none')" 1
is "only this test is linked, once and then for each mutant" \
    "$(logged '^link') $(logged '^link test_unit')" "3 3"

is "a test that always fails kills nothing, and no mutant affects the next" \
    "$(verdicts -l 3 4 5 6 7 8 9 10)" \
    "3 BROKEN tests/unit/test_red - text (fails without the mutant)
4 BROKEN tests/unit/test_red - text (fails without the mutant)
5 BROKEN tests/unit/test_unit - text (cannot be applied or built)
6 killed tests/cli/test_tool - text
7 killed tests/unit/test_unit - text
8 SURVIVED - - text
9 SURVIVED - - text
10 SURVIVED - - text (tests/unit/test_skip skipped checks)
mutants 8 killed 2 undecided 0 failed 6
status 1"
is "a failure without a mutant is remembered" "$(logged 'run red none')" 1

is "without -l, the scenarios and the simulator follow" \
    "$(verdicts -n 5 10 21 22)" "10 killed tests/script/script - text
21 SURVIVED - - text
22 killed tests/sim/sim 3 text (seed 3: two leaders)
mutants 3 killed 2 undecided 0 failed 1
status 1"

# On a slow machine, the run without the mutant could reach the limit, too.
# Remove the limit for that run.
cp tests/run tests/real-run
printf '#!/bin/sh\ncase $3 in */plain/*) shift 2 ;; esac
exec tests/real-run "$@"\n' >tests/run
like "a time limit is reported as such" "$(verdicts -t 1 11)" \
    "11 timeout tests/unit/test_unit *status 0"
cp tests/real-run tests/run

is "with -l, a search without a failure leaves the mutant undecided" \
    "$(verdicts -l -n 5 20 21 24 25)" \
    "20 killed tests/sim/sim 3 text (seed 3: two leaders)
21 undecided tests/sim/sim 5 text
24 killed tests/sim/sim 1 text (seed 50: two leaders)
25 killed tests/sim/sim 3 text (seed 52: two leaders)
mutants 4 killed 3 undecided 1 failed 0
status 0"
is "the search has the listed profile, or the options of the kept seed" \
    "$(sed -n '/^sim none/d; s/^sim [0-9]* \(.*\) --quiet.*/\1/p' "$LOG")" \
    "--seeds 1..5
--seeds 1..5 --profile=gateways
--seed 50 --set a=1
--seed 50 --profile beyond
--seeds 51..54 --profile=normal --profile beyond"

is "the simulator excuses no other test, and its own faults kill nothing" \
    "$(verdicts -l -n 5 22 23 26)" "22 SURVIVED - - text
23 BROKEN tests/sim/sim 0 text (no result, status 70)
26 BROKEN tests/sim/sim 1 text (fails without the mutant: --seed 666)
mutants 3 killed 0 undecided 0 failed 3
status 1"

is "-r reports a kept seed that passes with its fault, and no other" \
    "$(verdicts -l -r -n 5 24 25 | grep -v killed)" \
    "25 STALE tests/sim/sim 3 text (kept seed 50: renew it with seed 52: two leaders)
status 1"
printf '24 --seed 7\n1 --seed 1\n' >>tests/sim/kept
is "neither another seed nor a unit test excuses it" \
    "$(verdicts -l -r -n 5 1 24 | grep -c '^[0-9]* STALE .* no later seed fails')" 2
sed -i '5,$d' tests/sim/kept

must_fail "an unknown mutant is refused" 64 tests/mutants/run 1 99

printf '99 --seed 1\n--seed 1\n' >>tests/sim/kept
must_fail "apply refuses kept seeds without a mutant" 1 tests/mutants/apply -c
is "apply names their lines" "$(cat "$T/out")" \
    "tests/sim/kept:5: no such mutant as 99
tests/sim/kept:6: not MUTANT --seed N [OPTION...]"

end
