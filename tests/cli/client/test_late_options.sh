#!/bin/sh
# test_late_options.sh: raftctl accepts options after operands, but never treats
# a value as an option.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
lab -n 1
raftctl put k v

is "get accepts -j after the key" "$(raftctl get k -j | jq -r .value)" v
is "a late option takes its argument" \
    "$(raftctl get k --read stale -o fields | grep ^value)" value=v
is "the last option wins" "$(raftctl get -j k -o text)" v
is "late letters can be combined" "$(raftctl ls k -r0 | tr '\0' +)" k+
is "ls accepts -0 after the prefix" "$(raftctl ls k -0 | tr '\0' +)" k+
must_fail "put applies a late condition" 1 raftctl put k w --if-absent
raftctl put between --ttl 1h v
like "put accepts an option between its operands" \
    "$(raftctl ttl between)" '3[56]??'
ok "lock accepts options before the command" raftctl lock x -w 20s -- true
is "options after -- belong to the command" \
    "$(raftctl lock x -n -- printf %s -j --help)" -j--help
is "lease accepts a late option" "$(raftctl lease grant 1h --id 77)" 77
is "wait accepts a late option" "$(raftctl wait leader -j | jq .ok)" true
is "incr accepts a late option" "$(raftctl incr n -j | jq .value)" 1
is "elect --observe accepts a late option" \
    "$(raftctl elect --observe none -o fields | head -n 1)" name=none
is "complete lists late options" "$(raftctl complete get k --rea)" --read
is "complete lists no options for a value" "$(raftctl complete put k --)" ""

# ---- words that look like options -------------------------------------------

for word in -j --help --ttl=5s -- -1; do
	raftctl put k "$word"
	is "put stores the value $word" "$(raftctl get k)" "$word"
done
is "put with a command stores the value -j" \
    "$(raftctl put held -j -- raftctl get held)" -j
raftctl append t -j
is "append stores the value -j" "$(raftctl tail t)" -j
is "elect uses the value -n" "$(raftctl elect e -n -- sh -c \
    'raftctl elect --observe e | head -n 1' | jq -r .value)" -n
is "incr subtracts a negative number" "$(raftctl incr n -3 -j | jq .value)" -2
raftctl put -- -j 1
is "wait key waits for the key -j" "$(raftctl wait key -j; echo $?)" 0

# ---- errors -----------------------------------------------------------------

raftctl put k v
must_fail "a late option without its argument is an error" 64 \
    raftctl put k w --if-value
like "the error names the option" "$(cat "$T/err")" "*'--if-value' requires*"
must_fail "an unknown late option is an error" 64 raftctl put k w --none
must_fail "put without a value stores no option" 64 raftctl put k --ttl 5s
must_fail "get after -- has no options" 64 raftctl get -- k -j
must_fail "a command without -- keeps its options" 64 \
    raftctl lock x true --version
is "the errors change nothing" "$(raftctl get k)" v
end
