#!/bin/sh
# test_loadgen_keys.sh: a load refuses to change the keys and topics of users,
# deletes only its own keys with --fresh, and reports reads that found no key.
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
refuses() { # NAME OBJECT COMMAND OPTIONS...
	name=$1 object=$2
	shift 2
	load "$@" --ops 20 --progress none
	like "$name" "$? $(cat "$T/err")" "73 *would change the $object*--prefix ''*"
}
raftctl put 00000003 invoice
for mix in put=1 delete=1 append=1 'get=1 --load'; do
	# shellcheck disable=SC2086 # options
	refuses "a run with --mix $mix refuses to change a user's key" \
	    "key '00000003'" run --keys 5 --mix $mix
done
refuses "a sweep refuses, too" "key '00000003'" sweep --clients 1,2 --keys 5
refuses "a txn also writes the next key" "key '00000003'" run --keys 3 --mix txn=1
ok "a load of reads runs, also with watchers" \
    load run --mix get=1 --ops 1 --watchers 1
ok "a load with a prefix runs" load run --mix delete=1 --prefix p/ --ops 1
load run --mix delete=1 --keys 3 --ops 1 --progress none
is "a load of other keys runs in silence" "$? $(cat "$T/err")" "0 "
is "the user's key is unchanged" "$(raftctl get 00000003)" invoice
load run --mix delete=1 --keys 4 --dist seq --ops 4 --prefix ''
must_fail "an empty --prefix changes it" 1 raftctl get 00000003

raftctl append 00000002 order >/dev/null
refuses "a load does not publish to a user's topic" "key '00000002/" \
    run --keys 5 --mix publish=1
ok "a load that publishes nothing runs" load run --keys 5 --ops 1
raftctl del --prefix 00000002/ >/dev/null
raftctl put watched 'sixteen letters.'
refuses "watchers do not change a user's key" "key 'watched'" run --watchers 1
raftctl del watched >/dev/null

for options in --values=text --mix=append=1 --values=random --value-size=1 \
    --value-size=8 --mix=append=1 --watchers=1; do
	load run --keys 1500 --clients 50 --ops 3000 --dist seq $options
	ok "a load runs on the keys of a load with $options" \
	    load run --keys 1500 --ops 1 --watchers 1
done
raftctl put 00001400 "$(load run --values text --prefix t/ --keys 1 --load \
    --ops 1 && raftctl get t/00000000) and a note"
refuses "the whole value counts" "key '00001400'" run --keys 1500
for value in 42 '42 apples' 1,5 '1,5,' ''; do
	raftctl put 00001400 "$value"
	refuses "the value '$value' among those keys is a user's" \
	    "key '00001400'" run --keys 1500 --value-size 1
done
load run --keys 1400 --ops 1 --value-size 1
raftctl put 00001400 42
load run --keys 1400 --ops 1 --value-size 1
refuses "a later load of other keys does not adopt it" "key '00001400'" \
    run --keys 1500
raftctl del --all >/dev/null
raftctl put 00000003 invoice

raftctl group add --streams logs >/dev/null
raftctl -g logs append web hello >/dev/null
raftctl -g logs append 00000002 42 >/dev/null
for size in 256 1 256; do
	ok "a load of $size bytes runs next to other topics, and on its own" \
	    load run -g logs --mix produce=9,fetch=2,trim=1 --keys 2 --ops 300 \
	    --value-size $size
done
for mix in produce trim publish; do
	refuses "$mix refuses to change a user's topic" "topic '00000002'" \
	    run -g logs --mix $mix=1 --keys 3
done
load run -g logs --mix produce=1 --keys 1 --ops 200
raftctl -g logs append 00000000 invoice >/dev/null
refuses "trim does not delete a user's record in a topic of a load" \
    "topic '00000000'" run -g logs --mix trim=1 --keys 1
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
