#!/bin/sh
# test_raftsnap.sh: raftsnap saves, inspects, compares, imports and restores
# snapshots, from data directories and from running servers.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
# Keep one leader: an election adds an entry, which changes the snapshots.
lab -n 3 -- --election 2s
i=0
while [ $i -lt 40 ]; do
	i=$((i + 1))
	raftctl put "k/$i" "value $i"
done
raftctl del k/7
one=$(client_of 1)
raftctl -s "$one" wait healthy >/dev/null
# Take a snapshot on server 1.  The read waits until it has applied all writes.
snapshot() {
	raftctl -s "$one" get k/1 && raftctl -s "$one" -j snapshot
}
ok "raftctl snapshot takes a snapshot" snapshot
dir=$RAFT_LAB/1

raftsnap -d "$dir" save - | tee "$T/a.snap" | raftsnap verify -
is "save and verify work through pipes" "$?" 0
ok "verify accepts a snapshot saved through a pipe" raftsnap verify "$T/a.snap"
ok "save writes a snapshot to a file" raftsnap -d "$dir" save "$T/b.snap"
ok "save accepts a group number with a leading zero" \
    raftsnap -d "$dir" -g 01 save "$T/b.snap"
ok "save writes the same bytes to a pipe and to a file" \
    cmp "$T/a.snap" "$T/b.snap"
is "diff prints nothing for equal snapshots" \
    "$(raftsnap diff "$T/a.snap" "$T/b.snap")" ""
ok "info prints the format, group, keys, members and sizes" \
    sh -c 'raftsnap info "$1" | jq_true "
	.ok and .format == 2 and .group == 1 and .keys == 39 and
	(.members | length) == 3 and .bytes > .compressed_bytes"' - "$T/a.snap" ||
	note "$(raftsnap info "$T/a.snap")"
is "ls lists the keys with a prefix" \
    "$(raftsnap ls "$T/a.snap" k/1 | wc -l | tr -d ' ')" 11
is "cat prints the value of a key" "$(raftsnap cat "$T/a.snap" k/12)" "value 12"
must_fail "cat of a deleted key exits with 1" 1 raftsnap cat "$T/a.snap" k/7
is "export prints one JSON object per key" "$(raftsnap export "$T/a.snap" |
    jq -r 'select(.key == "k/3").value')" "value 3"

raftctl put k/8 other
raftctl put new 1
snapshot >/dev/null
raftsnap -d "$dir" save "$T/c.snap"
must_fail "diff of different snapshots exits with 1" 1 \
    raftsnap diff "$T/a.snap" "$T/c.snap"
is "diff prints the changed and the added keys" \
    "$(raftsnap diff "$T/a.snap" "$T/c.snap" |
    jq -r 'select(.key) | .change + " " + .key' | tr '\n' ,)" \
    "changed k/8,added new,"

# verify and restore must detect damage anywhere in a snapshot.
size=$(wc -c <"$T/a.snap")
for at in 0 8 100 $((size / 3)) $((size / 2)) $((size - 1)); do
	cp "$T/a.snap" "$T/bad"
	printf '\377\001' | dd of="$T/bad" bs=1 seek="$at" conv=notrunc \
	    2>/dev/null
	must_fail "verify detects damage at byte $at" 65 \
	    raftsnap verify "$T/bad"
	must_fail "restore detects damage at byte $at" 65 \
	    raftsnap -n 1 -m 1=127.0.0.1:9 restore "$T/bad" "$T/never"
done
head -c $((size - 30)) "$T/a.snap" >"$T/short"
must_fail "restore of a truncated snapshot exits with 65" 65 \
    raftsnap restore -n 1 "$T/short" "$T/never" -m 1=127.0.0.1:9
must_fail "restore of a damaged snapshot creates no directory" 1 \
    test -e "$T/never"
for command in info ls export; do
	must_fail "$command of a truncated snapshot exits with 65" 65 \
	    raftsnap $command "$T/short"
	ok "$command of a truncated snapshot names the damaged block" \
	    grep -q 'short.: block [0-9]*: damaged' "$T/err"
done

# Write to a full disk.  The large value does not fit in one output buffer.
head -c 20000 /dev/zero | raftctl put large -
snapshot >/dev/null
must_fail "cat to a full disk exits with 74" 74 \
    sh -c 'raftsnap -d "$1" cat large >/dev/full' _ "$dir"
must_fail "save to a full disk exits with 74" 74 \
    sh -c 'raftsnap -d "$1" save - >/dev/full' _ "$dir"
ok "save to a full disk prints the cause" grep -q 'No space left' "$T/err"
raftctl del large
must_fail "verify of a missing file exits with 66" 66 raftsnap verify "$T/none"
must_fail "ls exits with 66 if the data directory is a file" 66 \
    raftsnap -d "$T/a.snap" ls
is "the error for a data directory that is a file names the path once" \
    "$(grep -o "a.snap" "$T/err" | wc -l)" 1
must_fail "raftsnap rejects an unknown command" 64 raftsnap fly
must_fail "restore into a directory in use exits with 73" 73 \
    raftsnap -n 1 -m 1=127.0.0.1:9 restore "$T/a.snap" "$dir"

# ---- snapshots from a running server ----------------------------------------

raftctl put late 1
raftsnap save - | tee "$T/l.snap" | raftsnap verify -
is "save from a server and verify work through pipes" "$?" 0
is "save from a server includes the last acknowledged write" \
    "$(raftsnap cat "$T/l.snap" late)" 1
two=$(client_of 2)
ok "save -s writes a snapshot of the given server to a file" \
    raftsnap -s "$two" save "$T/s.snap"
is "ls -s lists the keys of a running server" "$(raftsnap -s "$two" ls la)" late
is "ls -j -s prints the value and the version of a key" \
    "$(raftsnap -s "$two" -j ls late |
    jq -c '[.value, .version]')" '["1",1]'
is "ls -0 ends each key with NUL" "$(raftsnap -0 ls "$T/l.snap" k/1 |
    tr '\0\n' '\n_' | wc -l)" 11
at=$(raftsnap info "$T/s.snap" | jq .index)
raftctl put later 1
ok "save --newest succeeds" raftsnap -s "$two" save --newest "$T/o.snap"
is "save --newest copies the last existing snapshot" \
    "$(raftsnap info "$T/o.snap" | jq .index)" "$at"
ok "info -s without --newest takes a new snapshot" test "$at" -lt \
    "$(raftsnap -s "$two" info | jq .index)"
ok "all servers write identical snapshots" sh -c '
	for i in 1 2 3; do
		raftsnap -s "$(raftlab ps -j | jq -r "select(.id == $i).client")" \
		    save "$1/same.$i" || exit
	done
	cmp "$1/same.1" "$1/same.2" && cmp "$1/same.1" "$1/same.3"' - "$T"
raftsnap --progress=json -s "$two" save "$T/p.snap" 2>"$T/progress"
ok "--progress=json reports the end of a save" \
    jq -se '.[-1] | .what == "save" and .done and
    .bytes == .total' "$T/progress"
must_fail "save from an unreachable server exits with 69" 69 \
    raftsnap -s "unix:$T/none" -t 500ms save "$T/x"
must_fail "save rejects a malformed server address" 64 \
    raftsnap -s nonsense save "$T/x"
must_fail "diff of an old and a new snapshot exits with 1" 1 \
    raftsnap diff "$T/l.snap" "$T/a.snap"
like "snapshot.read of an unknown snapshot returns ABSENT" \
    "$("$(find_python msgpack || echo false)" \
    "$top/tests/common/rpc.py" "$two" call snapshot.read \
    '["00000000000000000000000000000000", 0]')" '*ABSENT*'
ok "failed commands leave no snapshot or temporary file" \
    sh -c '! ls "$1"/x* "$1"/*.tmp' - "$T"

# Interrupt an import.  It must delete its file and exit with the status of the
# signal.
mkfifo "$T/fifo"
raftsnap import - "$T/half" <"$T/fifo" 2>"$T/half.err" &
pid=$!
child $pid
exec 9>"$T/fifo"
echo '{"key":"a","value":"b"}' >&9
# Wait until import has installed its SIGUSR1 handler (bit 9 of SigCgt).  An
# earlier signal would kill the process.
wait_for 20 sh -c 'cgt=$(sed -n "s/^SigCgt:[^0-9a-f]*/0x/p" /proc/$1/status)
    [ $((cgt & 0x200)) -ne 0 ]' - $pid
wait_for 20 sh -c 'kill -s USR1 "$1"; grep -q "import: " "$2"' - \
    $pid "$T/half.err"
is "import prints its progress after SIGUSR1" "$?" 0
# Wait until import blocks in its next read, so that the signal interrupts it.
wait_for 20 grep -q '^State:.S' /proc/$pid/status
kill -s TERM $pid
wait $pid
is "import exits with 143 after SIGTERM" "$?" 143
exec 9>&-
must_fail "import leaves no file after SIGTERM" 1 test -e "$T/half"

# ---- export and import ------------------------------------------------------

raftsnap export "$T/a.snap" | raftsnap import - "$T/i.snap"
is "import reads the output of export" "$?" 0
is "an imported snapshot has the exported records" \
    "$(raftsnap diff "$T/a.snap" "$T/i.snap" |
    jq -r 'select(.key)')" ""
printf '{"key":"a","value":"b"}\n{"key":"a","value":"c"}\n' >"$T/lines"
must_fail "import of a duplicate key exits with 65" 65 \
    raftsnap import "$T/lines" "$T/j.snap"
like "the error for a duplicate key names the line" "$(cat "$T/err")" '*line 2*'
must_fail "import of a duplicate key creates no file" 1 test -e "$T/j.snap"

# The records are readable without the end of the file.
head -c -8 "$T/a.snap" >"$T/cut.snap"
for file in cut.snap absent.snap; do
	raftsnap export "$T/$file" >"$T/lines" 2>/dev/null
	is "the export of '$file' ends with a mark of failure" \
	    "$(tail -n 1 "$T/lines")" '{"failed":true,"last":false}'
	must_fail "raftctl import refuses the export of '$file'" 65 \
	    raftctl import -n "$T/lines"
	must_fail "import refuses the export of '$file'" 65 \
	    raftsnap import "$T/lines" "$T/j.snap"
done
echo '{"key":"a","value":"b","failed":true,"last":false}' >"$T/lines"
must_fail "import refuses a failed export of raftctl" 65 \
    raftsnap import "$T/lines" "$T/j.snap"
like "the error names the failed export" "$(cat "$T/err")" '*export has failed*'

# ---- a new cluster of three servers -----------------------------------------

old=$(raftctl -s "$one" status -j | jq -r .cluster)
raftsnap save "$T/a.snap" || tap 1 "save succeeds for the new cluster"
rev=$(raftsnap info "$T/a.snap" | jq .rev)
members="-m 1=unix:$T/n/1.p -m 2=unix:$T/n/2.p -m 3=unix:$T/n/3.p"
# shellcheck disable=SC2086
raftsnap restore - "$T/n" $members <"$T/a.snap" >"$T/restored"
is "restore reads a snapshot from a pipe" "$?" 0
is "restore creates three directories of one cluster" "$(jq -s -c '[length,
    (map(.cluster) | unique | length), (map(.digest) | unique | length),
    all(.[]; .ok)]' "$T/restored")" "[3,1,1,true]"
# shellcheck disable=SC2086
must_fail "restore into an existing directory exits with 73" 73 \
    raftsnap restore "$T/a.snap" "$T/n" $members
# Separate runs of restore must choose the same cluster id.
for id in 1 2; do
	# shellcheck disable=SC2086
	raftsnap -n $id restore "$T/a.snap" "$T/alone.$id" $members |
	    jq -r .cluster
done >"$T/alone"
is "members restored separately have the same cluster id" \
    "$(sort -u "$T/alone" | wc -l)" 1
for id in 1 2 3; do
	raftd -n $id -d "$T/n/$id" -p "unix:$T/n/$id.p" -c "unix:$T/n/$id.s" \
	    --bootstrap "$id=unix:$T/n/$id.p" 2>"$T/n/$id.log" &
	child $!
done
new=unix:$T/n/1.s,unix:$T/n/2.s,unix:$T/n/3.s
ok "servers start from the restored directories" \
    wait_for 20 raftctl -s "$new" -t 1s wait healthy ||
    show "$T/n/1.log"
is "a restored cluster has the saved keys" \
    "$(raftctl -s "$new" get k/12)" "value 12"
must_fail "a restored cluster does not have deleted keys" 1 \
    raftctl -s "$new" get k/7
same_new() {
	raftctl -s "$new" status --all -j | jq -se 'length == 3 and
	    (map(.digest) | unique | length) == 1 and all(.[]; .ok)'
}
ok "all restored servers have the same digest" wait_for 10 same_new
ok "a restored cluster has a new cluster id" test "$old" != \
    "$(raftctl -s "$new" status -j | jq -r .cluster)"
is "diff finds no change in a restored cluster" \
    "$(raftsnap diff -s "$new" "$T/a.snap")" ""
is "diff finds no change in a restored data directory" \
    "$(raftsnap diff "$T/a.snap" "$T/n/1")" ""
raftctl -s "$new" put k/12 again
ok "a restored cluster continues with higher revisions" test "$rev" -lt \
    "$(raftctl -s "$new" -j get k/12 | jq .mod_rev)"
must_fail "watch from a revision of the old cluster exits with 75" 75 \
    raftctl -s "$new" watch --since $((rev + 5)) --count 1 k/12
end
