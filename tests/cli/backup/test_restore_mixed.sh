#!/bin/sh
# test_restore_mixed.sh: members that the raftsnap of release b86390cf and the
# current one restore get the same cluster IDs, although only one keeps zones.
# long: builds an earlier release
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

if ! git -C "$top" cat-file -e b86390cf 2>/dev/null; then
	skip "a restore by two releases" "the Git history is missing"
	end
fi
old=$("$top/tests/release/build" b86390cf) || exit 1
prepare() {
	raftctl group add orders && raftctl group add --streams events &&
	    raftctl tune --zone east --name left --priority 3 1 &&
	    raftctl -g orders tune --priority 4 1 &&
	    raftctl -g events tune --priority 5 1 &&
	    "$old/raftsnap" save --streams "$T/backup"
}
restored_ids() { # RAFTSNAP DIR
	"$1" -j restore -n 1 -m 1=unix:/1,2=unix:/2 "$T/backup" "$2" 2>"$T/err" |
	    jq -r .cluster
}

export RAFTLAB_BIN="$old"
lab -n 1
ok "an old cluster with zones and priorities is saved" prepare
ids=$(restored_ids "$old/raftsnap" "$T/old")
is "the old raftsnap restores three groups" "$(echo "$ids" | wc -l)" 3
is "the current one chooses the same IDs" \
    "$(restored_ids raftsnap "$T/new")" "$ids"
end
