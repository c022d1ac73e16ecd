#!/bin/sh
# test_mounted_archive.sh: the removal of a replica leaves a mounted archive.
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "a mounted archive"
small_segments
cd "$T" || exit 71
lab -n 1
export RAFT_TIMEOUT=60s
raftctl group add --streams logs >/dev/null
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
find far | sort >before
raftctl group rm logs >/dev/null
ok "the replica is removed" wait_for 60 grep -q event=erased "$RAFT_LAB/1.log"
raftlab stop 1
is "only the mount remains" "$(ls "$replica")" archive
is "it has all its files" "$(find far | sort | comm -13 - before)" ""
umount "$replica/archive"
end
