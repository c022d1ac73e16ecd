#!/bin/sh
# test_full_group_reported.sh: producers, health, doctor and the metrics report
# a stream group whose disk is full, although group 1 still works.  Consumers
# go on reading.
# long: fills a disk
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../lib.sh"

needs "reports of a full stream group" mount
if ! command -v kcat >/dev/null; then
	skip "reports of a full stream group" "kcat is not installed"
	end
fi

mkdir "$T/disk"
unshare -m sh -c 'mount -t tmpfs -o size=64m none "$1/disk" &&
    exec raftd -n 1 -d "$1/disk/d" --bootstrap "1=unix:$1/p" -c "unix:$1/c" \
    --wal-segment 2M --snapshot-size 1M --kafka 127.0.0.1:0 \
    --http 127.0.0.1:0' - "$T" 2>"$T/log" &
server=$!
child $server
export RAFT_ENDPOINTS="unix:$T/c"
has_broker() {
	broker=$(raftctl -t 5s status -j | jq -er .kafka)
}
ok "the server starts" wait_for 30 has_broker || show "$T/log"
http=$(raftctl -t 5s status -j | jq -r .http)
produce() { # COUNT
	yes "$(printf %099999d 0)" | head -n "$1" |
	    kcat -b "$broker" -P -t web -X message.timeout.ms=3000
}
refusal() {
	"$python" "$top/tests/interop/kafka/kafka_raw.py" refusal "$broker" web
}
is_refused() {
	produce 200
	[ "$(refusal)" = "56 the disk of the stream group is full" ]
}
reports() { # COMMAND
	raftctl -t 20s -j "$1" >"$T/findings"
	[ $? = 1 ] && jq -es 'map(select(.what | startswith("group "))) |
	    map(select(.detail == "on server 1: the disk is full")) |
	    length > 0 and all(.ok | not)' "$T/findings" >/dev/null
}

ok "a producer can write at first" wait_for 60 produce 1
ok "the cluster is healthy at first" raftctl -t 30s wait healthy
ok "a producer gets the cause when the disk is full" wait_for 120 is_refused
ok "health names the full group" reports health || show "$T/findings"
ok "doctor names the full group" reports doctor || show "$T/findings"
must_fail "wait healthy does not succeed" 124 raftctl -t 2s wait healthy
"$python" "$top/tests/common/http.py" get "$http" /groups/metrics >"$T/page"
ok "the series of the alert RaftDisk names the full group" \
    grep -q '^raftd_disk{group="streams",state="ok"} 0$' "$T/page" ||
    grep '^raftd_disk{' "$T/page"
sync_page() {
	"$python" "$top/tests/common/http.py" get "$http" /groups/syncz | paste -s
}
like "/groups/syncz names the full group" "$(sync_page)" '503 *"streams"*'

consume() { # GROUP
	timeout 40 kcat -b "$broker" -G "$1" -X auto.offset.reset=earliest \
	    -X enable.auto.offset.store=false -c 1 -f '%o\n' web
}
ok "a consumer group can read from the full disk" consume early
# Store members until the group refuses them.
use_up_reserve() {
	"$1" - "$T/c" <<'END'
import msgpack, socket, sys
link = socket.socket(socket.AF_UNIX)
link.connect(sys.argv[1])
replies = msgpack.Unpacker(link.makefile("rb", 0))
def call(*request):
    link.sendall(msgpack.packb([0, 1, *request]))
    return next(replies)[2]
call("hello", [{"group": "streams"}])
for size in 50000, 1000, 1:
    if not any(call("stream.members", ["r", b"m" * size]) for _ in range(999)):
        sys.exit("the group accepts all members")
END
}
if with_msgpack=$(find_python msgpack); then
	cat /dev/zero >"/proc/$server/root$T/disk/other" 2>/dev/null
	ok "another program takes the reserve" use_up_reserve "$with_msgpack"
	ok "a consumer group can still read" consume late
	rm "/proc/$server/root$T/disk/other"
else
	skip "a consumer without the reserve" "python3-msgpack is missing"
fi

delete() {
	[ "$("$python" "$top/tests/interop/kafka/kafka_raw.py" delete \
	    "$broker" web)" = 0 ]
}
ok "the topic can be deleted on the full disk" wait_for 30 delete
ok "the cluster becomes healthy again" raftctl -t 60s wait healthy
ok "a producer can write again" wait_for 60 produce 1
like "/groups/syncz succeeds again" "$(sync_page)" '200 *"ok":true*'
end
