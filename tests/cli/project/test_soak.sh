#!/bin/sh
# test_soak.sh: tests/sim/soak, with a script in place of the simulator.
. "$(dirname "$0")/../../common/lib.sh"

export RAFTKIT_BUILD="$T/build" LOG="$T/log"
sim=$T/build/tests/sim/sim
mkdir -p "${sim%/*}"
# Seed 1010 fails, seed 2020 kills the simulator, and seed 3000 never ends.
cat >"$sim" <<'END'
#!/bin/sh
echo "$*" >>"$LOG"
case $2 in
1010..*)
	echo "FAILED seed 1010 at 1.5 s: two leaders"
	echo "replay: $0 --seed 1010 --profile beyond"
	echo "seeds 10 failed 1 hours 1"
	exit 1
	;;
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

ok "a search without a failure succeeds" "$soak" -j 2 -s 100 -t 0
is "each profile gets its own seeds" "$(sed 's/ --keep.*//' "$LOG" | sort)" \
    "--seeds 100..109 --profile normal
--seeds 110..119 --profile beyond
--seeds 120..129 --profile normal --set streams=1
--seeds 130..139 --profile gateways
--seeds 140..149 --profile jobs
--seeds 150..159 --profile admin
--seeds 160..169 --profile watches"
ok "each search begins with another seed" test \
    "$("$soak" -t 0 | grep '^first seed [0-9]')" != \
    "$("$soak" -t 0 | grep '^first seed [0-9]')"

must_fail "a failed seed fails the search" 1 "$soak" -j 1 -s 1000 -t 0
like "the search prints a command and continues" "$(cat "$T/out")" \
    "first seed 1000, *
FAILED seed 1010 at 1.5 s: two leaders
    $sim --seed 1010 --profile beyond # commit ?*
seeds 70 failed 1"

must_fail "a simulator that dies fails the search" 1 "$soak" -j 1 -s 2000 -t 0
like "the search prints the command of the batch" "$(cat "$T/out")" \
    "*died*$sim --seeds 2020..2029 --profile normal --set streams=1 # commit*
seeds 60 failed 1"

# A background job ignores SIGINT unless env(1) restores it.
env --default-signal=INT "$soak" -j 2 -s 3000 -t 600 >"$T/long" 2>&1 &
pid=$!
child $pid
ok "a long search passes its first round" \
    wait_for 60 grep -q '^--seeds 3070' "$LOG"
wait_for 60 test -s "$LOG.pids"
kill -s INT $pid
wait $pid
like "SIGINT ends the search with its totals" "$? $(tail -n 1 "$T/long")" \
    "130 seeds [1-9]* failed 0"
# shellcheck disable=SC2046 # words
ok "SIGINT ends the simulator and its child" \
    wait_for 60 gone $(cat "$LOG.pids")

end
