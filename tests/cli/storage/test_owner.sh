#!/bin/sh
# test_owner.sh: root restores, recovers, repairs and compacts the data
# directory of a server that runs as another user.  That user must still be able
# to open all files.
. "$(dirname "$0")/../../common/lib.sh"

user="setpriv --reuid 65534 --regid 65534 --clear-groups"
if [ "$(id -u)" != 0 ] || ! $user true 2>/dev/null; then
	skip "file owners after changes by root" "needs root"
	end
fi
golden=$top/tests/unit/storage/golden
cluster=3de3d989720a205c5bf5d2a48c58cc23
chmod 711 "$T"
cp "$build/bin/raftd" "$T/raftd"

mine() { # DIR: print the files that do not belong to the server's user
	find "$1" ! \( -uid 65534 -gid 65534 \) | sort | tr '\n' ' '
}
theirs() { # DIR
	mkdir "$1"
	chown 65534:65534 "$1"
}
fresh() {
	rm -rf "$T/d"
	theirs "$T/d"
	cp -r "$golden/wal" "$golden/snap" "$golden/identity" "$T/d/"
	chown -R 65534:65534 "$T/d"
}
serves() { # DIR ID
	$user "$T/raftd" -n "$2" -d "$1" -p "unix:$1/peer" -c "unix:$1/sock" \
	    --bootstrap "$2=unix:$1/peer" 2>"$T/log" </dev/null &
	tap_server=$!
	child $tap_server
	raftctl -t 10s -s "unix:$1/sock" ls >"$T/keys" 2>&1
	tap_served=$?
	kill $tap_server 2>/dev/null
	wait $tap_server 2>/dev/null
	[ $tap_served -eq 0 ] || cat "$T/log"
	return $tap_served
}

# ---- recover --------------------------------------------------------------

fresh
cat >"$T/plan" <<END
{"format":1,"cluster":"$cluster",
"new_cluster":"00112233445566778899aabbccddeeff","epoch":1,"group":1,
"term":9,"donor":{"id":1,"uuid":"0c6b04f8d3f5b3aa31aae582b804e1a0","last":8,
"last_term":2},"members":[{"id":1,"address":"unix:$T/d/peer"}],"removed":[]}
END
recover() {
	raftwal recover --plan "$T/plan" --write --confirm $cluster "$T/d"
}
ok "recover by root succeeds" recover
is "recover by root prints no warning" "$(cat "$T/tap.err")" ""
is "recover by root gives all files to the server's user" "$(mine "$T/d")" ""
ok "the server starts after recover by root" serves "$T/d" 1
is "the server has all keys after recover by root" "$(wc -l <"$T/keys")" 6

# ---- repair and compact ---------------------------------------------------

fresh
segment=$(find "$T/d/wal" -type f | sort | tail -n 1)
printf XXXX | dd of="$segment" bs=1 seek=4200 conv=notrunc 2>/dev/null
raftwal repair --write "$T/d" >"$T/out" 2>&1
ok "repair by root moves damaged bytes to the quarantine directory" \
    test -d "$T/d/quarantine" ||
    show "$T/out"
is "repair by root gives all files to the server's user" "$(mine "$T/d")" ""
fresh
ok "compact by root succeeds" raftwal compact --write "$T/d"
is "compact by root gives all files to the server's user" "$(mine "$T/d")" ""

# ---- restore --------------------------------------------------------------

snap=$golden/snap/1-2-6.snap
theirs "$T/made"
ok "restore by root into a user's directory succeeds" \
    raftsnap restore -n 1 -m "1=unix:$T/made/peer" "$snap" "$T/made"
is "restore by root gives all files to the owner of the directory" \
    "$(mine "$T/made")" ""
ok "the server starts after restore by root" serves "$T/made" 1

theirs "$T/home"
ok "restore by root creates directories in a user's directory" \
    raftsnap restore \
    -m "1=unix:$T/1" -m "2=unix:$T/2" "$snap" "$T/home/new/"
is "restore by root gives new directories to the user" "$(mine "$T/home")" ""
ok "restore by root creates the directory of the second server" \
    test -f "$T/home/new/2/identity"

lab -n 1
ok "group add succeeds" raftctl -t 20s group add orders
ok "raftsnap save --all saves two groups" \
    wait_for 20 raftsnap save --all "$T/backup"
theirs "$T/both"
ok "restore by root of a backup succeeds" \
    raftsnap restore -n 1 -m "1=unix:$T/both/peer" "$T/backup" "$T/both"
ok "restore of a backup creates the second group" \
    test -d "$T/both/groups/2/snap"
is "restore of a backup gives all files to the user" "$(mine "$T/both")" ""

theirs "$T/shared"
chmod 1777 "$T/shared"
for dir in shared/new new; do
	ok "restore by root into $dir succeeds" \
	    raftsnap restore -n 1 -m "1=unix:$T/1" "$snap" "$T/$dir"
	is "root owns all files after restore into $dir" \
	    "$(find "$T/$dir" ! -uid 0)" ""
done

# ---- links in the data directory ------------------------------------------

# The server's user can create links in places where root will write.
fresh
mkdir -m 755 "$T/roots"
ln -s "$T/roots" "$T/d/quarantine"
ln "$T/d/identity" "$T/d/LOCK"
chown 0:0 "$T/d/LOCK"
raftwal repair --write "$T/d" >"$T/out" 2>&1
ok "recover succeeds in a directory with links" recover
is "files in a linked directory of root keep their owner" \
    "$(find "$T/roots" ! -uid 0)" ""
ok "repair by root writes into the linked directory" test -n "$(ls "$T/roots")"
is "a hard-linked file of root keeps its owner" "$(stat -c %u "$T/d/LOCK")" 0

# In a container, root may lack the right to change the owner of files.
fresh
ok "recover succeeds without the right to change owners" \
    setpriv --bounding-set -setuid,-setgid,-chown \
    --inh-caps -setuid,-setgid,-chown "$build/bin/raftwal" recover \
    --plan "$T/plan" --write --confirm $cluster "$T/d"
like "recover suggests chown without the right to change owners" \
    "$(cat "$T/tap.err")" \
    "raftwal: '$T/d': *chown*"
end
