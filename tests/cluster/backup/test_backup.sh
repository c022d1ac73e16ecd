#!/bin/sh
# test_backup.sh: raftsnap saves a cluster of five groups under load, and
# restores the cluster after all servers lost their files.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

lab -n 3 -- --election 1s
groups='orders carts users jobs'
for group in $groups; do
	raftctl -t 30s group add "$group" >/dev/null ||
	    tap 1 "group $group is created"
done

# ---- data to back up --------------------------------------------------------

for group in 1 $groups; do
	raftctl -g "$group" -t 20s put before "in $group"
	lease=$(raftctl -g "$group" -t 20s lease grant 1h)
	raftctl -g "$group" -t 20s put --lease "$lease" leased "$group"
	raftctl -g "$group" lock --ttl 2m held -- sleep 600 &
	child $!
done
has_lock() { # GROUP
	raftctl -g "$1" -t 5s lock --list -j held | grep -q '"held"'
}
all_locked() {
	for locked in 1 $groups; do
		has_lock "$locked" || return
	done
}
ok "each group has a lock" wait_for 60 all_locked

# ---- a backup under load ----------------------------------------------------

for group in 1 $groups; do
	loadgen run -g "$group" --clients 2 --keys 200 --time 600s \
	    --progress none >"$T/load.$group" 2>&1 &
	child $!
	loads="${loads-} $!"
done
loaded() {
	for busy in 1 $groups; do
		[ "$(raftctl -g "$busy" -t 5s ls | wc -l)" -gt 100 ] || return
	done
}
ok "each group receives writes from loadgen" wait_for 60 loaded
ok "raftsnap save --all saves all groups under load" \
    raftsnap save --all "$T/backup"
ok "raftsnap verify accepts a backup from a pipe" \
    sh -c 'raftsnap save --all - | raftsnap verify -'
# shellcheck disable=SC2086 # several words
kill $loads

ok "raftsnap verify needs no cluster" \
    env RAFT_ENDPOINTS= raftsnap verify "$T/backup"
raftsnap info "$T/backup" >"$T/info"
is "the backup contains every group with its name" \
    "$(jq -s -c '[map(.group), map(.name)]' "$T/info")" \
    '[[1,2,3,4,5],[null,"orders","carts","users","jobs"]]'
is "the backup of every group contains leases and locks" \
    "$(jq -s 'all(.leases > 0 and .locks > 0)' "$T/info")" true
is "raftsnap cat reads a key of one group from the backup" \
    "$(raftsnap -g carts cat "$T/backup" before)" "in carts"
is "tar lists the snapshot of every group in the backup" \
    "$(tar tf "$T/backup" | tr '\n' ' ')" \
    "1.snap 2-orders.snap 3-carts.snap 4-users.snap 5-jobs.snap complete "

# ---- all servers lose their files -------------------------------------------

members=$(raftctl members -j | jq -r '"-m \(.id)=\(.address)"')
for id in 1 2 3; do
	raftlab kill $id
	rm -r "${RAFT_LAB:?}/$id"
done
# shellcheck disable=SC2086 # several words
ok "raftsnap restore restores all groups" \
    raftsnap restore $members "$T/backup" "$T/new"
cp "$T/tap.out" "$T/made"
is "raftsnap restore creates a directory for each server and group" \
    "$(jq -s length "$T/made")" 15
for group in 1 2 3 4 5; do
	dir=$T/new/2
	[ $group = 1 ] || dir=$dir/groups/$group
	is "group $group: records, leases and locks equal those of the backup" \
	    "$(raftsnap -g $group save "$T/backup" - |
		raftsnap diff - "$dir" 2>&1)" ""
done
# The digest covers the revision, which raftsnap restore increases by default.
# shellcheck disable=SC2086 # several words
raftsnap restore --advance 0 $members "$T/backup" "$T/same" >"$T/made"
is "raftsnap restore --advance 0 keeps the digest of every group" \
    "$(jq -s -c 'map([.group, .digest]) | unique' "$T/made")" \
    "$(jq -s -c 'map([.group, .digest])' "$T/info")"
for id in 1 2 3; do
	mv "$T/new/$id" "$RAFT_LAB/$id"
	raftlab start $id
done
serves() {
	for back in 1 $groups; do
		[ "$(raftctl -g "$back" -t 5s get before)" = "in $back" ] ||
		    return
	done
}
ok "every restored group serves reads" wait_for 120 serves
for group in 1 $groups; do
	ok "$group: the restored key still has its lease" \
	    sh -c 'raftctl -g "$1" -t 20s get leased | grep -qx "$1"' - "$group"
	ok "$group: the restored lock is still held" has_lock "$group"
	ok "$group: the restored group accepts writes" \
	    raftctl -g "$group" -t 20s put after "in $group"
done
all_in_sync() {
	raftctl -t 20s group ls -j | jq -se 'length > 0 and all(.ok)'
}
wait_for 20 all_in_sync
is "all restored groups have their three servers" \
    "$(raftctl -t 20s group ls -j |
    jq -s -c 'map([.name, .ok, .servers])')" \
    '[["orders",true,[1,2,3]],["carts",true,[1,2,3]],["users",true,[1,2,3]],["jobs",true,[1,2,3]]]'

end
