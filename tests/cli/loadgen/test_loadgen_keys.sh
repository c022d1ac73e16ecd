#!/bin/sh
# test_loadgen_keys.sh: a load warns before it writes among other keys, deletes
# only its own keys with --fresh, and reports reads that found no key.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
export RAFT_TIMEOUT=30s

load() { # COMMAND OPTIONS...
	loadgen "$@" --timeout 30s >"$T/out" 2>"$T/err"
}
count_errors() { # PATTERN
	grep -c -e "$1" "$T/err"
}
# Run the last command that loadgen has printed.
clean_up() {
	eval "$(sed -n 's/.*: \(raftctl .*\)/\1/p' "$T/err" | tail -n 1)"
}

# ---- without a prefix -------------------------------------------------------

load run --mix put=1 --keys 5 --ops 20
is "a load in an empty store gets no warning" "$(count_errors warning)" 0
raftctl del --all >/dev/null
raftctl put mine precious
load run --mix txn=1 --keys 5 --ops 50
like "a load without a prefix warns first" "$(head -n 1 "$T/err")" \
    '*leaves its keys among*--fresh*'
clean_up >/dev/null
is "the printed command deletes only its keys" "$(raftctl ls)" mine
raftctl put 00000003 invoice
load sweep --clients 1,2 --mix put=1 --keys 5 --ops 5
is "a sweep warns once" "$(count_errors overwrites)" 1
is "no command is printed if it would delete an older key" \
    "$(count_errors raftctl)" 0
raftctl del --range 0 1 >/dev/null
raftctl put 00000003 invoice
load run --mix get=1 --ops 1
is "a load of reads gets no such warning" "$(count_errors overwrites)" 0
load run --mix delete=1 --prefix p/ --ops 1
is "a load with a prefix gets no warning" "$(count_errors warning)" 0
load run --mix delete=1 --keys 3 --ops 1 --progress none
is "a script gets no warning if it overwrites nothing" "$(cat "$T/err")" ""
raftctl del 00000003 >/dev/null
for options in --values=text --values=random --mix=append=1 --watchers=1; do
	load run --keys 1500 --clients 50 --ops 3000 --dist seq $options \
	    --progress none
	load run --keys 1500 --ops 1 --watchers 1
	is "the keys of a load with $options get no warning" \
	    "$(count_errors warning)" 0
done
for value in 42 '42 apples' 1,5 ''; do
	raftctl put 00001400 "$value"
	load run --keys 1500 --ops 1 --dist seq --progress none
	is "a script is warned of the value '$value' among those keys" \
	    "$(count_errors 'overwrites existing keys such as 00001400')" 1
done
load run --keys 1500 --ops 1 --dist seq --progress json
ok "with --progress json, the warning is JSON" \
    jq_true -s '.[0].warning' "$T/err"
raftctl del --range 0 1 >/dev/null
raftctl put 00000003 invoice
raftctl group add --streams logs >/dev/null
raftctl -g logs append web hello >/dev/null
load run -g logs --mix produce=1 --keys 1 --ops 2
is "topics with other names get no warning" "$(count_errors warning)" 0
load run -g logs --mix produce=1 --keys 1 --ops 2 --progress none
is "a load warns about existing topics" "$(count_errors 'existing topics')" 1
must_fail "--fresh refuses a stream mix" 64 loadgen run --fresh --mix produce=1

# ---- with --fresh -----------------------------------------------------------

raftctl export >"$T/before"
is_unchanged() {
	raftctl export | cmp - "$T/before"
}

ok "run --fresh succeeds" load run --fresh --keys 2500 --ops 300 --clients 4 \
    --watchers 1 --mix put=1,get=1,insert=1,publish=1,lock=1
ok "its reads find their keys" jq_true '.absent == 0 and .by_op.get.ops > 0 and
    (.conditions.prefix | test("^loadgen/[0-9a-f]{16}/$"))' "$T/out"
ok "it leaves the store as it was" is_unchanged
load sweep --fresh --prefix p/ --clients 1,2 --keys 50 --ops 50
ok "all steps of a sweep use one prefix below --prefix" jq_true -s '
    all(.absent == 0) and (map(.conditions.prefix[:2]) == ["p/", "p/"])' "$T/out"
ok "the sweep leaves the store as it was" is_unchanged
must_fail "run --fresh fails on a full disk" 74 \
    loadgen run --fresh --keys 50 --ops 50 --hgrm /dev/full
ok "the failed run leaves the store as it was" is_unchanged

has_keys() {
	[ -n "$(raftctl ls loadgen/ | head -n 1)" ]
}
# Start a load that stays in its warm-up, and always has puts in flight.
start_load() {
	loadgen run --fresh --mix put=1 --keys 2000 --clients 8 --warmup 1h \
	    --timeout "$1" >"$T/out" 2>"$T/err" &
	pid=$!
	child $pid
	wait_for 30 has_keys
	prefix=$(sed -n 's/.*del --prefix //p' "$T/err")
}
for signal in INT TERM; do
	start_load 30s
	raftctl put "${prefix}00000001.txt" foreign
	kill -s $signal $pid
	wait $pid
	is "SIG$signal deletes the load's keys, but no other key of its prefix" \
	    "$? $(raftctl ls loadgen/)" "0 ${prefix}00000001.txt"
	raftctl del "${prefix}00000001.txt" >/dev/null
done

# The pause keeps the writes in flight until the server dies.
start_load 30s
raftlab pause 1
raftlab kill 1
raftlab start 1
kill $pid
wait $pid
like "after writes with an unknown outcome, the command is repeated" \
    "$? $(tail -n 1 "$T/err")" "0 *unknown outcome*raftctl del --prefix $prefix"
clean_up >/dev/null

start_load 1s
raftlab stop 1
kill $pid
wait $pid
is "a run that cannot clean up exits with 69" $? 69
raftlab start 1
like "it ends with the command that cleans up" "$(tail -n 1 "$T/err")" \
    "*clean up with: raftctl del --prefix $prefix"
clean_up >/dev/null
ok "that command restores the store" is_unchanged

# ---- the load that really ran -----------------------------------------------

load run -o text --mix get=1 --prefix none/ --ops 20 --connections 8
like "the text counts the reads that found no key" "$(cat "$T/out")" \
    '*20 of 20 reads (100%) found no key*--load*clients: 1,*connections: 1,*'
is "unused connections get a warning" "$(count_errors 'only 1 of 8 conn')" 1
load run -j --mix get=1 --prefix none/ --ops 20
is "with JSON, standard error has that count" "$(count_errors 'no key')" 1
like "the report has that count" "$(loadgen report -o - "$T/out")" \
    '*20 of 20 reads (100%) found no key*--load*'
load sweep --clients 1,2 --connections 2 --mix get=1 --prefix none/ --ops 5
is "each step of a sweep has that count" "$(count_errors 'no key')" 2
is "a sweep that uses its connections gets no warning" \
    "$(count_errors connections)" 0
load bench steady --servers 1 --mix get=1 --keys 300 --ops 300
is "a bench stores the keys that it reads" \
    "$(jq .absent "$T/out") $(count_errors 'no key')" "0 0"
load bench steady --servers 1 --mix get=1 --value-size 1M --ops 3
is "a bench does not store 100 gigabytes unasked" \
    "$(jq .absent "$T/out") $(count_errors 'no key')" "3 1"
load sweep --mix get=1 --prefix none/ --ops 1
is "the default sweep ends with 128 clients" \
    "$(jq -s '.[-1].sweep.at' "$T/out")" 128

end
