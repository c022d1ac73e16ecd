#!/bin/sh
# test_kafka_cursor.sh: the cursor of a compacted topic stays valid after a
# restore, but not in another topic of the same name.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "cursors of compacted topics" "python3-msgpack is missing"
	end
fi
cd "$T" || exit 71
export RAFT_TIMEOUT=30s
read_topic() { raftctl -g streams tail "$@" t; }
# Print the records and messages.  Work on a copy, which keeps the origin.
from() { # CURSOR
	cp -a "$1" copy
	[ ! -f "$1.origin" ] || cp "$1.origin" copy.origin
	read_topic --cursor copy 2>&1 | xargs
}
origin_of() { # CURSOR
	cat "$1.origin" 2>/dev/null || "$python" -c 'import os, sys
print(os.getxattr(sys.argv[1], "user.raftkit.origin").decode())' "$1"
}
fill() { # TIME KEYS...
	PYTHONPATH=$top/tests/interop/kafka "$python" -B \
	    "$top/tests/cli/kafka/fill_compacted.py" "$(kafka_of 1)" t "$@" ||
	    exit 71
}
has_only() { [ "$(read_topic --all | xargs)" = "$1" ]; }
compact() { # SURVIVORS
	raftctl topic set t min.compaction.lag.ms=0 max.compaction.lag.ms=1 &&
	    wait_for 60 has_only "$1" || exit 71
}
reads_past_abort() { read_topic --cursor end >out && grep -qx '0 3' end; }

lab -n 1 -- --kafka 127.0.0.1:0
ok "a new cluster becomes healthy" raftctl wait healthy
fill 5000 xa bcx dex f
for count in 1 3 5; do
	read_topic --cursor early$count --count $count >out
done
# Version 1.15 compares the fourth word with the time of the batch.
is "the origin of a cursor has the times of the batch and of its record" \
    "$(origin_of early3 | cut -s -d ' ' -f 4,6)" "5004 5002"
raftsnap save --streams uncompacted
compact "1 2 3 5 6 7 8"
read_topic --cursor late --count 2 >out
raftsnap save --streams compacted

raftctl topic rm t
raftsnap load --topic t compacted >out
is "a reader continues in a compacted batch" "$(from late)" "3 5 6 7 8"
is "so does one that stopped before the compaction" "$(from early3)" "3 5 6 7 8"
like "a reader starts again if its last record is gone" \
    "$(from early5)" "*starting again*record 1 2 3 5 6 7 8"
is "it does not warn if no earlier record is left" \
    "$(from early1)" "1 2 3 5 6 7 8"

raftctl topic rm t
raftsnap load --topic t uncompacted >out
is "a reader continues in a backup from before the compaction" \
    "$(from late)" "3 4 5 6 7 8"

for time in 1000 9000; do
	raftctl topic rm t
	fill $time xa bcx dex f
	compact "1 2 3 5 6 7 8"
	for cursor in late early5; do
		like "'$cursor' starts again in a topic from time $time" \
		    "$(from $cursor)" "*another topic*record 1 2 3 5 6 7 8"
	done
done

raftctl topic rm t
fill 5000 ab -
wait_for 60 reads_past_abort || exit 71
raftsnap save --streams aborted
raftctl topic rm t
raftsnap load --topic t aborted >out
like "a reader starts again after an aborted record" \
    "$(from end)" "*starting again*record 0 1"
like "a cursor beyond the backup skips no loaded record" \
    "$(from early5)" "*starting again*record 0 1"
end
