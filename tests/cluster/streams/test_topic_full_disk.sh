#!/bin/sh
# test_topic_full_disk.sh: raftctl topic frees a disk that a Kafka topic has
# filled, although group 1 is on the same disk and refuses all writes.
# long: it fills a disk
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "raftctl topic frees a full disk"
cd "$T" || exit 71
mkdir disk
mount -t tmpfs -o size=32m none disk || exit 71
trap 'umount -l "$T/disk"; finish' EXIT
export RAFT_ENDPOINTS="unix:$T/client" RAFT_TIMEOUT=60s
# With smaller segments, the stream group can begin to copy its records when the
# disk is full.  The copies use up its room, and group 1 takes all the rest.
raftd -n 1 -d disk/d --bootstrap "1=unix:$T/peer" -c "$RAFT_ENDPOINTS" \
    --kafka 127.0.0.1:0 --wal-segment 1M --snapshot-size 1M 2>log &
child $!
raftctl wait healthy >/dev/null
broker=$(raftctl status -j | jq -r .kafka)
wait_for 60 raftctl -t 10s -g streams wait healthy
head -c 100000 /dev/urandom >value
accepts_writes() {
	raftctl put key x && raftctl -g streams append other x
}

echo first | kcat -b "$broker" -t runaway -P
for _ in $(seq 400); do
	raftctl -g streams append runaway @value 2>err || break
done
like "the disk is full for records" "$(cat err)" "*full*"
for i in $(seq 400); do
	raftctl put "key/$i" @value 2>err || break
done
like "the disk is full for group 1" "$(cat err)" "*full*"
ok "rm deletes the topic" raftctl topic rm runaway
ok "the groups accept writes after the deletion" wait_for 60 accepts_writes
must_fail "the topic is gone" 1 raftctl topic show runaway

end
