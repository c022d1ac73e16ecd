#!/bin/sh
# test_clock.sh: raftsnap --at and stream records use the correct time of day,
# even after hours without a server or with a wrong clock.  A client with a
# wrong clock can read records and add groups.  If a clock was set back, --at
# selects the earliest candidate and names the others.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

. "$top/tests/cli/server/clocks.sh"

candidates() { # print the value of each candidate in the last warning
	for moment in $(grep -o 'index:[0-9]*' "$T/warning"); do
		at "$moment"
		echo
	done | xargs
}

# One server runs with several clocks in turn.  Its log looks like two hours
# without a server, followed by a clock that was set back.
old_lab -n 1
raftctl -t 30s group add --streams logs >/dev/null
write "an hour ago"
faults clock 1 +1h >/dev/null
write "in an hour"
faults heal >/dev/null
write now
is "--at finds the value of an hour ago" "$(at 30m)" "an hour ago"
is "--at prints no warning for a time that occurs once" "$(candidates)" ""
ok "--at finds the newest value after the clock was set back" \
    wait_for 5 is_newest now
is "--at warns if it includes entries with a time in the future" \
    "$(candidates)" "now an hour ago"
is "records have the time at which the server received them" "$(hours)" "-1 1 0"
is "tail --from selects records by their time" \
    "$(raftctl -g logs tail --from 30m logs | xargs)" \
    "in an hour now"

# Run a command with a clock that is an hour slow.
slow() { # COMMAND...
	env LD_PRELOAD=faults-clock.so \
	    FAULTS_CLOCK=-3600000000000,0 "$@"
}
is "tail --from uses the clock of the server" "$(slow raftctl -g logs tail \
    --from 30m logs | xargs)" "in an hour now"
ok "a client with a slow clock adds a group" slow raftctl -t 20s group add slow
ok "a group that was added with a slow clock accepts writes" \
    raftctl -t 10s -g slow put k v
born=$(raftctl get "raftkit/groups/$(raftctl -g slow status -j | jq .group)" |
    cut -d ' ' -f 2)
ok "its creation time is from the clock of the server" \
    test $(($(date +%s) - born / 1000)) -lt 600
# An older raftctl writes the time of its own clock into the record.
python=$(find_python msgpack)
check="a new group starts even if its record has a wrong time"
if [ -n "$python" ]; then
	address=$(raftctl members -j | jq -r .address)
	"$python" "$top/tests/common/rpc.py" "$(client_of 1)" call put \
	    "[\"raftkit/groups/77\", \"old 1234567890123 1=$address\"]" \
	    >/dev/null
	ok "$check" wait_for 10 raftctl -t 2s -g old put k v
else
	skip "$check" "python3-msgpack is missing"
fi

raftctl compact >/dev/null
write last
ok "--at finds a value after a snapshot" wait_for 5 is_newest last
is "the header of a snapshot has the correct time" \
    "$(raftsnap -d "$RAFT_LAB/1" info |
    jq '((.created / 1000 - now) / 60 | round) + 0')" 0
raftlab down

# A client writes a wrong value.  Then the leader's clock is set back.
old_lab -n 1 -- --archive 64M
raftctl -t 10s put config good
restart 1
raftctl -t 10s put config mistake
faults clock 1 -2h >/dev/null
raftctl -t 10s put config slow
faults heal >/dev/null
raftctl -t 10s put config last
wait_for 5 is_newest last
is "--at ignores the later entries of a slow clock" "$(at 30m)" good
is "--at names all candidates for a time that occurs twice" "$(candidates)" \
    "good slow"
faults clock 1 -2h >/dev/null
for value in slower slowest; do
	raftctl -t 10s put config $value
	raftctl snapshot >/dev/null
done
is "--at ignores the later snapshots of a slow clock" "$(at 30m)" good
is "--at finds candidates in snapshots" "$(candidates)" "good slow slowest"
raftlab stop 1
mkdir "$T/cut"
cp -R "$RAFT_LAB/1/identity" "$RAFT_LAB/1/snap" "$RAFT_LAB/1/wal" "$T/cut"
rm "$T/cut"/wal/*.wal
must_fail "--at fails if only snapshots of a slow clock remain" 66 \
    raftsnap -d "$T/cut" --at 90m cat config
like "the error of --at names the candidate of the slow clock" \
    "$(cat "$T/err")" "*too early*--at index:*"
raftlab down

# A client writes a wrong value.  Then the cluster is recovered.  The entries
# that a recovery writes have no timestamp.
old_lab -n 2
raftctl -t 10s put config good
restart 1 2
raftctl -t 10s put config mistake
wait_for 5 is_newest mistake
raftlab stop 1
raftlab stop 2
raftctl recover plan "$RAFT_LAB/1" >"$T/plan"
ok "raftwal recovers the cluster from one server" raftwal recover --write \
    --plan "$T/plan" --confirm "$(jq -r .cluster "$T/plan")" "$RAFT_LAB/1"
is "--at ignores a later recovery" "$(at 30m)" good
raftlab start 1
raftctl -t 10s put config recovered
ok "--at finds the newest value after a recovery" \
    wait_for 5 is_newest recovered
is "a recovery does not make a time ambiguous" "$(candidates)" ""
raftlab down

# The cluster is recovered, and also restored, an hour after its last entry.
old_lab -n 2
raftctl -t 10s put --ttl 30m config leased
wait_for 5 is_newest leased
raftsnap save "$T/leased"
raftlab stop 1 2
rev_at() { # MOMENT
	raftsnap -d "$RAFT_LAB/1" --at "$1" info 2>/dev/null | jq .rev
}
rev=$(rev_at 30m)
raftctl recover plan "$RAFT_LAB/1" >"$T/plan"
raftwal recover --write --plan "$T/plan" \
    --confirm "$(jq -r .cluster "$T/plan")" "$RAFT_LAB/1" >/dev/null
raftlab start 1
is "the time before a recovery does not count for a lease" \
    "$(raftctl -t 10s get config)" leased
raftctl -t 10s put config recovered
wait_for 5 is_newest recovered
is "--at ignores a recovery after the given time" "$(rev_at 30m)" "$rev"
raftlab down
raftsnap restore -m "1=unix:$T/peer" "$T/leased" "$T/restored" >/dev/null
raftd -n 1 -d "$T/restored/1" -p "unix:$T/peer" -c "unix:$T/client" \
    2>"$T/restored.log" &
child $!
is "the time before a restore does not count for a lease" \
    "$(raftctl -s "unix:$T/client" -t 20s wait ready >/dev/null &&
    raftctl -s "unix:$T/client" -t 10s get config)" leased
end
