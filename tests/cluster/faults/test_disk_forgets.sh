#!/bin/sh
# test_disk_forgets.sh: the disks of a lab lose exactly the unsynced data at a
# power loss.  The faults tool makes system calls fail, block or corrupt data.
# alone: lists all loop devices, which keeps those of other tests in use
. "$(dirname "$0")/../lib.sh"

needs "disks that lose unsynced data" disk

# Use small segments, so that the preallocated next segment takes little space.
lab -n 1 --disk 64M -- --wal-segment 256K
d=$RAFT_LAB/1.disk
lose() { # [torn [names]]
	faults disk "${1:-powerloss}" 1 ${2:+"$2"} >"$T/lost" &&
	    faults heal >/dev/null
}
content() { # FILE
	head -c 40 "$d/$1" 2>&1 | tr '\0' .
}

# ---- unsynced changes --------------------------------------------------------

mkdir "$d/dir"
for f in written overwritten removed renamed replaced grown cut moved; do
	printf 'old %s' $f >"$d/$f"
done
sync "$d"/* "$d"
printf new >"$d/unsynced"
printf new >"$d/nameless"
sync "$d/nameless"
printf NEW >"$d/written.tmp"
sync "$d/written.tmp"
mv "$d/written.tmp" "$d/written"
printf NEW | dd of="$d/overwritten" conv=notrunc 2>/dev/null
rm "$d/removed"
mv "$d/renamed" "$d/other"
printf ' and more' >>"$d/grown"
: >"$d/cut"
mv "$d/moved" "$d/dir/moved"
rmdir "$d/lost+found"
mkdir "$d/fresh"
printf new >"$d/fresh/file"
sync "$d/fresh/file" "$d/fresh"
is "unsynced changes are visible before the power loss" \
    "$(content overwritten) $(content grown)" \
    "NEW overwritten old grown and more"
ok "faults turns the power off and on after unsynced changes" lose
for f in written overwritten removed renamed grown cut moved; do
	is "file '$f' has its synced content after the power loss" \
	    "$(content $f)" "old $f"
done
is "exactly the synced file names exist after the power loss" \
    "$(cd "$d" && echo *)" "cut data dir grown $(
    )lost+found moved overwritten removed renamed replaced written"
is "no unsynced move into a directory survives the power loss" \
    "$(cd "$d" && echo dir/*)" "dir/*"

# ---- synced changes ----------------------------------------------------------

printf NEW | dd of="$d/overwritten" conv=notrunc,fsync 2>/dev/null
printf ' and more' >>"$d/grown"
sync "$d/grown"
: >"$d/cut"
sync "$d/cut"
rm "$d/removed"
mv "$d/renamed" "$d/other"
mv "$d/moved" "$d/dir/moved"
mkdir "$d/fresh"
printf new >"$d/fresh/file"
sync "$d/fresh/file" "$d/fresh" "$d/dir" "$d"
ok "faults turns the power off and on after synced changes" lose
is "synced changes survive the power loss" \
    "$(content overwritten), $(content grown), $(
    content cut), $(content other), $(content dir/moved), $(
    content fresh/file)" "NEW overwritten, old grown and more, , $(
    )old renamed, old moved, new"
is "synced removals and renames survive the power loss" \
    "$(ls -d "$d/removed" "$d/renamed" "$d/moved" 2>/dev/null)" ""
ok "the disk creates no helper file that users can see" \
    test ! -e "$d/.unsynced"

# The disk must free the space of a file whose directory entry was lost.
free_kb() { df -k --output=avail "$d" | tail -n 1; }
had=$(free_kb)
for i in 1 2 3 4; do
	head -c 8000000 /dev/zero >"$d/large$i"
	sync "$d/large$i"
	lose || break
done
ok "lost files release their space: $(free_kb) of $had kB are free" \
    test "$(free_kb)" -gt $((had - 4000))
faults disk full 1 >/dev/null
sync "$d"
ok "faults heal frees a full disk" faults heal
ok "a healed disk has its space back: $(free_kb) of $had kB are free" \
    test "$(free_kb)" -gt $((had - 4000))

# ---- a disk that fills up ----------------------------------------------------

# A server must exit after an I/O error, but survives a lack of space.  The disk
# should have room for only a part of the last write, so try two sizes.
for size in 124K 508K; do
	LC_ALL=C dd if=/dev/zero of="$d/large" bs=$size count=1000 oflag=direct \
	    2>"$T/dd"
	like "direct writes of $size end with a lack of space" \
	    "$(cat "$T/dd")" '*No space left on device*'
	rm "$d/large"
	sync "$d"
done

# ---- sockets -----------------------------------------------------------------

"$python" -c 'import os, socket, sys
os.chdir(sys.argv[1])
for name in "synced.sock", "removed.sock", "unsynced.sock":
    os.fsync(os.open(".", os.O_RDONLY))
    socket.socket(socket.AF_UNIX).bind(name)' "$d"
rm "$d/removed.sock"
ok "faults turns the power off and on after changes of sockets" lose
is "exactly the synced sockets exist after the power loss" \
    "$(find "$d" -maxdepth 1 -type s -printf '%f\n' | sort | xargs)" \
    "removed.sock synced.sock"

# ---- torn writes -------------------------------------------------------------

dd if=/dev/zero of="$d/torn" bs=512 count=256 conv=fsync 2>/dev/null
sync "$d"
i=0 whole=0 both=
while [ $i -lt 4 ]; do
	i=$((i + 1))
	tr '\0' x </dev/zero | dd of="$d/torn" bs=512 count=256 conv=notrunc \
	    iflag=fullblock 2>/dev/null
	printf 1 >"$d/a$i"
	sync "$d/a$i" "$d"
	mv "$d/a$i" "$d/b$i"
	for f in 1 2 3 4; do
		: >"$d/new$i$f"
	done
	lose torn names
	torn=$(tr -cd x <"$d/torn" | wc -c)
	[ $((torn % 512)) -eq 0 ] && [ "$torn" -gt 20000 ] &&
	    [ "$torn" -lt 131072 ] && whole=$((whole + 1))
	both="$both$(cd "$d" && ls a$i b$i 2>/dev/null | wc -l)"
	dd if=/dev/zero of="$d/torn" bs=512 count=256 conv=fsync 2>/dev/null
done
is "a torn power loss keeps some sectors, but no partial sector" $whole 4
is "a renamed file has exactly one name after a torn power loss" "$both" 1111
names=$(cd "$d" && ls -d new* | wc -l)
ok "a torn power loss keeps some new names: $names of 16" \
    test "$names" -gt 0 -a "$names" -lt 16
like "faults reports how many sectors and names were kept" \
    "$(jq -r .detail "$T/lost")" 'torn 1: * of * sectors, * of * names'

# ---- system calls ------------------------------------------------------------

raftlab stop 1 && raftlab start 1
printf text >"$d/file"
mkdir "$d/empty"
# fails CALL COMMAND...: inject EIO into the system call CALL.  Check that the
# command fails, and that it succeeds after faults heal.
fails() {
	call=$1
	shift
	faults disk eio 1 "$call" >/dev/null
	"$@" 2>"$T/err"
	status=$?
	faults heal >/dev/null
	[ $status -ne 0 ] && grep -q 'Input/output error' "$T/err" && "$@"
}
ok "fsync returns EIO only while the fault is active" fails fsync sync "$d/file"
ok "fdatasync returns EIO only while the fault is active" \
    fails fdatasync sync -d "$d/file"
ok "pwrite64 returns EIO only while the fault is active" \
    fails pwrite64 dd if=/dev/zero of="$d/zero" count=1 status=none
ok "pread64 returns EIO only while the fault is active" \
    fails pread64 dd if="$d/file" of=/dev/null iflag=direct status=none
ok "openat returns EIO only while the fault is active" \
    fails openat dd if="$d/file" of=/dev/null status=none
ok "ftruncate returns EIO only while the fault is active" \
    fails ftruncate truncate -s 9 "$d/file"
ok "renameat returns EIO only while the fault is active" \
    fails renameat mv "$d/file" "$d/other"
ok "unlinkat returns EIO only while the fault is active" \
    fails unlinkat rm "$d/other"
ok "mkdirat returns EIO only while the fault is active" \
    fails mkdirat mkdir "$d/made"
ok "getdents64 returns EIO only while the fault is active" \
    fails getdents64 ls "$d/empty"
head -c 8192 /dev/zero >"$d/zeros"
faults disk corrupt 1 pread64 >/dev/null
is "faults disk corrupt changes one bit of a read" \
    "$(dd if="$d/zeros" bs=8192 iflag=direct \
    status=none | tr -d '\0' | od -An -tx1)" " 01"
faults heal >/dev/null
is "reads are correct after faults heal" \
    "$(dd if="$d/zeros" bs=8192 iflag=direct status=none |
    tr -d '\0' | od -An -tx1)" ""
faults disk corrupt 1 50% >/dev/null
i=0
while [ $i -lt 40 ]; do
	i=$((i + 1))
	printf 0 >"$d/bit"
	cat "$d/bit"
done >"$T/bits"
faults heal >/dev/null
wrong=$(tr -cd 1 <"$T/bits" | wc -c)
ok "faults disk corrupt 50% changes some of the writes: $wrong of 40" \
    test "$wrong" -gt 2 -a "$wrong" -lt 38
for words in "full 1 5ms" "slow 1 fsink" "corrupt 1 fsync" "eio 1 5ms" \
    "torn 1 fsync" "slow 1 2h" "eio 1 0%" "slow"; do
	# shellcheck disable=SC2086 # words
	must_fail "faults rejects the arguments 'disk $words'" 64 \
	    faults disk $words
done

# The fault stays active when the server restarts.
faults disk slow 1 300ms >/dev/null
raftlab stop 1
raftlab start 1
from=$(date +%s%N)
raftctl -t 20s put key value
took=$((($(date +%s%N) - from) / 1000000))
ok "a disk stays slow after a restart of its server: $took ms" \
    test $took -ge 290
faults heal >/dev/null

# ---- the disk process dies ---------------------------------------------------

read -r disk _ <"$RAFT_LAB/1.disk.pid"
kill -s KILL "$disk"
is_dead() {
	[ "$(pid_of 1)" = null ]
}
raftctl -t 2s put key other 2>/dev/null
ok "a server exits when the process of its disk dies" wait_for 20 is_dead
ok "a server restarts on a new disk process" raftlab start 1
has_key() {
	raftctl -t 20s get key | grep -qw 'value\|other'
}
ok "the restarted server still has the key" has_key

left_of() { # LAB
	grep -F "$1/" /proc/self/mountinfo
	losetup -a | grep -F "$1/"
	pgrep -f "faults-disk $1/"
	pgrep -f "raftd .*$1/"
}
ours=$RAFT_LAB
must_be_gone() {
	[ -z "$(left_of "$ours")" ]
}
ok "raftlab down stops a lab with a disk" raftlab down
is "raftlab down removes mounts, loop devices and processes" \
    "$(left_of "$ours")" ""

# A user deletes the files of a running lab.
lab -n 1 --disk 64M
ours=$RAFT_LAB
server=$(pid_of 1)
rm -f "$ours/lab"
disk_is_gone() {
	! left_of "$ours" | grep -v "^$server\$"
}
ok "the disk process of a deleted lab exits" wait_for 30 disk_is_gone
raftlab -d "$ours" down 2>/dev/null
ok "raftlab down stops the server of a deleted lab" wait_for 30 must_be_gone
rm -rf "$ours"

# ---- without FUSE ------------------------------------------------------------

# without_fuse COMMAND...: run a command with all devices except /dev/fuse.
without_fuse() {
	unshare -m sh -c 'mkdir "$0" && mount --rbind /dev "$0" &&
	    mount -t tmpfs none /dev && ln -s "$0"/* /dev && rm /dev/fuse &&
	    exec "$@"' "$T/dev" "$@"
}
if without_fuse true 2>/dev/null; then
	rmdir "$T/dev"
	must_fail "raftlab up --disk fails without FUSE" 71 \
	    without_fuse raftlab up -d "$T/lab" -n 1 --disk 64M
	like "raftlab up --disk suggests 'modprobe fuse'" \
	    "$(cat "$T/err")" '*modprobe fuse*'
	is "raftlab up --disk leaves no files after an error" \
	    "$(ls -d "$T/lab" 2>/dev/null)" ""
	rmdir "$T/dev"
	lab -n 1
	like "faults probe suggests 'modprobe fuse'" \
	    "$(without_fuse faults probe |
	    jq -c 'select(.kind | startswith("disk full")) | [.ok, .detail]')" \
	    '\[false,"*modprobe fuse*"\]'
	rmdir "$T/dev"
else
	skip "raftlab up --disk without FUSE" "no mount namespaces"
fi
raftlab down
end
