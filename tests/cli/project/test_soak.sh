#!/bin/sh
# test_soak.sh: tests/sim/soak, with a script in place of the simulator.
. "$(dirname "$0")/../../common/lib.sh"

export RAFTKIT_BUILD="$T/a build" LOG="$T/log" TMPDIR="$T/a tmp"
sim=$RAFTKIT_BUILD/tests/sim/sim
mkdir -p "${sim%/*}" "$TMPDIR"
# The real simulator has no profile "future".  Seed 1013 fails, seed 2020 kills
# the simulator, seed 3000 never ends, and seed 4005 depends on earlier seeds.
cat >"$sim" <<'END'
#!/bin/sh
[ "$1" != --profiles ] || exec printf '%s\n' normal beyond future
echo "$*" >>"$LOG"
fails() { # SEED PROFILE TEXT
	echo "FAILED seed $1 at 1.5 s: $3"
	echo "replay: $0 --seed $1 --profile $2"
	echo "seeds 10 failed 1 hours 1"
	exit 1
}
case $2 in
1010..* | 1013) [ "$4" != beyond ] || fails 1013 beyond "two leaders" ;;
4000..*) fails 4005 normal "two runs differ: trace 1 and 2" ;;
2020..*) kill -s KILL $$ ;;
3000..*)
	sleep 600 &
	echo $$ $! >"$LOG.pids"
	wait
	;;
esac
echo "seeds 10 failed 0 hours 1"
END
chmod +x "$sim"
soak=$top/tests/sim/soak
printed() { # print the command of the last search
	sed -n 's/^    //p' "$T/out"
}

ok "a search without a failure succeeds" "$soak" -j 2 -s 100 -t 0
is "each profile that the simulator lists gets its own seeds" \
    "$(sed 's/ --keep.*//' "$LOG" | sort)" \
    "--seeds 100..109 --profile normal
--seeds 110..119 --profile beyond
--seeds 120..129 --profile future
--seeds 130..139 --profile normal --set streams=1"
ok "each search begins with another seed" test \
    "$("$soak" -t 0 | grep '^first seed [0-9]')" != \
    "$("$soak" -t 0 | grep '^first seed [0-9]')"

must_fail "a failed seed fails the search" 1 "$soak" -j 1 -s 1000 -t 0
like "the search prints a command and continues" "$(cat "$T/out")" \
    "first seed 1000, *
FAILED seed 1013 at 1.5 s: two leaders
    '$sim' --seed 1013 --profile beyond # commit ?*
seeds 40 failed 1"
must_fail "the command repeats the failure" 1 sh -c "$(printed)"

must_fail "a run that differs fails the search" 1 "$soak" -j 1 -s 4000 -t 0
must_fail "the command repeats it after the earlier seeds" 1 sh -c "$(printed)"

must_fail "a simulator that dies fails the search" 1 "$soak" -j 1 -s 2000 -t 0
like "the search prints the command of the batch" "$(cat "$T/out")" \
    "*died*'$sim' --seeds 2020..2029 --profile future --keep-going 10 # commit*
seeds 30 failed 1"

# A background job ignores SIGINT unless env(1) restores it.
env --default-signal=INT "$soak" -j 2 -s 3000 -t 600 >"$T/long" 2>&1 &
pid=$!
child $pid
ok "a long search passes its first round" \
    wait_for 60 grep -q '^--seeds 3070' "$LOG"
ok "a simulator runs" wait_for 60 test -s "$LOG.pids"
kill -s INT $pid
wait $pid
like "SIGINT ends the search with its totals" "$? $(tail -n 1 "$T/long")" \
    "130 seeds [1-9]* failed 0"
# shellcheck disable=SC2046 # words
ok "SIGINT ends the simulator and its child" \
    wait_for 60 gone $(cat "$LOG.pids")

echo '#!/bin/sh' >"$sim"
must_fail "a simulator without profiles fails the search" 70 "$soak" -t 0

end
