#!/bin/sh
# test_backup_full.sh: a restore of streams onto a small disk leaves nothing,
# and a backup does not keep a full disk from being freed.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
own_network -m "backups and full disks"
small_segments

cd "$T" || exit 71
mkdir disk small
mount -t tmpfs -o size=48m none disk
raftd -n 1 -d disk/data --bootstrap "1=unix:$T/peer" -c "unix:$T/client" \
    --election 2s --snapshot-size 2M 2>log &
server=$!
child $!
export RAFT_ENDPOINTS="unix:$T/client" RAFT_TIMEOUT=60s
ok "the server starts" raftctl wait ready
raftctl group add --streams logs >/dev/null
seq -f '%010000.0f' 200 >part
for _ in 1 2 3; do
	raftctl -g logs append web <part
done
ok "a backup succeeds" raftsnap -t 60s save --streams backup

for size in 64k 1m 3m 6m; do
	mount -t tmpfs -o size=$size none small
	must_fail "restore fails on a disk of $size" 74 \
	    raftsnap restore -m 1=a:1 backup small/new
	like "the error names the cause" "$(cat err)" "*[Nn]o space*"
	is "the failed restore leaves nothing" "$(ls -A small)" ""
	umount small
done

call() { RAFT_GROUP=logs "$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" call "$@"; }
raftctl group keep --keep-size 1M logs >/dev/null
# Together, these records are larger than the disk.
append_while_held() {
	for _ in $(seq 30); do
		call backup.hold '[]' | grep -q applied &&
		    wait_for 30 raftctl -t 20s -g logs append web <part || return
	done
}
ok "the group accepts records although a backup holds its log" \
    append_while_held || show log
ok "the disk was full meanwhile" grep -q 'event=nospace' log
kill $server && wait $server
umount -l disk

# ---- a follower that lags because its disk is full ---------------------------

mount -t tmpfs -o size=16m none disk
peers=1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3
for place in 1:one 2:two 3:disk/three; do
	raftd -n "${place%:*}" -d "${place#*:}" --bootstrap "$peers" \
	    -c "unix:$T/c${place%:*}" --election 2s 2>>logs &
	child $!
done
RAFT_ENDPOINTS=unix:$T/c1
raftctl wait healthy >/dev/null
raftctl transfer 1 >/dev/null
cat /dev/zero >disk/filler 2>/dev/null
for _ in $(seq 40); do
	head -c 500000 /dev/zero | raftctl put large -
done
wait_for 60 status_shows '.disk == "full"' -s "unix:$T/c3"
raftctl put last acknowledged
# Leave room for a snapshot, but not for the next entry.
truncate -s -100K disk/filler
ok "a backup that begins at that follower succeeds" \
    raftsnap -t 60s -s "unix:$T/c3,unix:$T/c1" save newest
is "it has the last write" "$(raftsnap cat newest last)" acknowledged
umount -l disk
end
