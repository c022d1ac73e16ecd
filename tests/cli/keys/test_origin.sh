#!/bin/sh
# test_origin.sh: positions and clients in a cluster that has replaced theirs,
# and has passed their positions.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/c"
ctl() { raftctl -t 30s "$@"; }
logs() { ctl -g logs "$@"; }
serve() { # DIRECTORY
	raftd -n 1 -d "$1" -c "unix:$T/c" --bootstrap "1=unix:$T/p" 2>>log &
	server=$!
	child $server
	ctl wait healthy >out || exit 71
}
stop() { kill $server && wait $server; }
follow() { # NAME ARGUMENT...: start raftctl, and store its pid in $NAME
	name=$1
	shift
	raftctl "$@" >"$name.out" 2>"$name.err" &
	child $!
	eval "$name=\$!"
}
fill() { # WORD COUNT
	ctl put site "$1"
	ctl append log "$1"
	ctl elect boss "$1" -- true
	for _ in $(seq "$2"); do ctl elect other "$1" -- true; done
	ctl group add -r 1 --streams logs >out
	seq -f "$1%.0f" "$2" | logs append clicks
}
has_line() { grep -q -- "$2" "$1"; } # FILE PATTERN
# Print records and messages.  Work on a copy, which keeps the origin.
from() { cp -a "$1" copy && logs tail --cursor copy clicks 2>&1 | xargs; }
small_segments

serve new
fill new 3
new=$(ctl status -j | jq -r .cluster)
stop
serve old
fill old 1
old=$(ctl status -j | jq -r .cluster)
ctl watch --initial --once --cursor rev site >out
ctl tail --cursor entry log >out
logs tail --cursor saved clicks >out
logs tail -n 0 --cursor skipped clicks
ctl tail -n 0 --cursor end.entry log
ctl export >exported
raftsnap save --streams backup 2>>log
logs append clicks lost
logs tail -n 0 --cursor lost clicks
ctl append log lost
ctl tail --cursor lost.entry log >out
follow syncing watch --initial --on-compacted resync site
follow reading -g logs tail -f clicks
follow observing elect --observe boss
for name in syncing reading observing; do
	wait_for 60 test -s $name.out
done

# ---- a restart

stop
serve old
logs append clicks more
ctl put site more
wait_for 60 has_line reading.out more
wait_for 60 has_line syncing.out more
is "running commands accept a restart" \
    "$(cat ./*.err syncing.out | grep -c 'cluster\|compacted\|again')" 0
is "a stream's cursor survives a restart" "$(from lost)" more
cp -a rev copy
is "a watch's cursor survives a restart" \
    "$(ctl watch --once --cursor copy site 2>&1 | jq -r .value)" more
ctl append log unread
raftsnap save --streams later 2>>log
stop

# ---- another cluster

serve new
must_fail "watch refuses the cursor of another cluster" 75 \
    ctl watch --stall 20s --cursor rev site
like "the error names both clusters" "$(cat err)" "*$old*$new*"
must_fail "tail refuses the cursor of another cluster" 75 \
    ctl tail --cursor entry log
must_fail "replicate refuses the cursor of another cluster" 75 \
    timeout 30 raftctl replicate --cursor entry log -- cat
like "tail reads a stream of another cluster from its start" \
    "$(from saved)" "*another cluster* new1 new2 new3"
cp -a rev edited
echo 0 >edited
echo 1 >>edited
must_fail "an edited cursor has no origin" 124 \
    ctl watch --stall 100ms --cursor edited absent
is "a resync reports the keys of the new cluster" \
    "$(ctl watch --on-compacted resync --once --cursor rev site |
	jq -r '.value // .type' | xargs)" "compacted new"
must_fail "the cursor then belongs to the new cluster" 124 \
    ctl watch --stall 100ms --cursor rev site
ok "a running watch resyncs" wait_for 60 has_line syncing.out '"new"'
ok "a running tail -f starts again" wait_for 60 has_line reading.out new1
ok "a running client reports the other cluster" wait_for 60 has_line \
    observing.err "another cluster: .* $new, not to $old"
ok "a running elect --observe prints the leader again" \
    wait_for 60 awk 'END { exit NR != 2 }' observing.out
# shellcheck disable=SC2154 # follow() sets the variables
kill "$syncing" "$reading" "$observing"

# ---- the setting cluster-id

is "cluster-id accepts each group of its cluster" \
    "$(RAFT_CLUSTER_ID=$new raftctl -t 30s -g logs tail -n 1 clicks)" new3
for command in "put site wrong" "-g logs append clicks wrong" "topic rm log" \
    "lock boss -- true"; do
	# shellcheck disable=SC2086 # split the command
	like "cluster-id stops '$command' in another cluster" \
	    "$(RAFT_CLUSTER_ID=$old raftctl -t 300ms $command 2>&1)" \
	    "*no server responds*"
done
is "the refused commands have changed nothing" \
    "$(ctl get site) $(ctl tail log) $(logs tail -n 1 clicks)" "new new new3"
must_fail "cluster-id must be an ID" 64 env RAFT_CLUSTER_ID=new raftctl get site

# ---- a topic that was created again

logs tail --cursor first clicks >out
ctl topic rm clicks
seq 4 | logs append clicks
like "tail reads a new topic of the same name from its start" \
    "$(from first)" "*another topic* 1 2 3 4"
if [ -z "$(missing mount)" ]; then
	mkdir plain
	like "the origin is in a file if there are no attributes" \
	    "$(unshare -m sh -c 'mount -t ramfs none plain &&
		read="raftctl -t 30s -g logs tail --cursor plain/at again" &&
		raftctl -t 30s -g logs append again 1 && $read && ls plain &&
		raftctl -t 30s topic rm again &&
		raftctl -t 30s -g logs append again 2 && $read' 2>&1 | xargs)" \
	    "1 at at.origin *another topic* 2"
	# The directory stops the last step, as a crash would.
	like "the origin is stored before the position" \
	    "$(unshare -m sh -c 'mount -t ramfs none plain &&
		read="raftctl -t 30s -g logs tail --cursor plain/at again" &&
		mkdir plain/at.origin && $read &&
		raftctl -t 30s topic rm again &&
		raftctl -t 30s -g logs append again 3 && $read' 2>&1 | xargs)" \
	    "2 *another topic* 3"

	# A container gets its cursor as a mount, in a read-only directory.
	mounted() { # FILE ARGUMENT...
		unshare -m sh -c 'mount -t tmpfs none plain && : >plain/at &&
		    mount -o remount,ro plain && mount --bind "$0" plain/at &&
		    exec raftctl -t 30s "$@"' "$@" 2>&1
	}
	: >offsets
	seq 12 | logs append mounted
	is "tail starts with an empty mounted cursor, and resumes" \
	    "$(for n in 10 2; do
		mounted offsets -g logs tail --cursor plain/at --count $n mounted
	    done | xargs)" "$(seq 12 | xargs)"
	ctl topic rm mounted
	seq 13 | logs append mounted
	if python3 -c \
	    'import os; os.setxattr("out", "user.test", b"")'; then
		like "that cursor has an origin" \
		    "$(mounted offsets -g logs tail --cursor plain/at mounted |
		    xargs)" "*another topic* 1 2 *"
	else
		skip "that cursor has an origin" "no extended attributes"
	fi
	echo '{"then": [{"put": {"key": "m/a", "value": "1"}},
	    {"put": {"key": "m/b", "value": "2"}}]}' | ctl txn >out
	at=$(ctl get -j m/b | jq .mod_rev)
	: >revision
	next_key() { # OPTION...
		mounted revision watch "$@" --cursor plain/at --once --prefix m/ |
		    jq -r 'select(.key).key'
	}
	is "watch starts with an empty mounted cursor, and resumes" \
	    "$(next_key --since $((at - 1))) $(next_key)" "m/a m/b"
	is "a shorter position leaves nothing of the old one" \
	    "$(tr '\n' , <revision)" "$at,"
	like "only one container can use the cursor" \
	    "$(exec 8<revision && flock 8 &&
	    mounted revision -t 200ms watch --cursor plain/at --prefix m/)" \
	    "*another process uses the cursor file*"
else
	skip "the origin is in a file" "needs $(missing mount)"
	skip "a cursor is a mount" "needs $(missing mount)"
fi
stop

# ---- a restore

raftsnap restore --reuse-offsets backup restored -m "1=unix:$T/p" >out 2>>log
serve restored/1
seq 3 | logs append clicks
ctl append log after
is "an offset within the backup stays valid" "$(from saved)" "1 2 3"
is "so does an offset from -n 0" "$(from skipped)" "1 2 3"
like "an offset after the backup skips no new record" \
    "$(from lost)" "*before a restore* old1 1 2 3"
resync() { ctl tail --on-compacted resync --cursor lost.entry log 2>&1; }
like "the ID of a lost entry stays valid with a resync" \
    "$(resync | xargs)" "*lacks its entry* after"
dir=restored/1/groups/$(logs status -j | jq .group)
stop

# ---- a recovery after the restore

raftwal stat -j "$dir" | jq '.identity as $i | .groups[0] | {format: 1,
    cluster: $i.cluster, new_cluster: ("ab" * 16), epoch: 1, group,
    term: (.term + 1), donor: {id: 1, uuid: $i.uuid, last, last_term},
    members: [.config.members[] | {id, address}], removed: []}' >plan
raftwal recover --plan plan --write --confirm "$(jq -r .cluster plan)" "$dir" \
    >out 2>>log || exit 71
serve restored/1
is "an offset stays valid after a recovery" "$(from saved)" "1 2 3"
like "a recovery does not hide the restore before it" \
    "$(from lost)" "*before a restore* old1 1 2 3"
stop

# ---- a second restore, from a later backup

raftsnap restore later again -m "1=unix:$T/p" >out 2>>log
serve again/1
must_fail "tail does not skip the entries of another backup" 75 \
    ctl tail --cursor lost.entry log
like "a resync warns that it skips them" "$(resync)" "*may be unread"
is "it warns only once" "$(ctl tail --cursor lost.entry log 2>&1)" ""
seq 2 | logs append clicks
logs topic set --keep 1ms clicks
has_expired() { [ -z "$(logs tail --all clicks)" ]; }
wait_for 60 has_expired
like "the gap of a restore does not count as lost records" "$(from saved)" \
    "*: 4 records *"
ctl tail --reader idle log >out
follow idle --explain tail -f --reader idle --count 1 log
wait_for 60 has_line idle.err watch
stop

# ---- moves that keep the revisions small

raftsnap restore --advance 1000 later short -m "1=unix:$T/p" >out 2>>log
serve short/1
for name in entry end.entry; do
	cp -a $name copy
	is "the cursor '$name' survives a restore with --advance" \
	    "$(ctl tail --cursor copy log 2>&1 | xargs)" "lost unread"
done
ctl append log next
# shellcheck disable=SC2154
wait_for 60 gone "$idle"
is "so does a running reader that has read nothing yet" \
    "$(cat idle.out) $(grep -c position idle.err)" "next 0"
stop
serve imported
ctl import <exported >out
ctl append log next
is "a cursor survives an import" "$(ctl tail --cursor entry log 2>&1)" next
stop
serve small
ctl append log first
must_fail "tail -n 0 refuses a position that is ahead" 75 \
    ctl tail -n 0 --cursor end.entry log
for _ in 1 2 3; do ctl append log more; done
must_fail "the refused cursor keeps its origin" 75 \
    ctl tail --cursor end.entry log
end
