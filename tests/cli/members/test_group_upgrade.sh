#!/bin/sh
# test_group_upgrade.sh: the stream groups of a new cluster have its feature
# level.  Those of an upgraded cluster wait for `raftctl group upgrade`.
# no-tls: its servers use only Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
small_segments

cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/d/raftd.sock" RAFT_TIMEOUT=30s
serve() { # OPTION...
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" "$@" 2>>log &
	server=$!
	child $server
	raftctl wait healthy >/dev/null
}
stop() {
	kill "$server"
	wait "$server"
}
has_level() { # GROUP LEVEL [OPTION...]
	status_shows ".level_in_effect == $2" -g "$1" ${3:+-s "$3"}
}
add_group() { # NAME LEVEL
	raftctl group add --streams "$1" && wait_for 30 has_level "$1" "$2"
}
# Print the problems that doctor finds, and its note.
advice() {
	complaints
	raftctl doctor -j | jq -r 'select(.what == "streams") | "\(.ok) \(.detail)"'
}
# Succeed if a group has level 14 after a write, which follows any rise.
# For scripts, its `level` is that of group 1.
is_held() { # GROUP [ENDPOINT]
	wait_for 30 has_level 1 16 "${2-}" &&
	    wait_for 30 has_level "$1" 14 "${2-}" &&
	    raftctl ${2:+-s "$2"} -g "$1" append web x &&
	    status_shows '.level == 16 and .level_in_effect == 14' \
		-g "$1" ${2:+-s "$2"}
}
recover() {
	stop
	raftctl -j recover plan --all "$T/d" >plan &&
	    raftwal recover --all --plan plan --write \
		--confirm "$(jq -r .cluster plan)" "$T/d" >/dev/null
	serve
}

serve
ok "a stream group of a new cluster gets level 16" add_group logs 16
is "doctor has no note for a new cluster" "$(advice)" ""
raftsnap save --streams new
stop
restore_cluster new again 1 >/dev/null
start_restored again
ok "its backup needs no step either" \
    status_shows .streams_upgraded -s "$restored"
stop_restored
rm -r d

# ---- before the step --------------------------------------------------------

serve --level-max 14
add_group logs 14 >/dev/null
must_fail "the step needs level 15 in group 1" 75 raftctl -t 300ms group upgrade
is "doctor does not suggest it yet" "$(advice)" ""
stop
serve
ok "a stream group of an upgraded cluster stays at level 14" is_held logs
raftctl group add --streams later >/dev/null
ok "so does a group that is added later" is_held later
like "doctor suggests the step in a note" "$(advice)" \
    "true *'raftctl group upgrade'*"
if python=$(find_python msgpack); then
	like "a request that needs the step names it" "$("$python" - <<'END'
import msgpack, socket
link = socket.socket(socket.AF_UNIX)
link.connect("d/raftd.sock")
replies = msgpack.Unpacker(link.makefile("rb", 0))
for call in (["hello", [{"group": "logs"}]],
             ["append", ["web", [b"x"], {"fit": 1}]]):
    link.sendall(msgpack.packb([0, 1] + call))
    print(next(replies)[2])
END
	)" "*needs feature level 15*raftctl group upgrade*"
else
	skip "the error for a new feature" "python3-msgpack is missing"
fi
is "a dry run prints the levels" \
    "$(raftctl group upgrade -n -j | jq -r '.name, .level' | xargs)" \
    "logs 14 later 14"
raftsnap save --streams held
restore_cluster held before 1 >/dev/null
start_restored before
ok "a restored cluster also waits" is_held logs "$restored"
stop_restored
recover
ok "a recovered cluster also waits" is_held logs

# ---- after the step ---------------------------------------------------------

is "the step raises all stream groups" \
    "$(raftctl group upgrade -j | jq -r '.name, .level' | xargs)" \
    "logs 16 later 16"
ok "it can be repeated" raftctl group upgrade
is "the note is gone" "$(advice)" ""
raftctl compact >/dev/null
recover
ok "a snapshot and a recovery keep the step" add_group last 16
raftsnap save --streams upgraded
restore_cluster upgraded after 1 >/dev/null
start_restored after
ok "a backup keeps it, too" status_shows .streams_upgraded -s "$restored"
stop_restored
is "the records are still there" "$(raftctl -g logs tail --all web | xargs)" "x x"
end
