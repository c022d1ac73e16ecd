#!/bin/sh
# test_raftwal_times.sh: the JSON of raftwal has the time of day of an entry,
# also after the cluster was down, and raftsnap info shows a person a date.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
lab -n 1
# Write a key, and record the times before and after the write.
put_now() { # KEY
	before=$(date +%s%3N)
	raftctl put "$1" 1
	echo "[$before, $(date +%s%3N)]" >"$T/$1"
}
has_time() { # COMMAND KEY
	raftwal "$1" "$RAFT_LAB/1" | jq -se --arg key "$2" \
	    --argjson at "$(cat "$T/$2")" 'map(select(.op.key == $key).time_ms) |
	    length == 1 and .[0] > $at[0] - 1500 and .[0] < $at[1] + 1500'
}

put_now early
raftlab kill 1
sleep 3
raftlab start 1
put_now late
ok "dump has the time of a write before the outage" has_time dump early
for command in dump tail export; do
	ok "$command has the time of a write after it" has_time $command late
done
is "a record that is no entry has no time" \
    "$(raftwal dump --type state "$RAFT_LAB/1" | jq -sc 'map(.time_ms) | unique')" \
    '[null]'

for _ in 1 2; do
	raftctl put filler 1
	raftctl compact >/dev/null
done
put_now last
ok "export has the time after the log has lost its clock note" \
    has_time export last

raftsnap save "$T/backup"
if script -qec 'test -t 1' /dev/null >/dev/null; then
	is "raftsnap info shows the date on a terminal" \
	    "$(script -qec "raftsnap info '$T/backup'" /dev/null </dev/null |
	    tr -d '\r' | sed -n 's/^created  *//p')" \
	    "$(date -d "@$(raftsnap info "$T/backup" | jq '.created / 1000')" \
	    '+%F %T %z')"
else
	skip "raftsnap info shows the date on a terminal" "no terminal to be had"
fi

end
