#!/bin/sh
# test_topic_route.sh: without -g, raftctl finds the topics of Kafka, and
# refuses the other topics of stream groups.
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
failure() { raftctl "$@" 2>&1 || echo "=$?"; }
requests() {
	raftctl --explain "$@" 2>&1 >/dev/null |
	    sed -n 's/^\([a-z.]*\) took .*/\1/p' | xargs
}
has_line() { grep -qx "$1" followed; }

raftctl --explain tail -f -n 0 clicks >followed 2>follow.err &
follower=$!
child $follower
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
must_fail "ask refuses a Kafka topic" 64 raftctl ask clicks x
must_fail "replicate refuses it, too" 64 \
    timeout 30 raftctl replicate clicks -- cat
echo 0000000000000001-0000 >entry
must_fail "a stream group refuses the cursor of a key-value group" 65 \
    raftctl -g a tail --cursor entry clicks
is "group 1 has got no entry" "$(raftctl ls clicks)" ""

# ---- a reader that is killed ------------------------------------------------

# Each partition has more than a pipe holds, but all have less than 1 MiB.
record long "3=$a"
call a stream.create '["long", [0, 1, 2], {}]'
for p in 0 1 2; do
	seq -f "$p-%098g" 2000 | raftctl append -p $p long
done
mkfifo pipe
for position in "--reader killed" "--cursor killed"; do
	# shellcheck disable=SC2086 # split the option
	raftctl tail -f $position long >pipe &
	killed=$!
	child $killed
	{ head -n 4100 >out && kill -s KILL $killed && wait $killed; } <pipe
	# shellcheck disable=SC2086 # split the option
	is "after SIGKILL, tail $position repeats only the last partition" \
	    "$(raftctl tail $position long | cut -c 1 | uniq)" 2
done

# ---- ordinary keys below the name of a topic --------------------------------

raftctl append notes first
raftctl append notes second
for key in 1 2024-report 2024-report-final.pdf; do # as long as an ID
	raftctl put "clicks/$key" x
	raftctl put "notes/$key" x
done
for start in "" "-n 1" --all "--from 1h" "--reader new" "-f --count 3"; do
	# shellcheck disable=SC2086 # split the option
	is "other keys do not hide Kafka's topic from tail $start" \
	    "$(timeout 30 raftctl tail $start clicks | xargs)" "zero one two"
done
must_fail "nor from ask" 64 raftctl ask clicks x
is "tail -n does not count them" "$(printed tail -n 1 notes)" second
raftctl tail -n 0 --cursor end notes
raftctl append notes third
is "tail -n 0 starts after the last entry" \
    "$(printed tail --cursor end notes)" third
raftctl del --prefix clicks/ >out

# ---- a topic of the same name in group 1 ------------------------------------

raftctl -g 1 append clicks hidden
like "append continues a topic of group 1, and says so" \
    "$(printed append clicks more)" "*Kafka clients do not see*"
is "tail reads that topic" "$(printed tail clicks)" "hidden more"
is "for that, tail makes no further request" "$(requests tail clicks)" \
    "list list"
for position in "--reader r" "--cursor cursor"; do
	# shellcheck disable=SC2086 # split the option
	like "tail $position does not leave Kafka's topic" \
	    "$(failure tail $position clicks)" "*now hide*-g 1*=64"
done
wait_for 30 gone $follower
like "tail -f does not miss those entries" "$(cat follow.err)" "*now hide*-g 1*"
raftctl -g 1 topic rm clicks
is "after its deletion, tail reads Kafka's topic" \
    "$(printed tail --all clicks)" "zero one two"

# ---- a topic of group 1 that runs empty -------------------------------------

raftctl append jobs first
raftctl tail -f jobs >followed 2>follow.err &
follower=$!
child $follower
wait_for 30 has_line first
read_jobs() {
	for position in "--reader r" "--cursor jobs"; do
		# shellcheck disable=SC2086 # split the option
		raftctl tail $position jobs 2>&1
		echo "=$?"
	done | tr '\n' ' '
}
empty_jobs() { raftctl del --prefix jobs/ >out; }
read_jobs >out
record jobs "1=$a"
call a stream.append '["jobs", 0, "of Kafka", {"count": 1}]'
empty_jobs
is "readers stay in group 1 while it is empty" "$(read_jobs)" "=0 =0 "
like "so does append --ttl" "$(printed append --ttl 1h jobs second)" \
    "*Kafka clients do not see*-g 1*"
is "the readers get its entry" "$(read_jobs)" "second =0 second =0 "
ok "so does tail -f" wait_for 30 has_line second
empty_jobs
raftctl append jobs stray
raftctl append --ttl 1h jobs third 2>out
like "the readers report a record that has gone to Kafka's topic" \
    "$(read_jobs)" "third *has written*-g 1* =64 third *has written* =64 "
wait_for 30 gone $follower
like "so does tail -f" "$(cat follow.err)" "*has written*-g 1*"

# ---- a topic of a stream group without a record -----------------------------

is_waiting() { # NUMBER of searches for a Kafka topic
	[ "$(sed -n '/^watch/,$p' follow.err | grep -c ^get)" -ge "$1" ]
}
: >follow.err
raftctl --explain tail -f web >followed 2>follow.err &
follower=$!
child $follower
wait_for 30 is_waiting 1
raftctl -g b append web disk
for command in "append web x" "append web" "tail web" "tail -n 0 web" \
    "tail --from 0 web" "tail --reader r web" "tail --cursor web web" \
    "tail -f web"; do
	# shellcheck disable=SC2086 # split the command
	like "$command names the stream group" \
	    "$(echo x | failure $command)" "*use -g b,*=64"
done
for command in "ask web x" "replicate web -- cat" \
    "replicate --cursor replica web -- cat"; do
	# shellcheck disable=SC2086 # split the command
	like "$command refuses that topic" \
	    "$(failure $command)" "*group 'b'*needs a key-value group*=64"
done
ok "a tail -f that began earlier keeps waiting" wait_for 30 is_waiting 3
is "they have written nothing to group 1" "$(raftctl ls web)" ""
is "the refused cursor works with -g" \
    "$(printed -g b tail --cursor web web)" disk
is "a similar name is free" \
    "$(printed tail we)$(printed append we 1)$(printed tail we)" 1
is "-g 1 selects group 1" "$(printed -g 1 append web 1)" ""
ok "that tail -f prints the entry" wait_for 30 has_line 1
kill $follower
is "append and tail keep using a topic of group 1" \
    "$(printed append web 2)$(printed tail --reader r web)" "1 2"
is "for that, append waits for no further request" \
    "$(requests append web 3)" "get append"
is "tail may start after its last entry" "$(printed tail --from 9 web)" ""
id=$(raftctl tail -j --reader r web | jq -r .id)
raftctl del --prefix web/ >out
is "a reader with a position stays in the empty topic" \
    "$(failure tail --reader r web)" ""
is "so does one with an entry's ID" \
    "$(failure tail --on-compacted resync --from "$id" web | grep -c =)" 0
echo "$id" >replica
raftctl --explain replicate --on-compacted resync --cursor replica web -- cat \
    2>replica.err &
replica=$!
child $replica
ok "so does a replica with a position" wait_for 30 grep -q ^watch replica.err
kill $replica
is "so does append --ttl" \
    "$(printed append --ttl 1h web 4)$(printed tail web)" 4
is "the stream has got nothing" "$(printed -g b tail web)" disk

frozen=$(pgrep -x -P "$(pid_of 1)" "raft-group$b")
kill -s STOP "$frozen"
# This append is stopped during its check, for its whole time limit.
raftctl --explain -t 9s append late 1 2>late.err &
late=$!
child $late
wait_for 30 grep -q ^list late.err
kill -s STOP $late
sleep 9 &
sleeper=$!
is "a topic of group 1 does not depend on a stream group" \
    "$(printed append web 5)$(printed tail web)" "4 5"
like "a new one is created, with a warning" \
    "$(failure append fresh 1), $(printed tail fresh)" "*check*'b'*-g 1, 1"
kill -s CONT "$frozen"
wait $sleeper
kill -s CONT $late
wait $late
is "the check uses none of the time limit" "$? $(printed tail late)" "0 1"

# ---- a removed group --------------------------------------------------------

record lost "1=$b"
raftctl group rm --force b >out
for command in "tail lost" "append lost x"; do
	# shellcheck disable=SC2086 # split the command
	like "$command explains the loss of a group" \
	    "$(failure $command)" "*lost its partitions*topic rm*=1"
done

# ---- narrow rights ----------------------------------------------------------

for topic in own mine shop-web shop-log; do
	raftctl -g a append $topic unseen
done
raftctl -g a tail --reader r shop-web >out
restrict() { # RULE...
	version=$((${version:-0} + 1))
	printf "uid:$(id -u) %s\n" "$@" "read 1 rules$version/" >access
	kill -s HUP "$(pid_of 1)"
	wait_for 30 has_rules
	known=$(denials)
}
has_rules() { raftctl access rights | grep -q "rules$version/"; }
denials() { grep -c event=denied "$RAFT_LAB/1.log"; }
# Print the output of three commands, and the number of new denials.
use_topic() {
	echo "$(printed tail "$1")$(printed append "$1" 1)$(printed \
	    tail "$1")" $(($(denials) - known))
}
readers() {
	echo "$(raftctl topic show "$1" | jq -c '[.readers_complete,
	    .readers[].reader]')" $(($(denials) - known))
}
restrict "write 1 own/" "write a views/"
is "a client needs no new right for its topics in group 1" \
    "$(use_topic own)" "1 0"
is "a client needs no right in group 1 for a Kafka topic" \
    "$(printed append views narrow)$(printed tail views)" narrow
known=$(denials)
raftctl ls other 2>out
is "the log counts a denial" $(($(denials) - known)) 1
restrict "write 1 mine/" "write * team/"
is "a client that may list the groups needs no right in them" \
    "$(use_topic mine)" "1 0"
restrict "write * shop/" "write * shop-" "write * jobs/shop-"
like "a team's topics are checked" "$(failure append shop-log x)" "*-g a,*=64"
is "a team causes no denial" "$(use_topic shop-new)" "1 0"
is "nor does its topic show" "$(readers shop-web)" '[true,"r"] 0'
restrict "write * shop-web/" "write * shop-new/"
for topic in shop-web shop-new; do
	is "the rule for $topic/ cannot list its readers, and does not try" \
	    "$(readers $topic)" '[false] 0'
done
end
