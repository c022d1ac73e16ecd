#!/bin/sh
# test_whole.sh: a backup has all groups, unless the user asks for a part, and
# verify and restore refuse a file that lacks anything else.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
echo "uid:$(id -u) admin" >access
raftd -n 1 -d data --bootstrap "1=unix:$T/peer" -c "unix:$T/client" \
    --access access 2>log &
server=$!
child $!
export RAFT_ENDPOINTS="unix:$T/client" RAFT_TIMEOUT=30s
ok "the server starts" raftctl wait ready
snap() { raftsnap -t 30s "$@"; }
# Save with these options, verify the file, and print the numbers of its groups.
groups_of() { # ARGUMENT...
	snap save "$@" saved && raftsnap verify saved 2>/dev/null &&
	    raftsnap info saved | jq .group | xargs
}

# ---- one group --------------------------------------------------------------

raftctl put site blue
is "save is silent" "$(snap save one 2>&1)" ""
ok "a cluster with one group gives the server's snapshot" \
    cmp one data/snap/*.snap
ok "--group 1 gives the same file" \
    sh -c 'raftsnap -g 1 save data - | cmp - one'
is "--group 1 can read that file" "$(raftsnap -g 1 cat one site)" blue

# ---- key-value groups -------------------------------------------------------

raftctl group add orders >/dev/null
raftctl -g orders put 17 paid
is "save includes a key-value group" "$(groups_of)" "1 2"
raftctl -g orders put 17 sent
is "save includes all groups of a directory" "$(groups_of -d data)" "1 2"
is "that backup has the end of each log" "$(raftsnap -g orders cat saved 17)" \
    sent
is "--newest includes all groups" "$(groups_of --newest)" "1 2"
is "--at with a time includes all groups" "$(groups_of -d data --at 0s \
    2>/dev/null)" "1 2"
must_fail "--at with a revision needs a group" 64 \
    raftsnap -d data --at "index:$(raftsnap info saved | jq -s '.[0].index')" \
    save refused
like "the error says so" "$(cat err)" "*'orders'*--group*"
cp -R data lacking && rm -r lacking/groups
must_fail "save fails if a directory lacks a replica" 66 \
    raftsnap save lacking refused
must_fail "it also fails in a pipe" 66 sh -c 'raftsnap save lacking - >piped'
must_fail "the output of that pipe is invalid" 65 raftsnap -g 1 verify piped
for source in "-d data" "-s $RAFT_ENDPOINTS"; do
	# shellcheck disable=SC2086
	must_fail "restore ${source%% *} does not drop the other groups" 1 \
	    raftsnap $source restore -m 1=a:1 refused
done

# ---- stream groups ----------------------------------------------------------

raftctl group add --streams logs >/dev/null
seq -f '%0200.0f' 2000 | raftctl -g logs append web
is "save includes a stream group" "$(groups_of)" "1 2 3"
mv saved whole
is "--all includes a stream group" "$(groups_of --all)" "1 2 3"
is "cat reads group 1 of a backup" "$(raftsnap cat whole site)" blue
ok "diff finds two backups equal" raftsnap diff whole saved
for reader in "cat - site" "ls -" "export -" "-g orders info -" \
    "diff - whole"; do
	# shellcheck disable=SC2086
	{ snap save -; echo $? >status; } | raftsnap $reader >/dev/null
	is "save succeeds in a pipe to '$reader'" "$(cat status)" 0
done
for option in --newest --dir=data; do
	must_fail "save $option does not drop a stream group" 64 \
	    snap save $option refused
	like "the error names the way to a part" "$(cat err)" "*--no-streams*"
done
raftctl -g logs snapshot >/dev/null
must_fail "verify does not approve records that it has not read" 65 \
    raftsnap -g logs verify data
must_fail "export --all does not print only one group" 64 \
    raftsnap export --all whole
changes() { # BACKUP BACKUP
	raftsnap diff "$@" |
	    jq -c 'select(.table | not) | [.group, .change, .key]' | xargs
}
raftctl -g orders put 18 new
raftctl -g logs append web more
snap save later
is "diff compares all groups" "$(changes whole later)" \
    "[2,added,18] [3,changed,null]"

# ---- parts ------------------------------------------------------------------

is "--no-streams saves a part that verify accepts" \
    "$(groups_of --no-streams)" "1 2"
is "diff names a group that only one backup has" \
    "$(changes later saved) $(changes saved later)" \
    "[3,removed,null] [3,added,null]"
ok "restore accepts that part" raftsnap restore -m 1=a:1 saved keys
is "--no-streams works with a directory" "$(groups_of --no-streams data)" "1 2"
is "--group 1 saves a part that verify accepts" "$(groups_of -g 1)" 1
ok "a copy of a part is a part" sh -c 'raftsnap save saved - | cmp - saved'
is "--group 1 takes a part from a backup" "$(groups_of -g 1 whole)" 1
must_fail "RAFT_GROUP does not select a part" 64 \
    env RAFT_GROUP=orders raftsnap save refused
like "the error names both choices" "$(cat err)" "*--all*--group orders*"
is "--all ignores RAFT_GROUP" \
    "$(export RAFT_GROUP=orders && groups_of --all)" "1 2 3"
must_fail "a stream group cannot be saved alone" 64 snap save -g logs refused
like "the error names the way to save it" "$(cat err)" "*stream group*--all*"
raftsnap export whole | raftsnap import - imported
ok "verify accepts the one group of an import" raftsnap verify imported
ok "restore accepts it, too" raftsnap restore -m 1=a:1 imported edited

# Earlier releases have saved this snapshot as if it were a backup.
tar xOf whole 1.snap >old
must_fail "verify refuses a file that lacks groups" 1 raftsnap verify old
like "the error names them and the option" "$(cat err)" \
    "*'orders', 'logs'*--partial*"
must_fail "restore refuses it, too" 1 raftsnap restore -m 1=a:1 old refused
ok "restore --partial accepts it" \
    raftsnap restore --partial -m "1=unix:$T/part.p" old part
is "cat reads it" "$(raftsnap cat old site)" blue
is "save copies it, but does not make it a part" \
    "$(raftsnap save old - | raftsnap verify - 2>/dev/null; echo $?)" 1

raftd -n 1 -d part/1 -p "unix:$T/part.p" -c "unix:$T/part.c" 2>part.log &
child $!
raftctl -s "unix:$T/part.c" wait ready
# The first server provides group 1, and only the second has the group orders.
is "a backup does not mix two clusters" "$(raftsnap -t 2s --no-streams \
    -s "unix:$T/part.c,$RAFT_ENDPOINTS" save mixed 2>/dev/null &&
    raftsnap info mixed | jq -r 'select(.group == 1).cluster' |
    grep "$(raftctl -s "unix:$T/part.c" -j status | jq -r .cluster)")" ""

# ---- directories that cannot be synced, as on a network share ---------------

cc -shared -fPIC -o share.so -x c - <<'END'
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
int fsync(int fd) {
	struct stat st;

	if (!getenv("FILES") && fstat(fd, &st) == 0 && !S_ISDIR(st.st_mode))
		return syscall(SYS_fsync, fd);
	errno = EINVAL;
	return -1;
}
END
on_share() { # COMMAND...
	env LD_PRELOAD="$T/share.so ${LD_PRELOAD:-}" \
	    ASAN_OPTIONS="${ASAN_OPTIONS:-}:verify_asan_link_order=0" "$@"
}
ok "save succeeds on a share" on_share raftsnap save whole shared
must_fail "a failed sync of the file is an error of the output" 74 \
    on_share FILES=1 raftsnap save whole refused
must_fail "restore needs a directory that can be synced" 74 \
    on_share raftsnap restore -n 1 -m 1=a:1 whole unsynced
like "the error names the cause" "$(cat err)" "*cannot sync a directory*"

# ---- rights -----------------------------------------------------------------

printf 'uid:%s backup %s\n' "$(id -u)" 1 "$(id -u)" orders >access
kill -s HUP $server
is_denied() {
	snap save denied 2>denial
	[ $? = 77 ]
}
ok "save fails without the right to a group" wait_for 60 is_denied
like "the error names the way to a part" "$(cat denial)" "*'logs'*--no-streams*"
is "that part needs no further right" "$(groups_of --no-streams)" "1 2"

# ---- groups that only the snapshot lists ------------------------------------

echo "uid:$(id -u) admin" >access
kill -s HUP $server
wait_for 60 raftctl snapshot
raftctl group rm orders >/dev/null
raftctl group rm logs >/dev/null
is "removed groups do not count" "$(groups_of)" 1
raftctl group add brief >/dev/null
raftctl snapshot >/dev/null
raftctl group rm brief >/dev/null
is_omitted() { [ "$(groups_of --newest)" = 1 ]; }
ok "a file is whole without a group that was removed meanwhile" \
    wait_for 60 is_omitted
like "it records that group" "$(tar xOf saved complete)" \
    "*removed  4-brief.snap"
ok "no failed command has left a file" test ! -e refused
end
