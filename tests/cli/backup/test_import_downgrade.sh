#!/bin/sh
# test_import_downgrade.sh: the previous release can serve an imported snapshot,
# and does not hold its stream groups at an old level.
# long: builds an earlier release
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

if ! git -C "$top" cat-file -e 65202c618 2>/dev/null; then
	skip "the previous release" "the Git history is missing"
	end
fi
old=$("$top/tests/release/build" 65202c618) || exit 1

echo '{"key": "k", "value": "v"}' | raftsnap import - "$T/first.snap"
lab -n 1
raftlab stop 1
rm -r "${RAFT_LAB:?}"/1/*
ok "the snapshot is restored" raftsnap restore -n 1 \
    -m "1=$(server_field 1 peer)" "$T/first.snap" "$RAFT_LAB/1"
ok "the previous release starts" env RAFTLAB_BIN="$old" raftlab start 1
is "it has the key" "$(raftctl get k)" v
ok "it lets its stream groups rise" status_shows '.streams_upgraded'
end
