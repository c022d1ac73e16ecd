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

raftctl topic rm web
seq 20 | logs append web
trim web 0 15
like "a cursor has read nothing of a topic that was created again" \
    "$(run -g logs tail --cursor slow web)" "*: 15 records * =75 "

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
end
