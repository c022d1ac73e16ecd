#!/bin/sh
# test_long_work.sh: commands outlast their time limit while their work
# advances, and show progress.
#
# Each slow command needs more than the default limit of 5s, so they all run at
# the same time.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

if ! python=$(find_python msgpack); then
	skip "commands wait while their work advances" "no python3-msgpack"
	end
fi
cd "$T" || exit 71

begin() { # NAME COMMAND...
	name=$1
	shift
	"$@" >"$name.out" 2>"$name.err" &
	child $!
	eval "pid_$name=$!"
}
ends() { # CHECK NAME STATUS
	eval "wait \$pid_$2"
	is "$1" $? "$3" || show "$2.err"
}
# Print the name of the work, whether the amount grew, and the end mark.
progress() { # NAME UNIT
	jq -src --arg unit "$2" 'map(select(has($unit))) |
	    [.[0].what, .[0][$unit] < .[-1][$unit], .[-1].done]' "$1.err"
}

# ---- start the commands -----------------------------------------------------

for mock in first:advance second:advance wal:advance quiet:advance \
    stuck:stuck hang:hang; do
	"$python" "$top/tests/cli/client/slow_snapshot.py" "$T/${mock%:*}" \
	    "${mock#*:}" &
	child $!
done
lab -n 1 -- --snapshot-rate 1M --election 2s
# A page of these keys fills a pipe.
head -c 7000000 /dev/urandom | base64 -w 3000 |
    awk '{ printf "{\"key\":\"k/%0200d\",\"value\":\"%s\"}\n", NR, $0 }' >keys
raftctl -t 20s --progress=json import keys 2>import.err
raftctl -t 20s --progress=json compact >compact.out 2>real.err
peer=$(raftctl -t 20s -j status | jq -r .address)
raftd -n 2 -d joiner -p "unix:$T/p2" --join "$peer" 2>joiner.log &
child $!
for mock in first second wal quiet stuck hang; do
	wait_for 30 test -S $mock
done
wait_for 30 test -S p2

begin compact raftctl -s "$T/first,$T/second" --progress=json compact
begin wal raftwal compact --write -s "$T/wal" --progress=json
begin quiet raftctl -s "$T/quiet" snapshot
begin stuck raftctl -s "$T/stuck" snapshot
begin hang raftctl -s "$T/hang" snapshot
begin ls sh -c 'raftctl ls k/ | { read -r _; sleep 6; wc -l; }'
begin add raftctl --progress=json add --learner --wait "2=unix:$T/p2"
is_member() { raftctl members -j | jq_true 'select(.id == 2)'; }
wait_for 30 is_member
begin promote raftctl promote --wait 2

# ---- snapshots --------------------------------------------------------------

ends "compact waits while the snapshot advances" compact 0
is "compact prints the snapshot" "$(jq .index compact.out)" 42
ok "compact stays with one server" test ! -e second.began
is "compact shows its progress" "$(progress compact bytes)" \
    '["compact",true,true]'
ends "raftwal compact waits, too" wal 0
is "raftwal compact shows its progress" "$(progress wal bytes)" \
    '["compact",true,true]'
ends "snapshot waits, too" quiet 0
is "no progress is shown without a terminal" "$(cat quiet.err)" ""
ends "snapshot exits with 124 if the snapshot is stuck" stuck 124
like "the error names that cause" "$(cat stuck.err)" '*does not advance*'
ends "snapshot exits with 69 if the server hangs" hang 69
like "the error names that cause" "$(cat hang.err)" '*stopped responding*'
is "a quick compact prints the end mark" "$(tail -n 1 real.err | jq .done)" true

# ---- members ----------------------------------------------------------------

ends "add --wait waits while the snapshot is sent" add 0
is "add shows its progress" "$(progress add bytes)" \
    '["send snapshot",true,true]'
ends "promote --wait waits, too" promote 0
is "the member gets its vote only after the snapshot" \
    "$(grep -oE 'event=snapshot_sent|step=enter' "$RAFT_LAB/1.log" | xargs)" \
    "event=snapshot_sent step=enter"

# ---- keys -------------------------------------------------------------------

count=$(wc -l <keys)
ends "ls waits for a slow reader" ls 0
is "the slow reader gets all keys" "$(cat ls.out ls.err)" $((count - 1))
is "import shows its progress" \
    "$(tail -n 1 import.err | jq -c '[.bytes == .total, .done]')" '[true,true]'
for command in export 'del --prefix'; do
	# shellcheck disable=SC2086 # words
	raftctl -t 20s --progress=json $command k/ >out 2>err
	is "$command counts its keys" \
	    "$(tail -n 1 err | jq -c '[.keys, .done]')" "[$count,true]"
done
must_fail "--progress refuses an unknown format" 64 raftctl --progress=bar ls
must_fail "watch keeps its own option --progress" 124 \
    raftctl -t 20s watch --prog 1s --stall 100ms k
end
