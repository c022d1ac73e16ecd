#!/bin/sh
# test_imported_cluster.sh: a cluster that starts from `raftsnap import` keeps
# the position of a reader that pauses for more than a week.  It does not claim
# to know the deletions before the import.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/moved_clock.sh"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=30s

records() { raftctl -g shop tail --reader billing orders | xargs; }

echo '{"key": "k", "value": "v", "create_rev": 9, "mod_rev": 9, "version": 1}' |
    raftsnap import - first.snap

lab -n 1 -- --election 10m --request-timeout 10m
raftlab stop 1
rm -r "${RAFT_LAB:?}"/1/*
ok "the snapshot is restored" raftsnap restore -n 1 --advance 0 \
    -m "1=$(server_field 1 peer)" first.snap "$RAFT_LAB/1"
raftlab start 1
pass_time 0s
must_fail "a watch cannot resume from before the import" 75 \
    raftctl -t 10s watch --since 5 --prefix deleted/

raftctl group add --streams --keep forever shop >/dev/null
printf 'one\ntwo\n' | raftctl -g shop append orders >/dev/null
is "the reader gets the first records" "$(records)" "one two"
pass_time 8d
# Positions expire only while the group applies entries.
for _ in 1 2 3; do
	raftctl -g shop append other x >/dev/null
	pass_time 1h
done
raftctl -g shop append orders three >/dev/null
is "after eight days, the reader gets only the new record" "$(records)" three
end
