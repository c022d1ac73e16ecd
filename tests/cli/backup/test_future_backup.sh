#!/bin/sh
# test_future_backup.sh: raftsnap names the version that a snapshot of a future
# feature level needs.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python struct)
cd "$T" || exit 71
echo '{"key": "k", "value": "v"}' | raftsnap import - snap
"$python" -B "$top/tests/cli/backup/set_level.py" snap 99
refuses() { # COMMAND ARGUMENT...
	must_fail "$1 refuses a future snapshot" 65 raftsnap "$@"
	like "$1 names the needed version" "$(cat "$T/err")" \
	    '*feature level 99*version 1.99 or later*'
}
refuses verify snap
refuses info snap
refuses export snap
refuses restore snap new -m "1=unix:$T/peer"
end
