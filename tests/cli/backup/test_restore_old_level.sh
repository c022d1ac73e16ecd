#!/bin/sh
# test_restore_old_level.sh: restore warns if it gives the revisions 16 digits.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

restore() { # DIR [OPTION...]
	dir=$1
	shift
	{ raftsnap restore "$@" -m "1=unix:$T/peer" "$T/backup" "$T/$dir" \
	    >/dev/null; } 2>&1
}

lab -n 1 -- --level-max 12
raftctl -t 30s put key value
raftsnap -t 30s save "$T/backup"
like "restore warns of a backup from below level 13" "$(restore long)" \
    '*16 digits*--advance*'
is "restore --advance does not warn" "$(restore short --advance 1000)" ""
is "verify does not warn" "$(raftsnap verify "$T/backup" 2>&1 >/dev/null)" ""
end
