#!/bin/sh
# test_streams_full_shared.sh: deleting a topic frees the full disks of three
# servers, although an older topic is much larger than the reserve.
# long: fills three disks
. "$(dirname "$0")/../lib.sh"

own_network -m "a large topic on full disks"
cd "$T" || exit 71
lab -n 3 -- --election 2s --wal-segment 1M --snapshot-size 8M
export RAFT_TIMEOUT=60s
python=$(find_python msgpack)
for id in 1 2 3; do
	mkdir -p "$RAFT_LAB/$id/groups"
	mount -t tmpfs -o size=48m none "$RAFT_LAB/$id/groups"
done
raftctl group add --streams --on 1,2,3 logs >/dev/null
for part in $(seq 1 20); do
	seq -f "$part.%099990.0f" 6 | tee -a kept | raftctl -g logs append kept
done
seq -f '%099999.0f' 6 >part
# A disk can be full for a moment, until its segments are archived.  In the end,
# each archive has 38 to 41 MB.
is_full() {
	for _ in $(seq 1 100); do
		raftctl -g logs append busy <part 2>err || break
	done
	[ "$(du -scm "$RAFT_LAB"/[123]/groups/2/archive | tail -n 1 |
	    cut -f 1)" -gt 116 ]
}
wait_for 60 is_full
like "the disks become full" "$(cat err)" '*full*'

delete_busy() {
	RAFT_GROUP=logs "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call stream.delete '["busy"]' | grep -q succeeded
}
ok "the busy topic can be deleted" wait_for 60 delete_busy
ok "a server releases its base" \
    wait_for 40 grep -q event=base_released "$RAFT_LAB"/[123].log
raftlab kill 1
raftlab start 1
has_space() { # ID
	[ "$(du -sm "$RAFT_LAB/$1/groups" | cut -f1)" -lt 36 ]
}
has_records() { # ID
	raftctl -s "$(client_of "$1")" -g logs tail --all kept | cmp -s - kept
}
for id in 1 2 3; do
	ok "server $id frees its disk" wait_for 60 has_space $id
	ok "server $id has the older topic" wait_for 60 has_records $id
done
ok "append succeeds again" wait_for 60 raftctl -g logs append busy again
ok "all replicas get their bases back" raftctl wait healthy
umount -l "$RAFT_LAB"/[123]/groups
end
