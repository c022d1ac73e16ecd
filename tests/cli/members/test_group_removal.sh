#!/bin/sh
# test_group_removal.sh: a removed group acknowledges nothing, and a new group
# with its name continues above its revisions.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
small_segments
export RAFT_TIMEOUT=30s

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "the removal of groups" "python3-msgpack is missing"
	end
fi

token() { # GROUP
	# shellcheck disable=SC2016 # for the inner shell
	raftctl -g "$1" lock deploy -- sh -c 'echo $RAFT_LOCK_TOKEN'
}
count_endings() {
	cat "$RAFT_LAB"/*.log | grep -c event=group.removed
}
# greet ADDRESS GROUP FILE: select a group, create FILE, and print the response.
greet() {
	"$python" - "$@" <<'END'
import msgpack, socket, sys
s = socket.socket(socket.AF_UNIX)
s.settimeout(60)
s.connect(sys.argv[1][len("unix:"):])
s.sendall(msgpack.packb([0, 1, "hello", [{"group": sys.argv[2]}]]))
open(sys.argv[3], "w").close()
print(next(msgpack.Unpacker(s.makefile("rb", 0), read_size=1))[2])
END
}

export RAFT_ELECTION=1s
lab -n 3
for id in 1 2 3; do
	ok "server $id is ready" raftctl -s "$(client_of $id)" wait ready
done
away=$(follower)
near=$(seq 3 | grep -v "$away" | head -n 1)

# ---- a group with a leader --------------------------------------------------

raftctl group add --on "$near" orders >/dev/null
old=$(token orders)
is "a group with a new name starts at revision 0" "$old" 1
raftctl -g orders put stock 1
raftctl -g orders watch --initial --once --cursor "$T/cursor" stock >/dev/null
ok "group rm succeeds" raftctl group rm orders
is "group rm prints no warning" "$(cat "$T/tap.err")" ""
is "the group has ended in its own log" "$(count_endings)" 1
raftctl group add --on "$near" orders >/dev/null
new=$(token orders)
ok "the next group with the name has higher tokens" test "$new" -gt "$old"
is "its revisions have 14 digits" "${#new}" 14
must_fail "a watch of the old group cannot resume" 75 \
    raftctl -g orders watch --once --cursor "$T/cursor" stock
like "the watch names the cause" "$(cat "$T/err")" '*is no longer kept*'
raftctl -g orders put stock 2
raftctl -g orders put stock 3
is "a watch since revision 0 gets the changes of the new group" \
    "$(raftctl -g orders -j watch --since 0 --count 2 stock | jq -r .value |
	xargs)" "2 3"
raftctl -g orders compact "$(raftctl -g orders status -j | jq .rev)" >/dev/null
must_fail "it fails when the first change is discarded" 75 \
    raftctl -g orders watch --since 0 --count 2 stock

# ---- a group that must first elect a leader ---------------------------------

raftctl group add stalled >/dev/null
id=$(raftctl group ls -j | jq 'select(.name == "stalled").leader')
stalled=$(sed -n 's/.*event=group.start .*name=stalled pid=//p' \
    "$RAFT_LAB/$id.log")
kill -s STOP "$stalled"
ok "group rm succeeds while the leader hangs" \
    raftctl -s "$(client_of $((id % 3 + 1)))" group rm stalled
kill -s CONT "$stalled"
ok "this group has also ended in its own log" test "$(count_endings)" -gt 1

# ---- a group without a majority ---------------------------------------------

raftctl group add --on "$away" lone >/dev/null
old=$(token lone)
address=$(client_of "$away")
raftlab kill "$away"
ok "group rm removes a group without a majority" raftctl group rm lone
like "it warns that the group has not confirmed this" "$(cat "$T/tap.err")" \
    '*has not confirmed its removal*'
raftctl group add --on "$near" lone >/dev/null
ok "its successor has higher tokens, too" test "$(token lone)" -gt "$old"

# The server returns while group 1 cannot tell it about the removal.  It waits
# for two of its election timeouts.
others=$(seq 3 | grep -v "$away")
# shellcheck disable=SC2086 # a list
raftlab pause $others
RAFT_ELECTION=30s raftlab start "$away"
greet "$address" lone "$T/sent" >"$T/answer" &
greeter=$!
child $greeter
ok "a client selects the group on the returning server" \
    wait_for 30 test -e "$T/sent"
# shellcheck disable=SC2086 # a list
raftlab resume $others
wait $greeter
like "the client does not reach the old group" "$(cat "$T/answer")" \
    "*group 'lone' has no replica on this server*"

# ---- a large registry -------------------------------------------------------

read_bytes() { # PID
	sed -n 's/^rchar: //p' "/proc/$1/io"
}
"$python" - "$address" <<'END'
import msgpack, socket, sys
s = socket.socket(socket.AF_UNIX)
s.settimeout(60)
s.connect(sys.argv[1][len("unix:"):])
ops = [{"put": {"key": "raftkit/groups/%d" % n, "value": "old 1 removed"}}
       for n in range(100, 2100)]
answers = msgpack.Unpacker(s.makefile("rb", 0))
for i in range(0, len(ops), 100):
    s.sendall(msgpack.packb([0, 1, "txn", [{"then": ops[i:i + 100]}, {}]]))
    assert next(answers)[2] is None
END
is "the registry gets 2000 removed groups" $? 0
id=$(follower)
raftctl group add --on "$id" small >/dev/null
read -r pid _ <"$RAFT_LAB/$id.pid"
before=$(read_bytes "$pid")
ok "the server has a counter of read bytes" test "$before" -gt 0
for _ in $(seq 10); do
	greet "$(client_of "$id")" small "$T/sent"
done >"$T/answer"
is "a follower accepts ten clients" "$(grep -c None "$T/answer")" 10
ok "it does not fetch the registry for each" \
    test $(($(read_bytes "$pid") - before)) -lt 1000000

# ---- a cluster that is ahead of the clock -----------------------------------

raftsnap save --all "$T/backup"
raftlab down
raftsnap restore --advance 4000000000000000 "$T/backup" "$T/ahead" \
    --member "1=unix:$T/ahead.1.p"
start_restored ahead
export RAFT_ENDPOINTS="$restored"
old=$(token orders)
raftctl group rm orders
raftctl group add orders >/dev/null
ok "a successor passes revisions that are ahead of the clock" \
    test "$(token orders)" -gt "$old"
stop_restored
end
