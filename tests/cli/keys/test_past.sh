#!/bin/sh
# test_past.sh: raftd --archive and raftsnap --at restore any earlier state
# exactly, for example to undo a mistake.
. "$(dirname "$0")/../../common/lib.sh"

# Read the archive of the leader.  A follower that lags may receive a snapshot
# instead of entries, and then its archive has a gap.
# The long election timeout keeps the leader during a short stall.
lab -n 3 -- --archive 64M --snapshot-entries 40 --wal-segment 64K --election 2s
raftctl -t 30s wait healthy
server=$(leader)
dir=$RAFT_LAB/$server
raftctl put keep 'as it was'
good=$(raftctl get -j keep | jq .mod_rev)
i=0
while [ $i -lt 200 ]; do
	i=$((i + 1))
	echo "put k$((i % 30)) v$i"
	# With a slow disk, the server would take fewer snapshots by itself.
	[ $((i % 40)) -ne 0 ] || echo snapshot
done | raftctl -t 30s -s "$(client_of "$server")" shell >/dev/null
raftctl put keep 'by mistake'
bad=$(raftctl get -j keep | jq .mod_rev)
raftctl del k1 k2 k3
raftctl put last 1
is_cut() {
	test "$(find "$dir/archive/wal" -name '*.wal' | wc -l)" -ge 2 &&
	    test "$(find "$dir/archive/snap" -name '*.snap' | wc -l)" -ge 2
}
ok "the server archives log segments and snapshots" wait_for 20 is_cut
wait_for 20 raftsnap -d "$dir" --at "rev:$bad" info

is "--at prints an overwritten value" \
    "$(raftsnap -d "$dir" --at "rev:$((bad - 1))" cat keep)" "as it was"
ok "an old value can be piped from raftsnap into put" \
    sh -c 'raftsnap -d "$1" --at "rev:$2" cat keep |
	raftctl put keep -' - "$dir" "$good"
is "get returns the old value after the put" "$(raftctl get keep)" "as it was"
is "--at selects the exact revision" \
    "$(raftsnap -d "$dir" --at "rev:$good" info |
    jq -c '[.rev, .keys]')" "[$good,1]"
ok "export --at contains keys that were deleted later" sh -c \
    'raftsnap -d "$1" --at "rev:$2" export | jq -se "length == 31 and
	any(.key == \"k2\")"' - "$dir" "$bad"

raftctl put final 1
last_is_there() { [ "$(raftsnap -d "$dir" --at 1ms cat final)" = 1 ]; }
ok "--at finds the last write within 5 s" wait_for 5 last_is_there

# The leader timestamps log entries with its clock, here the clock of this host.
stamp=$(raftsnap -d "$dir" --at "rev:$bad" info | jq .created)
at=@$((stamp / 1000)).$(printf %03d $((stamp % 1000)))
ok "--at accepts a time in seconds since 1970" \
    sh -c 'raftsnap -d "$1" --at "$2" info |
	jq_true ".rev >= $3"' - "$dir" "$at" "$bad"
ok "--at accepts an age" raftsnap -d "$dir" --at 1ms verify

# raftsnap can rebuild a snapshot that a server has written.  Pause the server,
# so that it moves no file during the copy.
raftlab pause "$server"
cp -R "$dir" "$T/copy"
snap=$(find "$dir/archive/snap" -name '*.snap' | sort -t - -k 3n | tail -n 1)
raftlab resume "$server"
index=${snap##*-}
rm "$T/copy/archive/snap/${snap##*/}"
ok "save --at rebuilds a missing snapshot" \
    raftsnap -d "$T/copy" --at "index:${index%.snap}" \
    save "$T/again"
ok "the rebuilt snapshot has the same bytes as the original" \
    cmp "$T/again" "$snap"

# Start a new cluster with an old state.
ok "restore --at creates the directory of a new server" \
    raftsnap -d "$dir" --at "rev:$bad" \
    -n 1 -m "1=unix:$T/n.p" restore "$T/n"
raftd -n 1 -d "$T/n" -p "unix:$T/n.p" -c "unix:$T/n.s" \
    --bootstrap "1=unix:$T/n.p" --archive 200K --snapshot-entries 40 \
    --wal-segment 64K 2>"$T/n.log" &
child $!
ok "the new cluster becomes healthy" \
    wait_for 20 raftctl -s "unix:$T/n.s" -t 1s wait healthy
is "the new cluster has the value of the selected revision" \
    "$(raftctl -s "unix:$T/n.s" get keep)" \
    "by mistake"
is "the new cluster has the keys that were deleted later" \
    "$(raftctl -s "unix:$T/n.s" ls | wc -l)" 31

must_fail "--at with a time in the future exits with 64" 64 \
    raftsnap -d "$dir" --at @9999999999 info
must_fail "--at with a malformed time exits with 64" 64 \
    raftsnap -d "$dir" --at soon info
must_fail "--at with a running server exits with 64" 64 \
    raftsnap -s "$RAFT_ENDPOINTS" --at 1s info
is "--at with a time before the first write finds no keys" \
    "$(raftsnap -d "$dir" --at @1 info | jq -c '[.index, .rev, .keys]')" "[1,0,0]"
must_fail "--at with a future revision exits with 66" 66 \
    raftsnap -d "$dir" --at rev:100000 info
first=$(find "$T/copy/archive/wal" -name '*.wal' | sort | head -n 1)
rm "$first"
must_fail "--at with a revision from before the archive exits with 66" 66 \
    raftsnap -d "$T/copy" --at "rev:$good" info
ok "the error of --at names the oldest available index" \
    grep -q 'the oldest available state has index' \
    "$T/err"

# The archive of the new cluster has a small limit, so raftd deletes the oldest
# files.
i=0
while [ $i -lt 400 ]; do
	i=$((i + 1))
	echo "put k$((i % 30)) v$i"
done | raftctl -s "unix:$T/n.s" shell >/dev/null
small() {
	test ! -e "$T/n/archive/wal/0000000000000001.wal" &&
	    test "$(du -sk "$T/n/archive" | cut -f 1)" -lt 250
}
ok "raftd keeps the archive below its size limit" wait_for 20 small
end
