#!/bin/sh
# test_root_by_hand.sh: if root runs raftd on the data directory of another
# user, all new files belong to that user.
. "$(dirname "$0")/../../common/lib.sh"

if ! setpriv --reuid 65534 --regid 65534 --clear-groups true 2>/dev/null ||
    [ "$(id -u)" != 0 ]; then
	skip "file owners after root has run raftd" "needs root"
	end
fi
cd "$T" || exit 71
chmod 711 .
mkdir d
chown 65534:65534 d
raftd -n 1 -d "$T/d" --bootstrap "1=unix:$T/p" -c "unix:$T/c" \
    --wal-segment 1M --archive 10M 2>log &
server=$!
child $server
RAFT_ENDPOINTS=$T/c RAFT_TIMEOUT=30s
export RAFT_ENDPOINTS RAFT_TIMEOUT
ok "raftd serves the directory of another user" raftctl put k v
ok "raftd takes a snapshot" raftctl snapshot
ok "raftd creates a group" raftctl group add orders
ok "the group accepts a write" raftctl -g orders put k v
ok "the group takes a snapshot" raftctl -g orders snapshot
kill $server
wait $server
is "all files belong to the owner of the directory" \
    "$(find d ! \( -uid 65534 -gid 65534 \))" ""

# Root could not open its files again if it gave them away without this right.
set -- setpriv --inh-caps=-all --bounding-set=-dac_override,-dac_read_search
mkdir -m 770 shared
chown 65534:0 shared
"$@" "$(command -v raftd)" -n 1 -d "$T/shared" --bootstrap "1=unix:$T/p" \
    -c "unix:$T/c" 2>log &
child $!
if "$@" "$(command -v raftd)" --version >/dev/null 2>&1; then
	ok "root without CAP_DAC_OVERRIDE can use a shared directory" \
	    raftctl put k v || show log
else
	skip "root without CAP_DAC_OVERRIDE" "raftd cannot run in this way"
fi
end
