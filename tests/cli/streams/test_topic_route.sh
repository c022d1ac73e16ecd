#!/bin/sh
# test_topic_route.sh: without -g, raftctl finds the topics of Kafka.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "topics without -g" "python3-msgpack is missing"
	end
fi
export RAFT_TIMEOUT=30s
echo "uid:$(id -u) admin" >"$T/access"
lab -n 1 -- --access "$T/access"
cd "$T" || exit 71
raftctl group add --streams a b >out
number() { raftctl -g "$1" status -j | jq .group; }
a=$(number a) b=$(number b)
call() { # GROUP METHOD PARAMS
	RAFT_WHO=raftd RAFT_GROUP=$1 "$python" "$top/tests/common/rpc.py" \
	    "$(client_of 1)" call "$2" "$3" >out
}
record() { call 1 put "[\"raftkit/topics/$1\", \"0 0 $2\"]"; } # TOPIC LAYOUT
printed() { raftctl "$@" 2>&1 | xargs; }
requests() {
	raftctl --explain "$@" 2>&1 >/dev/null | sed -n 's/ took .*//p' | xargs
}
has_line() { grep -qx "$1" followed; }

raftctl --explain tail -f -n 0 clicks >followed 2>follow.err &
child $!
wait_for 30 grep -q ^watch follow.err
record clicks "2=$a,$b"
call b stream.create '["clicks", [1], {}]'
raftctl append clicks zero
echo one | raftctl append -p 1 clicks
is "append writes to the group of the partition" \
    "$(printed -g a tail clicks) $(printed -g b tail clicks)" "zero one"
is "tail reads all groups of the topic" "$(printed tail clicks)" "zero one"
is "tail -p reads one partition" \
    "$(raftctl tail -j -p 1 --from 1h clicks | jq -j '.value, .group')" "one$b"
ok "tail -f finds a topic that is created later" wait_for 30 has_line one
for position in "--reader r" "--cursor cursor"; do
	# shellcheck disable=SC2086 # split the option
	is "tail $position resumes in all groups" "$(printed tail $position \
	    --count 1 clicks), $(printed tail $position clicks)" "zero, one"
done
is "the reader has the same position with -g" \
    "$(printed -g b tail --reader r clicks)" ""
record clicks "2=$a,$b 1=$a"
record views "1=$a"
call a stream.create '["clicks", [2], {}]'
raftctl append -p 2 clicks two
ok "tail -f finds a new partition" wait_for 30 has_line two
must_fail "append refuses a missing partition" 1 raftctl append -p 3 clicks x
must_fail "append refuses --ttl" 64 raftctl append --ttl 1h clicks x
must_fail "ask refuses a Kafka topic" 64 raftctl ask clicks x
must_fail "replicate refuses it, too" 64 \
    timeout 30 raftctl replicate clicks -- cat
echo 0000000000000001-0000 >entry
must_fail "tail refuses the cursor of a key-value group" 65 \
    raftctl tail --cursor entry clicks
is "group 1 has got no entry" "$(raftctl ls clicks)" ""

# ---- a topic of the same name in group 1 ------------------------------------

raftctl -g 1 append clicks hidden
like "append continues a topic of group 1, and says so" \
    "$(printed append clicks more)" "*Kafka clients do not see*"
is "tail reads that topic" "$(printed tail clicks)" "hidden more"
is "for that, tail makes no further request" "$(requests tail clicks)" \
    "list list"
raftctl -g 1 topic rm clicks
is "after its deletion, tail reads Kafka's topic" \
    "$(printed tail --all clicks)" "zero one two"

# ---- narrow rights ----------------------------------------------------------

printf 'uid:%s write %s\n' "$(id -u)" "1 own/" "$(id -u)" "a views/" >access
kill -s HUP "$(pid_of 1)"
is_refused() { ! raftctl ls other 2>/dev/null; }
wait_for 30 is_refused
is "a client needs no new right for its topics in group 1" \
    "$(printed tail own)$(printed append own 1)$(printed tail own)" 1
is "a client needs no right in group 1 for a Kafka topic" \
    "$(printed append views narrow)$(printed tail views)" narrow
end
