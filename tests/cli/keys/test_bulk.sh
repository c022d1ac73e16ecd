#!/bin/sh
# test_bulk.sh: import, append and del send several writes at a time, and still
# apply them once, in order, and only up to the first failure.
# no-tls: the proxy connects Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "bulk commands" "python3-msgpack is missing"
	end
fi
export RAFT_TIMEOUT=60s
cd "$T" || exit 71
proxies=0

# Start a proxy at $far, whose output is in the file $seen.
proxy() { # FAULT
	proxies=$((proxies + 1))
	far=unix:$T/$proxies.sock seen=$proxies.seen server=$(client_of 1)
	"$python" "$top/tests/cli/keys/order_proxy.py" "$1" "${far#unix:}" \
	    "${server#unix:}" >"$seen" &
	child $!
	wait_for 30 test -S "${far#unix:}"
}
as_keys() { # PREFIX [FIELDS]
	awk -v p="$1" -v more="${2-}" '{
		printf "{\"key\":\"%s%06d\",\"value\":\"%s\"%s}\n",
		    p, NR, $0, more
	}'
}
# Print how many keys exist, and if each was written once, in their order.
history_of() { # PREFIX
	raftctl ls -j "$1" | jq -sr '"\(length) \(all(.version == 1) and
	    (map(.mod_rev) | . == sort))"'
}
entries_of() { # TOPIC
	raftctl get --prefix --values "$1/" | cksum
}
has_keys() { # PREFIX COUNT
	[ "$(raftctl ls --count "$1")" = "$2" ]
}

lab -n 1 -- --value-max 64K --client-output 4M
seq 12000 >lines
head -n 3000 lines >few

for fault in swap lose mute; do
	proxy $fault
	raftctl -s "$far" append $fault <lines
	is "append stores each line once and in order after a $fault" \
	    "$? $(grep -cx $fault "$seen") $(entries_of $fault)" \
	    "0 1 $(cksum <lines)"
	proxy $fault
	is "del counts each key once after a $fault" \
	    "$(raftctl -s "$far" -j del --prefix $fault/ | jq .deleted) $(
	    grep -cx $fault "$seen") $(raftctl ls --count $fault/)" "12000 1 0"
	proxy $fault
	as_keys $fault/ <few >keys
	raftctl -s "$far" import keys
	is "import stores each key once and in order after a $fault" \
	    "$? $(grep -cx $fault "$seen") $(history_of $fault/)" \
	    "0 1 3000 true"
done

proxy end
must_fail "append exits with 3 if a round has an unknown outcome" 3 \
    raftctl -t 8s -s "$far" append end <lines
sed -n 's/.* \([0-9]*\) lines were.* to \([0-9]*\) is unknown/\1 \2/p' \
    "$T/err" >range
read -r least most <range
stored=$(raftctl ls --count end/)
ok "its report covers all lines that may be stored" \
    test "$least" -lt "$stored" -a "$stored" -le "$most"

# ---- failures within a round ------------------------------------------------

for size in 70000 700000; do
	{ cat few; printf "%${size}s\n" x; cat few; } >bad
	must_fail "append stops at a line of $size bytes" 64 \
	    raftctl append a$size <bad
	like "it reports where to continue" "$(cat "$T/err")" \
	    '*3000 lines were appended; line 3001 and later lines are missing'
	is "it stores no later line" "$(entries_of a$size)" "$(cksum <few)"
	{ as_keys i$size/ <bad | head -n 3500; echo invalid; } >keys
	must_fail "import stops at a value of $size bytes" 64 \
	    raftctl import keys
	like "it reports where to continue" "$(cat "$T/err")" \
	    '*3000 keys were stored; keys on line 3001 and later may be missing'
	is "it stores no later key" "$(history_of i$size/)" "3000 true"
done

# ---- what import must not send together -------------------------------------

head -n 300 lines | as_keys twice/ >keys
is "import compares a repeated key with its earlier value" \
    "$({ cat keys keys; sed 's/"}/x"}/' keys; cat keys; } | raftctl -j import |
    jq -c '[.added, .unchanged, .changed]')" '[300,300,600]'
head -n 5000 lines | as_keys leased/ ',"lease":"7","remaining_ms":900000' |
    raftctl import
is "keys of one lease fill a new lease before they get another" \
    "$(raftctl ls -j leased/ |
    jq -sc 'group_by(.lease) | map(length) | sort')" \
    '[904,4096]'

mkfifo input
raftctl import <input &
child $!
exec 3>input
head -n 300 lines | as_keys slow/ >&3
ok "import stores full batches while its input pauses" \
    wait_for 60 has_keys slow/ 256
exec 3>&-
ok "it stores the rest at the end" wait_for 60 has_keys slow/ 300

# The large values come first in a round of many reads.
yes "$(printf %30000s x)" | head -n 400 | as_keys wide/b | raftctl import
for prefix in wide/a wide/b; do
	head -n 2048 lines | as_keys $prefix
done >keys
is "import replaces long values that follow many short ones" \
    "$(raftctl -j import keys | jq -c '[.added, .changed]')" '[3696,400]'

# ---- below feature level 17 -------------------------------------------------

stop_labs
lab -n 1 -- --level-max 16
proxy none
raftctl -s "$far" append old <lines
is "append works at feature level 16" "$? $(entries_of old)" "0 $(cksum <lines)"
ok "it tries only one round" test "$(grep -cx append "$seen")" -le 20
end
