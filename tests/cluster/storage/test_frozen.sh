#!/bin/sh
# test_frozen.sh: a server whose file system is frozen responds to its clients,
# gives up its leadership, and continues after the thaw.  Its stderr is on that
# file system, too.
. "$(dirname "$0")/../lib.sh"

needs "a frozen file system" disk
own_network -m "a frozen file system"
export RAFT_TIMEOUT=30s

# This path exists only on the test's own file system.
inside=$T/disk/lost+found
watchdog=
freeze() {
	# Not even SIGKILL ends a frozen server, so thaw if the test is killed.
	# shellcheck disable=SC2016 # the inner shell expands $1
	setsid sh -c 'sleep 150; fsfreeze -u "$1"' sh "$inside" \
	    >/dev/null 2>&1 &
	watchdog=$!
	fsfreeze -f "$inside"
}
thaw() {
	fsfreeze -u "$inside" && kill -- "-$watchdog"
}
trap 'thaw 2>/dev/null; umount -l "$T/disk"; finish' EXIT

mkdir "$T/disk"
truncate -s 256M "$T/image"
mkfs.ext4 -q "$T/image"
ok "the test mounts a file system" mount -o loop "$T/image" "$T/disk" || end
small_segments
lab -- --election 2s --gateway 127.0.0.1:0
raftlab stop 1
for name in 1 1.log; do
	mv "$RAFT_LAB/$name" "$T/disk"
	ln -s "$T/disk/$name" "$RAFT_LAB/$name"
done
echo RAFT_HTTP=127.0.0.1:9100 >>"$RAFT_LAB/1.env"
raftlab start 1
frozen=$(client_of 1)
raftctl group add more >/dev/null
for group in 1 more; do
	wait_for 60 is_calm -g $group
	raftctl -g $group transfer 1 >/dev/null
done

# With HTTP/2, curl drops the error that precedes the reset of a stream.
watch() { # REQUIRES-LEADER
	curl_gateway 1 /v3/watch --http1.1 -sN -m 150 -H "hasleader: $1" \
	    -d '{"create_request":{"key":"a2V5"}}'
}
for required in false true; do
	: >"$T/watched.$required"
	watch $required >"$T/watched.$required" &
	child $!
	wait_for 30 grep -q created "$T/watched.$required"
done

ok "the file system of the leader freezes" freeze || end
for group in 1 more; do
	ok "group $group: a write succeeds" raftctl -g $group put key first
	ok "group $group: the leader reports its disk and hands over" \
	    wait_for 30 status_shows '.disk == "stalled" and .leader > 1' \
	    -s "$frozen" -g $group || end
done
ok "a new group starts on the other servers" raftctl group add --on 1,2,3 late

# Write until the follower's queue of jobs is full.
lags() {
	loadgen run -s "$(client_of 2)" --mix put=1 --keys 1 --ops 1000 \
	    --clients 2 --value-size 8K --timeout 30s >/dev/null
	status_shows ".last + 500 < $(raftctl -s "$(client_of 2)" status -j |
	    jq .last)" -s "$frozen"
}
ok "the follower responds although it accepts no more entries" \
    wait_for 60 lags || end
ok "the follower forwards a write" raftctl -s "$frozen" put key second
is "the follower forwards a read" "$(raftctl -s "$frozen" get key)" second

for id in 2 3; do
	raftctl -s "$(client_of $id)" compact >/dev/null
done
ok "the leader offers a snapshot to the follower" wait_for 30 \
    grep -q 'event=snapshot_send .*peer=1' "$RAFT_LAB"/[23].log
# After the error "no leader", etcd's clients would not try another server.
for required in false true; do
	ok "hasleader $required: the gateway ends a watch because of the disk" \
	    wait_for 30 grep -q "disk of this server" "$T/watched.$required"
	like "hasleader $required: it refuses a new watch" \
	    "$(watch $required)" "*disk of this server*"
done
like "the gateway serves a read" \
    "$(curl_gateway 1 /v3/kv/range -s -m 30 -d '{"key":"a2V5"}')" '*c2Vjb25k*'
like "the health page names the disk" \
    "$(curl -s -m 30 http://127.0.0.1:9100/health)" "*disk does not respond*"
ok "the server has metrics" curl -sf -m 30 http://127.0.0.1:9100/metrics

ok "the file system was frozen until now" thaw
for group in 1 more late; do
	ok "group $group: the server catches up" wait_for 60 is_calm -g $group
done
ok "all servers have the same state" same_hash
ok "the log has the lines from the frozen time" \
    grep -q event=disk_stalled "$RAFT_LAB/1.log"
end
