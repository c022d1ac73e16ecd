#!/bin/sh
# test_restore_again.sh: restore one backup twice, member by member, and
# continue a watch of the first cluster in the second.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

export RAFT_TIMEOUT=20s
lab -n 1
i=0
while [ $i -lt 20 ]; do
	i=$((i + 1))
	echo "put old/$i v"
done | raftctl shell >/dev/null
raftsnap save "$T/backup" || tap 1 "save writes the backup"
before=$(raftsnap info "$T/backup" | jq .rev)

# Restore and start two members.  Create each directory separately, as on two
# machines.
restored() { # NAME
	members="-m 1=unix:$T/$1.1.p -m 2=unix:$T/$1.2.p"
	for id in 1 2; do
		# shellcheck disable=SC2086
		raftsnap restore -n $id "$T/backup" "$T/$1.$id" $members \
		    >>"$T/$1.json" 2>>"$T/$1.err" || return
		raftd -n $id -d "$T/$1.$id" -p "unix:$T/$1.$id.p" \
		    -c "unix:$T/$1.$id.s" 2>"$T/$1.$id.log" &
		child $!
	done
	RAFT_ENDPOINTS=unix:$T/$1.1.s,unix:$T/$1.2.s
	export RAFT_ENDPOINTS
	wait_for 30 raftctl -t 1s wait healthy
}
same_state() {
	raftctl status --all -j | jq -se 'length == 2 and
	    (map(.rev) | unique | length) == 1' &&
	    raftctl hash >"$T/hash" 2>&1
}

ok "a backup can be restored member by member" restored one
is "restore prints no warning" "$(cat "$T/one.err")" ""
is "both restored members have one cluster id and digest" \
    "$(jq -s -c '[map(.cluster), map(.digest)] |
    map(unique | length)' "$T/one.json")" "[1,1]"
ok "the restored cluster accepts a write" raftctl put new/0 v
ok "both restored members have the same state after a write" \
    wait_for 20 same_state
for i in 1 2 3 4 5; do
	raftctl put new/$i v
done
cursor=$(raftctl get -j new/5 | jq .mod_rev)

ok "the same backup can be restored again" restored two
is "both members of the second cluster have one id and digest" "$(jq -s -c '[
    map(.cluster), map(.digest)] | map(unique | length)' "$T/two.json")" "[1,1]"
for i in 1 2 3 4 5 6 7 8 9; do
	raftctl put new/$i v
done
# The client saw five writes of the first cluster, and none of the nine writes
# of the second.
must_fail "watch from a revision of the first cluster exits with 75" 75 \
    raftctl watch --stall 10s --since "$cursor" --prefix --count 1 new/
like "the error of watch says that changes are no longer kept" \
    "$(cat "$T/err")" "*no longer kept*"
must_fail "watch from a revision before the backup exits with 75" 75 \
    raftctl watch --stall 10s --since "$before" --prefix --count 1 new/
ok "watch --on-compacted resync prints all nine keys" \
    sh -c 'raftctl watch --stall 20s \
    --since "$1" --on-compacted resync --prefix --count 9 new/ |
	grep -c new/ | grep -qx 9' - "$cursor"

# The revisions of the second cluster must be higher than those of the first,
# and equal on both members.
rev=$(raftctl get -j new/9 | jq .mod_rev)
ok "the second cluster has higher revisions than the first" \
    test "$rev" -gt "$cursor"
ok "both members of the second cluster have the same state" \
    wait_for 20 same_state

# Members restored with different options must not form one cluster.
for id in 1 2; do
	raftsnap restore -n $id --advance ${id}000 -m "1=unix:$T/odd.1" \
	    -m "2=unix:$T/odd.2" "$T/backup" "$T/odd$id" >"$T/odd.json"
	raftd -n $id -d "$T/odd$id" -p "unix:$T/odd.$id" -c "unix:$T/odd.s$id" \
	    2>"$T/odd$id.log" &
	child $!
done
ok "members restored with different --advance refuse each other" \
    wait_for 20 grep -q 'refused.*another cluster.*--advance' "$T/odd1.log"
end
