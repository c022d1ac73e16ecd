#!/bin/sh
# test_streams_rot.sh: servers repair damaged, truncated and deleted files of a
# stream group from other members, and readers never get wrong data.
# long: waits for several runs of the scrub
. "$(dirname "$0")/../lib.sh"

# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 2s --scrub 1s --scrub-rate 1G --snapshot-size 256K \
    --wal-segment 64K --cache 64K
ok "group add --streams creates a group" raftctl -t 30s group add --streams logs
RAFT_GROUP=logs
export RAFT_GROUP
number=$(raftctl -t 10s status -j | jq .group)

# Append many small batches to fill many segments.  One large batch would go
# into a single oversized segment.
seq 1 24000 | awk '{printf "%06d %90s\n", $1, "x"}' >"$T/in"
split -l 400 "$T/in" "$T/part."
fill() {
	for part in "$T"/part.*; do
		raftctl -t 60s append web <"$part" || return 1
	done
}
ok "append stores 24000 records" fill
old_files() { # SERVER
	find "$RAFT_LAB/$1/groups/$number/archive/wal/" -name '*.wal' | sort
}
are_archived() {
	for id in 1 2 3; do
		[ "$(old_files $id | wc -l)" -gt 15 ] || return 1
	done
}
ok "all servers move old segments into the archive" wait_for 30 are_archived

old() { # SERVER N: print the path of the server's Nth archived segment
	old_files "$1" | sed -n "${2}p"
}
flip() { # FILE OFFSET
	"$python" -c 'import sys
with open(sys.argv[1], "r+b") as f:
    f.seek(int(sys.argv[2])); b = f.read(1)[0]
    f.seek(int(sys.argv[2])); f.write(bytes([b ^ 4]))' "$1" "$2"
}
reads_all() { # SERVER
	raftctl -t 30s -s "$(client_of "$1")" tail --all web | cmp - "$T/in"
}
# Read the first megabyte.  Unlike raftctl, rpc.py does not retry until the
# repair is complete.
reads_at_once() { # SERVER
	"$python" "$rpc" "$(client_of "$1")" call stream.read \
	    '["web", 0, 0, {"bytes": 1000000}]' >"$T/read" &&
	    grep -q 008000 "$T/read"
}
disk_of() { # SERVER
	raftctl -t 5s -s "$(client_of "$1")" status -j | jq -r .disk
}
is_whole() { # SERVER
	[ "$(disk_of "$1")" = ok ] &&
	    raftwal check "$RAFT_LAB/$1/groups/$number" >"$T/check" 2>&1
}
are_whole() {
	is_whole 1 && is_whole 2 && is_whole 3
}

# ---- damage on one member ---------------------------------------------------

flip "$(old 1 5)" 9000
ok "the first read of a changed byte gets the record from another member" \
    reads_at_once 1
ok "a server with a changed byte serves correct records" reads_all 1
ok "the scrub repairs a changed byte in the archive" \
    wait_for 60 is_whole 1 || note "$(cat "$T/check")"
ok "the server logs the repair of the archive" \
    wait_for 20 grep -q 'event=mended.*archived=' "$RAFT_LAB/1.log"
truncate -s 20000 "$(old 2 3)"
ok "the first read of a truncated file gets the records from another member" \
    reads_at_once 2
ok "a server with a truncated file serves correct records" reads_all 2
ok "the scrub repairs a truncated file in the archive" \
    wait_for 60 is_whole 2 || note "$(cat "$T/check")"
rm "$(old 3 7)" "$(old 3 1)"
ok "the first read of a deleted file gets the records from another member" \
    reads_at_once 3
ok "a server with deleted files serves correct records" reads_all 3
ok "the scrub restores deleted files of the archive" \
    wait_for 60 is_whole 3 || note "$(cat "$T/check")"

# ---- damage on two members, which are killed during the repair ---------------

flip "$(old 1 4)" 5000
flip "$(old 1 9)" 30000
rm "$(old 2 6)"
truncate -s 0 "$(old 2 11)"
for id in 1 2; do
	raftlab kill $id
	raftlab start $id
done
ok "two servers repair different damage after a restart" \
    wait_for 90 are_whole || note "$(cat "$T/check")"
for id in 1 2 3; do
	ok "server $id has all records after the repair" reads_all $id
done
is_tidy() {
	[ -z "$(find "$RAFT_LAB" -name renewed)" ]
}
ok "the repair leaves no temporary files" wait_for 20 is_tidy

# ---- the same damage on all members ------------------------------------------

# Damage all members at once, before one member can repair another.
all=
for id in 1 2 3; do
	mkdir "$T/$id"
	for n in 4 5 6 7; do
		cp "$(old $id $n)" "$T/$id/"
		all="$all $(old $id $n)"
	done
done
raftlab pause 1 2 3
# shellcheck disable=SC2086 # words
truncate -s 0 $all
raftlab resume 1 2 3
is_told() {
	[ "$(disk_of 1)" = damaged ]
}
ok "status reports the disk as damaged if no member can repair it" \
    wait_for 60 is_told
raftctl -t 5s tail --all web >"$T/out" 2>"$T/err"
is "tail exits with 75 at a record that no member has" $? 75
like "the error message says that the records are damaged" \
    "$(cat "$T/err")" '*is damaged on this server*'
ok "tail prints correct records up to the damage" \
    sh -c 'head -c "$(stat -c %s "$1")" "$2" | cmp - "$1"' - "$T/out" "$T/in"
is "tail prints later records despite the damage" \
    "$(raftctl -t 20s tail -n 1 web | cut -c 1-6)" 024000
raftctl -t 20s doctor >"$T/doctor" 2>&1
like "doctor reports the damaged disk" "$(cat "$T/doctor")" '*disk is damaged*'
cp "$T"/3/*.wal "$RAFT_LAB/3/groups/$number/archive/wal/"
ok "all servers are repaired once one has its files back" \
    wait_for 120 are_whole ||
    note "$(cat "$T/check")"
ok "server 1 has all records after the repair" reads_all 1
raftlab down

# ---- a single server without a scrub -----

unset RAFT_GROUP
lab -n 1 -- --scrub 0s --snapshot-size 256K --wal-segment 64K --cache 64K
ok "group add --streams creates a group on a single server" \
    raftctl -t 30s group add --streams logs
RAFT_GROUP=logs
export RAFT_GROUP
number=$(raftctl -t 10s status -j | jq .group)
ok "append stores 24000 records on a single server" fill
is_archived() {
	[ "$(old_files 1 | wc -l)" -gt 15 ]
}
ok "the single server moves old segments into the archive" \
    wait_for 30 is_archived
file=$(old 1 5)
cp "$file" "$T/file"
flip "$file" 9000
raftctl -t 5s tail --all web >"$T/out" 2>"$T/err"
is "tail exits with 75 at damage on a single server" $? 75
is "status of the single server reports the damaged disk" "$(disk_of 1)" damaged
ok "tail prints correct records up to the damage on a single server" \
    sh -c 'head -c "$(stat -c %s "$1")" "$2" | cmp - "$1"' - "$T/out" "$T/in"
cp "$T/file" "$file"
ok "the single server is repaired once the file is restored" \
    wait_for 60 is_whole 1
ok "the single server has all records after the repair" reads_all 1
end
