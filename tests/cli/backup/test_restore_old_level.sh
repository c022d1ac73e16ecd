#!/bin/sh
# test_restore_old_level.sh: restore warns if it gives the revisions 16 digits.
. "$(dirname "$0")/../../common/lib.sh"

restore() { # DIR [OPTION...]
	dir=$1
	shift
	{ raftsnap restore --partial "$@" -m "1=unix:$T/peer" "$T/saved.snap" \
	    "$T/$dir" >/dev/null; } 2>&1
}

# This release has saved its snapshot at level 10.
tar -C "$T" -xf "$top/tests/release/1c728917.tar.zst" saved.snap || exit 71
like "restore warns of a backup from below level 13" "$(restore long)" \
    '*16 digits*--advance*'
restore short --advance 1000 >"$T/said"
is "restore --advance does not warn" "$? $(grep -c digits "$T/said")" "0 0"
raftsnap verify --partial "$T/saved.snap" >"$T/said" 2>&1
is "verify does not warn" "$? $(grep -c digits "$T/said")" "0 0"
end
