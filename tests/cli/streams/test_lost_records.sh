#!/bin/sh
# test_lost_records.sh: a reader delivers each record, or reports it as lost.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "lost records" "python3-msgpack is missing"
	end
fi
export RAFT_TIMEOUT=30s
lab -n 1
cd "$T" || exit 71
raftctl group add --streams logs >out
raftctl group add --streams --keep-size 1M small >out
logs() { raftctl -g logs "$@"; }
call() { # METHOD PARAMS
	RAFT_GROUP=logs "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call "$1" "$2" >out
}
trim() { call stream.trim "[\"$1\", $2, $3, {}]"; } # TOPIC PARTITION OFFSET
# Print the output and the exit status of raftctl in one line.
run() { { raftctl "$@" 2>&1 && echo "=0" || echo "=$?"; } | tr '\n' ' '; }

# ---- stored positions and offsets -------------------------------------------

seq 3 | logs append web
logs tail --reader slow web >out
logs tail --cursor slow web >out
seq 4 9 | logs append web
logs tail --reader fast --count 8 web >out
trim web 0 8
for position in "--reader slow" "--cursor slow" "--from 3"; do
	# shellcheck disable=SC2086 # split the option
	set -- -g logs tail $position
	must_fail "tail $position fails after a loss" 75 raftctl "$@" web
	like "it fails again, and counts the lost records" "$(run "$@" web)" \
	    "raftctl: 5 records *offsets 3 to 7*resync* =75 "
	like "a resync continues" "$(run "$@" --on-compacted resync web)" \
	    "raftctl: 5 records *) 9 =0 "
done
is "a resync stores the position" "$(run -g logs tail --reader slow web)" "=0 "
is "a reader that had read the deleted records continues" \
    "$(run -g logs tail --reader fast web)" "9 =0 "
for start in "--reader new" "--cursor new" --all "--from 1h" "-n 5"; do
	# shellcheck disable=SC2086 # split the option
	is "tail $start begins with the oldest record" \
	    "$(run -g logs tail $start web)" "9 =0 "
done

call stream.append '["web", 0, "", {"count": 2, "aborted": 1}]'
logs tail --reader fast web
trim web 0 11
is "a reader that has passed aborted records has lost nothing" \
    "$(run -g logs tail --reader fast web)" "=0 "

call stream.create '["wide", [0], {}]'
logs tail --reader early wide
call stream.create '["wide", [1], {}]'
for p in 0 1; do
	seq 3 | logs append -p $p wide
	trim wide $p $((p + 1))
done
like "a loss counts in a partition that was empty, and in a new one" \
    "$(run -g logs tail --reader early wide)" \
    "*: 1 record *partition 0*: 2 records *partition 1* =75 "

for p in 0 1; do logs tail -p $p --cursor parts wide; done >out
is "tail -p keeps the other partitions of a cursor" \
    "$(run -g logs tail --cursor parts wide)" "=0 "
must_fail "--from refuses a time in milliseconds" 64 \
    logs tail --from @1800000000000 wide

raftctl topic rm web
seq 20 | logs append web
trim web 0 15
like "a cursor has read nothing of a topic that was created again" \
    "$(run -g logs tail --cursor slow web)" "*: 15 records * =75 "

logs append emptied old
trim emptied 0 1
logs tail --cursor emptied emptied
logs tail --cursor level emptied
raftctl topic rm emptied
seq 3 | logs append emptied
like "a cursor from an emptied partition knows its topic" \
    "$(run -g logs tail --cursor emptied emptied)" "*another topic* 1 2 3 =0 "
trim emptied 0 1
like "it does so even if the new topic starts at its offset" \
    "$(run -g logs tail --cursor level emptied)" "*: 1 record * =75 "

for group in logs 1; do
	for topic in late whole; do
		raftctl -g $group tail -n 1 --cursor $topic.$group $topic
		seq 3 | raftctl -g $group append $topic
	done
	if [ $group = logs ]; then
		trim late 0 3
	else
		raftctl -g 1 topic rm late
	fi
	raftctl -g $group append late 4
	like "in group $group, a cursor remembers that its topic was missing" \
	    "$(run -g $group tail --cursor late.$group late)" \
	    "*: 3 records * =75 "
	is "-n does not apply to its second run" \
	    "$(run -g $group tail -n 1 --cursor whole.$group whole)" "1 2 3 =0 "
done

# ---- a running reader -------------------------------------------------------

raftctl -g small append busy first
mkfifo pipe
raftctl -g small tail -f --all busy >pipe 2>busy.err &
reader=$!
child $reader
exec 3<pipe
read -r _ <&3
seq -f %0999g 4000 | raftctl -g small append busy
cat <&3 >busy.out
wait $reader
is "tail -f ends when retention overtakes it" $? 75
like "it names the first record that it has not printed" "$(cat busy.err)" \
    "*offsets $(($(wc -l <busy.out) + 1)) to *"

# One read returns at most half of these records.
for _ in 1 2; do seq -f %0999g 1500 | logs append doomed; done
logs tail --all doomed >pipe 2>doomed.err &
reader=$!
exec 3<pipe
read -r _ <&3
raftctl topic rm doomed
cat <&3 >doomed.out
wait $reader
like "a reader reports the deletion of its topic" "$? $(cat doomed.err)" \
    "75 *: $((2999 - $(wc -l <doomed.out))) records *"

# ---- topics of a key-value group --------------------------------------------

ids() { raftctl tail -j --all "$1" | jq -r .id; } # TOPIC
drop() { ids "$1" | sed -n "$2s|^|$1/|p" | xargs raftctl del; } # TOPIC LINES
for n in 1 2 3 4 5; do raftctl append mail $n; done
raftctl tail --reader slow --count 1 mail >out
raftctl tail --cursor entry --count 1 mail >out
raftctl tail --reader fast --count 4 mail >out
second=$(ids mail | sed -n 2p)
drop mail 1,4 >out
for position in "--reader slow" "--cursor entry" "--from $second"; do
	# shellcheck disable=SC2086 # split the option
	set -- tail $position
	like "tail $2 counts deleted entries" "$(run "$@" mail)" \
	    "raftctl: 3 records * =75 "
	like "a resync continues with the next entry" \
	    "$(run "$@" --on-compacted resync mail)" "*: 3 records *) 5 =0 "
done
is "a reader that had read the deleted entries continues" \
    "$(run tail --reader fast mail)" "5 =0 "
raftctl append --ttl 1ms mail 6
drop mail 1 >out
is_empty() { [ -z "$(ids mail)" ]; }
wait_for 30 is_empty
like "an expired entry is lost, too" \
    "$(run tail --reader fast --on-compacted resync mail)" "*: 1 record * =0 "
is "it is reported once" "$(run tail --reader fast mail)" "=0 "

# ---- readers that return after the history ----------------------------------

tail_at() { # TOPIC OPTION...: read at $position
	# shellcheck disable=SC2046 # split the option
	run tail $(echo "$position" | sed "s/TOPIC/$1/") "$@"
}
for topic in lossy quiet eaten followed; do
	raftctl append $topic old
done
for position in "--reader r" "--cursor TOPIC"; do
	for topic in lossy quiet; do
		tail_at $topic >out
	done
done
raftctl append lossy unread
unread=$(ids lossy | sed -n 2p)
drop lossy 1,2 >out
drop quiet 1 >out
for position in "--reader r" "--cursor TOPIC"; do
	tail_at quiet >out
done
# shellcheck disable=SC2016
consume='cat && raftctl del "$RAFT_WATCH_KEY" >/dev/null'
raftctl tail --cursor eaten eaten -- sh -c "$consume" >out
raftctl tail -f --reader r followed -- sh -c "$consume" >out &
reader=$!
child $reader
wait_for 30 raftctl get followed@r@checked >out
kill $reader
wait $reader 2>/dev/null
for topic in lossy quiet eaten followed; do
	raftctl append $topic new
done
# A restarted server has only the history after its snapshot.
raftctl put other 1
raftctl compact >out
raftlab stop 1
raftlab start 1
for position in "--reader r" "--cursor TOPIC"; do
	is "$position: the deletion of a read entry is no loss" \
	    "$(tail_at quiet)" "new =0 "
done
for position in "--reader r" "--cursor TOPIC" "--from $unread"; do
	like "${position% *} reports a loss that the history lacks" \
	    "$(tail_at lossy)" "*an unknown number* =75 "
	like "a resync continues after it" \
	    "$(tail_at lossy --on-compacted resync)" "*unknown*) new =0 "
done
is "a consumer that deletes its entries has lost nothing" \
    "$(run tail --cursor eaten eaten)$(run tail --reader r followed)" \
    "new =0 new =0 "
raftctl topic rm quiet
is "topic rm deletes all keys of a reader" "$(raftctl ls quiet)" ""

# ---- replicated programs ----------------------------------------------------

# shellcheck disable=SC2016
sum='while read -r n; do echo $((sum += n)); done'
ask() { # QUESTION OPTION...: start a replica, ask it, and stop it
	question=$1
	shift
	raftctl replicate "$@" sums -- sh -c "$sum" 2>>replica.err &
	replica=$!
	raftctl ask sums "$question"
	kill $replica
	wait $replica 2>/dev/null
}
is "a restarted replica has its state" "$(ask 4) $(ask 3)" "4 7"
drop sums 1 >out
must_fail "replicate refuses to miss a question" 75 \
    timeout 30 raftctl replicate sums -- sh -c "$sum"
raftctl del --prefix sums/=0 >out # the answers, which expire soon
is "a resync accepts the loss for good" \
    "$(ask 0 --on-compacted resync) $(ask 1)" "3 4"
raftctl topic rm sums
is "topic rm resets the program" "$(ask 2)" 2

# ---- two processes with one reader ------------------------------------------

# The handler of the first entry runs a second process.
for group in 1 logs; do
	set -- -g $group tail --reader w twice
	seq 3 | raftctl -g $group append twice
	like "in group $group, one of two processes with a reader stops" \
	    "$(run "$@" -- sh -c 'cat && raftctl "$@"' - "$@")" \
	    "1 1 2 3 raftctl: another process has advanced reader 'w'* =75 "
	is "the position stays that of the other one" "$(run "$@")" "=0 "
done

# ---- two processes with one cursor file -------------------------------------

mkdir cursors
ln -s cursors/one link
# The handler leaves a child running.
raftctl tail -f --cursor cursors/one twice -- \
    sh -c 'sleep 60 & echo $! >>children' >out &
reader=$!
child $reader
is_done() { [ "$(cat cursors/one)" = "$(ids twice | tail -n 1)" ]; }
wait_for 30 is_done 2>/dev/null
for command in "tail twice" "-g logs tail twice" "watch twice" \
    "replicate twice -- touch started"; do
	# shellcheck disable=SC2046 # split the command
	must_fail "$command refuses a cursor file that is in use" 75 \
	    timeout 30 raftctl -t 100ms \
	    $(echo "$command" | sed 's/twice/--cursor link &/')
done
like "the error names the file" "$(cat err)" "*another process*'link'*"
ok "the refused replica has not started its program" test ! -e started
is "another file in the directory is free" \
    "$(run tail --cursor cursors/two twice)" "1 2 3 =0 "
kill -9 $reader
is "the cursor file of a killed process is free" \
    "$(run tail --cursor link twice)" "=0 "
is "no other file remains" \
    "$(find cursors -type f ! -name '*.origin' | wc -l)" 2
xargs kill <children 2>/dev/null
end
