#!/bin/sh
# test_lost_base.sh: a new replica gets all records although the leader has lost
# its oldest snapshot, and a replica that lacks records gets them back.  A
# leader without that snapshot does not leave the group without a majority.
. "$(dirname "$0")/../../common/lib.sh"

# The repair must work while --min-insync refuses the writes of clients.
lab -n 3 -- --election 1s --snapshot-size 4M --wal-segment 64K --cache 64K \
    --min-insync 2
on() { # ID COMMAND...
	server=$1
	shift
	raftctl -t 10s -s "$(client_of "$server")" -g logs "$@"
}
status_is() { # ID FILTER
	on "$1" status -j | jq_true "$2"
}
raftctl -t 30s group add --on 1,2 --streams logs >/dev/null
number=$(on 1 status -j | jq .group)
python=$(find_python msgpack)
# Append records three times.  Each time, the replicas take a snapshot.
fill() { # TOPIC ID...
	topic=$1
	shift
	for part in 1 2 3; do
		seq -f "$#.$part.%0990.0f" 100 | tee -a "$T/$topic" |
		    raftctl -t 60s -g logs append "$topic"
		for id; do
			wait_for 60 on "$id" tail "$topic"
			wait_for 60 on "$id" snapshot
		done
	done
}
fill scratch 1 2
fill orders 1 2
delete_topic() {
	RAFT_GROUP=logs "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call stream.delete "[\"$1\"]"
}
has_freed() {
	delete_topic scratch
	status_is 1 '.first > 1' && status_is 2 '.first > 1'
}
ok "both replicas free the beginning of their log" wait_for 60 has_freed

# Print the snapshots from the base on, oldest first.
snapshots_of() { # ID
	printf '%s\n' "$RAFT_LAB/$1/groups/$number"/snap/*.snap |
	    awk -F - -v first="$(on "$1" status -j | jq .first)" \
		'$NF + 1 >= first { print $NF + 0, $0 }' | sort -n |
	    cut -d ' ' -f 2-
}
is_complete() { # ID
	status_is "$1" '.disk == "ok" and .lacks_records == false' &&
	    on "$1" tail --all orders | cmp -s - "$T/orders"
}

# No scrub is due, so only the failed transfer can reveal the damage.
for id in 1 2; do
	for file in $(snapshots_of $id | head -n -2); do
		printf XXXX | dd of="$file" bs=1 seek=200 conv=notrunc,nocreat \
		    2>/dev/null
	done
done
ok "a replica is added although both bases are damaged" \
    raftctl -t 90s group grow logs 3
ok "the new replica has all records" wait_for 60 is_complete 3
ok "a leader has found the damage and repaired it" \
    grep -q 'event=complete ' "$RAFT_LAB"/[12].log

# Leave two replicas as earlier releases did: their logs begin after a late
# snapshot.  A server deletes the older entries when it starts.
fill orders 1 2 3
third=$(on 3 status -j | jq .id)
late1=$(snapshots_of 1 | tail -n 2 | sed -n 1p)
late2=$(snapshots_of 2 | tail -n 2 | sed -n 1p)
for id in 3 2 1; do
	raftlab kill $id
done
move_base() { # ID SNAPSHOT
	"$python" "$top/tests/cli/streams/move_base.py" \
	    "$RAFT_LAB/$1/groups/$number/identity" "$2"
}
move_base 1 "$late1"
move_base 2 "$late2"
raftlab start 1
raftlab start 2
for id in 1 2; do
	ok "replica $id says that it lacks records" wait_for 60 status_is $id '
	    .lacks_records and .disk == "damaged" and .alarms == ["CORRUPT"] and
	    any(.problems[]; contains("old records are missing"))'
done
count_in_sync() { # COUNT
	on 1 members -j | jq -s 'map(select(.in_sync))' |
	    jq_true "length == $1"
}
ok "the leader counts neither itself nor its follower as in sync" \
    wait_for 60 count_in_sync 0
refuses_removal() {
	on 1 remove "$third" 2>&1 | grep -q 'lacks records'
}
ok "the only complete replica cannot be removed" wait_for 30 refuses_removal

raftlab start 3
ok "all replicas get in sync by themselves" wait_for 90 count_in_sync 3
raftlab kill 3
for id in 1 2; do
	ok "replica $id has its own copy of all records" \
	    wait_for 60 is_complete $id
done

# Server 3 misses entries that the others delete.  Then it must form a majority
# with a leader that has lost its base.
raftctl -t 60s -g logs append scratch x
wait_for 60 on 1 tail scratch
missed=$(on 1 status -j | jq .commit)
rm "$T/orders"
wait_for 60 delete_topic orders
fill scratch 1 2
fill orders 1 2
frees_missed() {
	delete_topic scratch
	status_is 1 ".first > $missed"
}
ok "replica 1 frees entries that replica 3 lacks" wait_for 60 frees_missed
base=$(snapshots_of 1 | head -n -2)
raftlab kill 1
raftlab kill 2
rm $base
raftlab start 1
raftlab start 3
ok "a leader without a base regains its majority" \
    raftctl -t 60s -g logs append scratch x
for id in 1 3; do
	ok "replica $id is complete afterwards" wait_for 60 is_complete $id
done
end
