#!/bin/sh
# test_mounted_archive.sh: the removal of a replica leaves a mounted archive.
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "a mounted archive"
cd "$T" || exit 71
lab -n 2 -- --snapshot-size 0 --wal-segment 64K
export RAFT_TIMEOUT=60s
raftctl group add --streams --on 1 logs >/dev/null
raftctl -g logs append orders first
raftlab stop 1
replica=$RAFT_LAB/1/groups/2
mv "$replica/archive" far
mkdir "$replica/archive"
echo other | tee far/other >far/wal/other
mount --bind far "$replica/archive"
raftlab start 1
is "a replica works with a mounted archive" \
    "$(raftctl -g logs tail --all orders)" first
has_archive() {
	seq -f '%0999.0f' 100 | raftctl -g logs append filler
	raftctl -g logs snapshot >/dev/null
	ls far/wal/*.wal >/dev/null 2>&1
}
wait_for 60 has_archive
raftctl group move logs 1 2 >/dev/null
ok "the replica leaves" wait_for 60 test ! -e "$replica/identity"
is "its files are set aside" "$(cat far/removed-1/wal/other)" other
ok "a new replica can use the mount" raftctl group move logs 2 1
is "it has the records" "$(raftctl -g logs tail --all orders)" first
find far/other far/removed-1 far/wal | sort >before
raftctl group rm logs >/dev/null
ok "the replica is removed" wait_for 60 test ! -e "$replica/identity"
raftlab stop 1
is "only the mount remains" "$(ls "$replica")" archive
is "it has all its files" "$(find far | sort | comm -13 - before)" ""
is "no step has failed" "$(grep event=erase.f "$RAFT_LAB/1.log")" ""
umount "$replica/archive"
end
