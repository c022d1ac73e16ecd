#!/bin/sh
# test_old_raftsnap.sh: the raftsnap of an earlier release saves the groups of
# an upgraded cluster.  It can verify, restore and load its backups, and the
# current programs restore them, too.  After `group upgrade`, a version before
# 1.15 saves only keys.  An argument selects another release.
# long: builds an earlier release
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"

release=${1:-c820b0a5}
if ! git -C "$top" cat-file -e "$release" 2>/dev/null; then
	skip "backups by an earlier raftsnap" "the Git history is missing"
	end
fi
old=$("$top/tests/release/build" "$release")/raftsnap || exit 1
old_level=$("$old" --version | cut -d . -f 2)
view_level=$((old_level < 15 ? 13 : 15))
export RAFT_TIMEOUT=30s
has_level() { # GROUP LEVEL
	raftctl -g "$1" status -j | jq_true ".level >= $2"
}
# Create each group twice, so that the backup has traces of the removals.
fill() {
	raftctl group add orders && raftctl -g orders put item 1 &&
	    raftctl group add --streams events &&
	    raftctl group rm orders && raftctl group rm events &&
	    raftctl group add orders && raftctl -g orders put item 2 &&
	    raftctl group add --streams events &&
	    raftctl -g events append web one && raftctl put k v
}
# Save with the old raftsnap, and read from the restored cluster.
check_backup() { # NAME RECORDS
	ok "$1: the old raftsnap saves all groups" "$old" save --streams "$T/$1.tar"
	ok "$1: it verifies them" "$old" verify "$T/$1.tar"
	is "$1: it describes them" \
	    "$("$old" info "$T/$1.tar" | jq .ok | xargs)" "true true true"
	ok "$1: the backup can be restored" restore_cluster "$T/$1.tar" "$1" 1
	check_restored "$1" "$2"
	ok "$1: the old raftsnap restores it, too" "$old" restore "$T/$1.tar" \
	    "$T/$1-old" --member "1=unix:$T/$1-old.1.p"
	check_restored "$1-old" "$2"
}
check_restored() { # NAME RECORDS
	start_restored "$1" --wal-segment 1M
	ok "$1: the restored cluster returns to the current level" \
	    wait_for 30 status_shows '.level >= 16' -s "$restored"
	is "$1: the restored cluster has the keys and records" "$({
		raftctl -s "$restored" get k && echo
		raftctl -s "$restored" -g orders get item && echo
		raftctl -s "$restored" -g events tail --all web
	} | xargs)" "v 2 $2"
	stop_restored
}

lab -n 1 -- --wal-segment 1M --level-max 14
wait_for 30 has_level 1 14
if [ "$old_level" -ge 14 ]; then
	raftsnap save "$T/current"
	"$old" save --newest "$T/first"
	ok "the old raftsnap gets the file of a level that it knows" \
	    cmp "$T/current" "$T/first"
fi
raftlab stop 1
sed -i '/^--level-max$/,+1d' "$RAFT_LAB/args"
raftlab start 1
ok "group 1 reaches the current level" wait_for 30 has_level 1 16
ok "the groups get their data" fill
ok "the second group reaches the current level" wait_for 30 has_level orders 14
ok "the stream group reports the current level" wait_for 30 has_level events 16

# The snapshot needs several blocks.
head -c 900000 /dev/urandom | raftctl put large -
raftctl put --ttl 1h leased v
ok "the old raftsnap saves group 1" "$old" save "$T/first"
ok "the snapshot is valid" raftsnap verify "$T/first"
ok "the old raftsnap verifies it" "$old" verify "$T/first"
raftsnap save --newest "$T/current"
is "only the old raftsnap gets a lower level" \
    "$(snapshot_level <"$T/first") $(snapshot_level <"$T/current")" \
    "$view_level 16"
is "both have the same keys" "$("$old" export "$T/first" | cksum)" \
    "$(raftsnap export "$T/current" | cksum)"
# An entry for the lease can come between the two snapshots.
gets_the_file() {
	"${old%snap}ctl" -j snapshot >"$T/both" && raftctl -j snapshot >>"$T/both" &&
	    jq_true -s '.[0].hash == .[1].hash' "$T/both"
}
ok "the old raftctl gets the hash of the server's file" wait_for 30 gets_the_file
raftlab stop 1
raftlab start 1
ok "the old raftsnap gets a snapshot from before a restart" \
    sh -c '"$1" save --newest "$2" && "$1" verify "$2"' - "$old" "$T/newest"
raftctl del large
raftctl wait healthy
ok "the old raftsnap saves the key-value groups" "$old" save --all "$T/keys"
is "the backup has the second group" \
    "$(raftsnap -g orders export "$T/keys" | jq -r .value)" 2

# raftsnap first replays the whole log of the stream, and then its snapshot.
check_backup log one
raftctl -g events topic rm web
ok "the old raftsnap loads a deleted topic" "$old" load --topic web "$T/log.tar"
is "the topic has its record" "$(raftctl -g events tail --all web)" one
seq -f '%0999.0f' 3000 | raftctl -g events append scratch
has_base() {
	raftctl -g events compact && raftctl -g events status -j |
	    jq_true '.first > 1'
}
raftctl -g events topic rm scratch
raftctl -g events topic rm web
ok "the stream group frees the start of its log" wait_for 60 has_base
raftctl -g events append web two
check_backup base two

ok "the stream groups can be upgraded" raftctl group upgrade
if [ "$old_level" -lt 15 ]; then
	must_fail "the old raftsnap then cannot save them" 76 \
	    "$old" save --streams "$T/refused"
	like "the error names the needed version" "$(cat "$T/err")" \
	    "*use version 1.15 or later*"
else
	check_backup upgraded two
	start_restored upgraded-old --wal-segment 1M
	ok "the old raftsnap's backup keeps the step" \
	    status_shows .streams_upgraded -s "$restored"
	stop_restored
	raftctl -g events topic rm web
	ok "it loads a topic of an upgraded group" \
	    "$old" load --topic web "$T/upgraded.tar"
fi
ok "it still saves and verifies the keys" sh -c \
    '"$1" save --all "$2" && "$1" verify "$2"' - "$old" "$T/keys"
ok "the current raftsnap saves all groups" raftsnap save --streams "$T/new.tar"
ok "its backup can be restored" restore_cluster "$T/new.tar" new 1
check_restored new two

"${old%snap}d" -n 1 -d "$T/old" -p "unix:$T/old.p" \
    --bootstrap "1=unix:$T/old.p" 2>"$T/old.log" &
child $!
export RAFT_ENDPOINTS="unix:$T/old/raftd.sock"
raftctl wait healthy && raftctl put k old
ok "the current raftsnap saves from an old server" raftsnap save "$T/served"
is "the snapshot has the key" "$(raftsnap cat "$T/served" k)" old
end
