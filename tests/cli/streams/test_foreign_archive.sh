#!/bin/sh
# test_foreign_archive.sh: an archive is a link to that of another group, or of
# another server.  A recovery and the removal of the group leave its files.
# A replica does not start with it.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
lab -n 4 -- --election 2s --snapshot-size 0 --wal-segment 64K
export RAFT_TIMEOUT=60s
raftctl group add --streams --on 1,2,3,4 logs >/dev/null
raftctl group add --streams --on 1,2 other >/dev/null
has_archives() {
	seq -f '%0999.0f' 100 | raftctl -g logs append orders
	for id in 1 2; do
		raftctl -s "$(client_of $id)" -g logs snapshot >/dev/null
	done
	ls "$RAFT_LAB"/1/groups/2/archive/wal/*.wal \
	    "$RAFT_LAB"/2/groups/2/archive/wal/*.wal >/dev/null 2>&1
}
wait_for 60 has_archives
raftlab stop 1 2 3 4
raftctl -o json recover plan "$RAFT_LAB"/[12]/groups/2 >plan
donor=$(jq .donor.id plan)
member=$RAFT_LAB/$((3 - donor))/groups/2
cp -R "$RAFT_LAB/$donor/groups/2/archive" far
list_files() {
	find far/wal -type f | sort | xargs cksum
}
before=$(list_files)

mv "$member/archive" own
ln -s "$T/far" "$member/archive"
is_refused() {
	! raftwal recover --plan plan --write \
	    --confirm "$(jq -r .cluster plan)" "$member" >/dev/null 2>err &&
	    grep -q "another replica" err
}
ok "a recovery refuses the archive of another server" is_refused
is "it has moved nothing" "$(list_files)" "$before"
raftlab start $((3 - donor))
ok "a replica does not start with that archive" wait_for 60 \
    grep -q 'has files of another replica' "$RAFT_LAB/$((3 - donor)).log"
raftlab stop $((3 - donor))
rm "$member/archive"
ln -s "$T/own" "$member/archive"
set -- far/wal/*.wal
cp "$1" own/wal/0000000000001000.wal

raftlab start 1 2 3 4
ok "a replica starts if the archive also has its own segments" \
    raftctl -s "$(client_of $((3 - donor)))" -g logs wait ready
raftctl -s "$(client_of "$donor")" -g other status >/dev/null
wrong=$RAFT_LAB/$donor/groups/3
mv "$wrong/archive" unused
ln -s "$T/far" "$wrong/archive"
raftctl group rm other >/dev/null
ok "the group is deleted" wait_for 60 test ! -e "$wrong"
is "the archive of another group remains" "$(list_files)" "$before"
ok "the server says so" grep -q event=erase.foreign "$RAFT_LAB/$donor.log"

mkdir shared a b
ln -s "$T/shared" a/archive
ln -s "$T/shared" b/archive
raftd -n 1 -d "$T/a" --wal-segment 64K --bootstrap "1=unix:$T/a.peer" 2>a.log &
child $!
first=$!
raftctl -s "$T/a/raftd.sock" wait ready
must_fail "two servers cannot share an empty archive" 78 \
    timeout 60 raftd -n 1 -d "$T/b" --bootstrap "1=unix:$T/b.peer"
like "the error names the archive" "$(cat err)" "*b/archive' is in use*"

# A server that has replaced another one can have inherited its archive.
kill $first
wait $first
cp -R far/wal shared
must_fail "a new server refuses the files of another one" 78 \
    timeout 60 raftd -n 1 -d "$T/b" --bootstrap "1=unix:$T/b.peer"
raftd -n 1 -d "$T/a" --wal-segment 64K --bootstrap "1=unix:$T/a.peer" 2>a.log &
child $!
ok "an existing store starts with them" raftctl -s "$T/a/raftd.sock" wait ready
end
