#!/bin/sh
# test_raftwal_ranges.sh: tail and dump --from print the same lines as a dump of
# the whole log, but read only a part of it.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
lab -n 1 -- --wal-segment 256K --snapshot-size 0
dir=$RAFT_LAB/1
head -c 30000 /dev/zero | tr '\0' v >"$T/value"
fill() {
	yes "put k @$T/value" | head -n 60 | raftctl shell >/dev/null
}
lines() { # ARGUMENT...
	raftwal "$@" "$dir" | sed 's/"value":"v*"/"value":""/'
}
same() { # NAME JQ-FILTER ARGUMENT...
	name=$1 filter=$2
	shift 2
	is "$name: raftwal $*" "$(lines "$@" | cksum)" \
	    "$(jq -sc "$filter | .[]" "$T/all" | cksum)"
}
compare() { # NAME
	lines dump >"$T/all"
	last=$(jq -s 'map(select(.kind == "entry").index) | max' "$T/all")
	same "$1" '.[-10:]' tail
	same "$1" '.[-70:]' tail -n 70
	same "$1" 'map(select(.kind == "state")) | .[-2:]' tail -n 2 -t state
	same "$1" 'map(select(.kind == "start")) | .[-1:]' tail -n 1 -t start
	for from in 3 $((last - 70)) $((last - 20)) $((last + 9)); do
		to=$((from + 12))
		same "$1" "map(select(.index >= $from))" dump --from $from
		same "$1" "map(select(.index >= $from and .index <= $to))" \
		    dump --from $from --to $to
	done
}
bytes_read() { # ARGUMENT...
	sh -c 'raftwal "$@" >/dev/null; sed -n "s/^rchar: //p" /proc/$$/io' \
	    - "$@" "$dir"
}

# The outage puts a clock note into the middle of the log.
fill
raftlab kill 1
sleep 2
raftlab start 1
for _ in 1 2 3 4; do fill; done
raftlab kill 1
compare "a clock note in an earlier segment"
whole=$(bytes_read dump)
ok "tail reads a small part of the log" \
    [ "$(bytes_read tail)" -lt $((whole / 3)) ]
ok "so does dump --from" \
    [ "$(bytes_read dump --from "$last")" -lt $((whole / 3)) ]
ok "so does dump --to" [ "$(bytes_read dump --to 5)" -lt $((whole / 3)) ]

# The second snapshot lets the log begin after the first one.
raftlab start 1
raftctl snapshot >/dev/null
fill
raftctl snapshot >/dev/null
fill
raftlab kill 1
compare "after snapshots"

# A missing segment hides all later entries.
segment=$(find "$dir/wal" -name '*.wal' | sort | tail -n 6 | head -n 1)
rm "$segment"
lines dump >"$T/all"
last=$(jq -s 'map(select(.kind == "entry").index) | max' "$T/all")
same "a missing segment" '.[-10:]' tail
same "a missing segment" "map(select(.index >= $last))" dump --from "$last"

end
