#!/bin/sh
# test_directory.sh: raftsnap reads a data directory with its log, and a server
# does not start empty next to its restored data.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 71
export RAFT_TIMEOUT=30s
# Save a directory, and print the warnings and then the value of a key.
saved() { # DIRECTORY KEY [OPTION...]
	dir=$1 key=$2
	shift 2
	raftsnap "$@" -d "$dir" save saved 2>&1 && raftsnap cat saved "$key"
}

# ---- a lone voter -----------------------------------------------------------

lab -n 1
one=$RAFT_LAB/1
raftctl put price first
is "save reads a running server that has no snapshot" "$(saved "$one" price)" \
    first
raftctl snapshot >/dev/null
is "cat reads a snapshot that has all writes" \
    "$(raftsnap cat "$one" price 2>&1)" first
raftctl put price stopped
raftlab stop 1
is "save includes the log of a stopped server" "$(saved "$one" price)" stopped
is "a server notes its last commit when it stops" \
    "$(raftsnap -d "$one" --at 0s cat price 2>&1)" stopped
is "--newest omits the log" "$(saved "$one" price --newest)" first
is "cat includes the log" "$(raftsnap cat "$one" price 2>&1)" stopped
is "cat --newest omits it" "$(raftsnap cat --newest "$one" price 2>&1)" first

# Print the results of all commands that read a state.
results() { # SOURCE
	raftsnap verify "$1" && raftsnap ls -j "$1" && raftsnap export "$1" &&
	    raftsnap info "$1" | jq -c 'del(.file)' &&
	    raftsnap restore "$1" same -n 1 -m 1=a:1,2=a:2 --advance 0 &&
	    cksum same/snap/* && rm -r same
}
raftlab start 1
for n in 1 2; do head -c 400000 /dev/urandom | raftctl put "large/$n" -; done
raftctl put --ttl 1h leased 1
raftctl del large/1
raftlab stop 1
ok "save needs no temporary file" env TMPDIR=missing raftsnap save "$one" whole
ok "a directory does not differ from its backup" \
    env TMPDIR=missing raftsnap diff "$one" whole
ok "all commands read the backup" results whole
is "they give the same results for the directory, without a temporary file" \
    "$(export TMPDIR=missing && results "$one" | cksum)" \
    "$(results whole | cksum)"

# A container gets its backup as a mount, which no rename can replace.
save_mounted() { # SOURCE
	unshare -m sh -c 'mount --bind outside inside &&
	    exec raftsnap save "$0" inside' "$1"
}
if [ -z "$(missing mount)" ]; then
	cat whole whole >outside
	: >inside
	ok "save overwrites a mounted file" save_mounted whole
	ok "nothing remains of its longer content" cmp whole outside
	head -c 300000 whole >short
	must_fail "a damaged source is not saved there" 65 save_mounted short
	ok "the mounted file keeps the old backup" cmp whole outside
else
	skip "save overwrites a mounted file" "needs $(missing mount)"
fi

# Print the options that raftsnap says it ignores.
ignored() { # ARGUMENT...
	raftsnap "$@" 2>&1 >/dev/null | sed 's/.* ignoring \([^:]*\):.*/\1/' | xargs
}
echo '{"key":"a","value":""}' >lines
is "import names the options that it ignores" \
    "$(ignored import -d "$one" --part-size 5M -n 1 -0 lines empty)" \
    "--id --zero --part-size --dir"
is "cat does so, too" "$(ignored cat --streams -j --newest empty a)" \
    "--streams --json --newest"
is "an option with an effect causes no warning" \
    "$(ignored ls -0 --newest "$one")" ""
is "export prints an empty first value as text" \
    "$(raftsnap export empty | jq .value)" '""'
raftlab start 1
raftctl put price killed
raftlab kill 1
is "save includes the last write of a killed server" "$(saved "$one" price)" \
    killed
ok "restore reads a data directory" \
    raftsnap restore "$one" new -m "1=unix:$T/peer"
is "the restored directory has the last write" "$(saved new/1 price)" killed

# ---- damage -----------------------------------------------------------------

raftlab start 1
raftctl put price marker
raftctl put price last
raftctl group add --streams logs >/dev/null
raftctl group add orders >/dev/null
raftctl -g orders put fruit fig
raftctl -g logs append web hello
raftctl -g logs snapshot >/dev/null
raftctl -g logs append web again
raftlab stop 1
is "save includes the log of another group" "$(saved "$one" fruit -g orders)" \
    fig
is "--group accepts the directory of that group" \
    "$(saved "$one/groups/3" fruit -g orders)" fig
must_fail "--group refuses the directory of another group" 66 \
    raftsnap -g 1 ls "$one/groups/3"
must_fail "save refuses the directory of a stream group" 65 \
    raftsnap -d "$one" -g logs save refused
damage() { # COPY TEXT: change this text in a copy of the log
	cp -R "$one" "$1"
	grep -obUaH "$2" "$1"/wal/*.wal | while IFS=: read -r file offset _; do
		printf X | dd of="$file" bs=1 seek="$offset" conv=notrunc status=none
	done
}
damage early first
like "damage before the snapshot does not matter" \
    "$(saved early price -g 1)" "*last"
damage late marker
must_fail "save fails if the log is damaged after the snapshot" 65 \
    raftsnap save late refused
like "the error names the alternatives" "$(cat err)" "*damaged*--newest*"
must_fail "verify fails, too" 65 raftsnap verify late
must_fail "cat fails, too" 65 raftsnap cat late price
is "cat --newest reads the snapshot" "$(raftsnap cat --newest late price)" first
rm late/wal/*.wal
must_fail "save fails if the log has no segments" 65 raftsnap save late refused
rm -r late/wal
must_fail "save fails if the log is missing" 66 raftsnap save late refused
ok "a failed save leaves no file" test ! -e refused

# ---- entries that are not committed -----------------------------------------

lab -n 2 -- --election 2s
raftctl put price committed
# Repeat this if the leader steps down before it has the write.
strand_write() {
	raftctl wait healthy || return
	leads=$(leader)
	raftlab pause $((3 - leads))
	raftctl -s "$(client_of "$leads")" -t 500ms put price doubtful
	saved "$RAFT_LAB/$leads" price >stranded
	grep -q doubtful stranded || ! raftlab resume $((3 - leads))
}
ok "save includes a write that may not be committed" wait_for 60 strand_write
index=$(sed -n 's/.*not known to be committed.*--at index://p' stranded)
is "its warning says how to omit that write" \
    "$(saved "$RAFT_LAB/$leads" price --at "index:$index")" committed
raftlab resume $((3 - leads))

# ---- restored data one level too deep ---------------------------------------

for start in "--bootstrap=1=unix:$T/peer" "--join=unix:$T/other"; do
	must_fail "raftd ${start%%=*} refuses the parent of its restored data" \
	    78 timeout 20 raftd -n 1 -d new -p "unix:$T/peer" "$start"
done
like "the error names the restored directory" "$(cat err)" "*'new/1'*"
# Succeed if a server gets as far as serving, and stop it.
starts() { # ID DIRECTORY [OPTION...]
	id=$1 dir=$2
	shift 2
	: >log
	raftd -n "$id" -d "$dir" -p "unix:$T/peer" -c "unix:$T/client" "$@" 2>log &
	child $!
	wait_for 20 grep -qE 'event=(serving|start.failed)' log
	kill $! && wait $! && grep -q event=serving log
}
ok "a server can wait for a cluster" starts 1 waited --join "unix:$T/other"
cp -R new/1 waited/restored
must_fail "that server refuses restored data below its directory, too" 78 \
    timeout 20 raftd -n 1 -d waited -p "unix:$T/peer" --join "unix:$T/other"
ok "the restored data of another server does not count" \
    starts 2 new --bootstrap "2=unix:$T/peer"
mkdir used && cp -R "$one" used/1
ok "a used directory, as in a lab, does not count" \
    starts 1 used --bootstrap "1=unix:$T/peer"
cp -R new/1 used/restored
ok "a server with data starts although a restore is prepared" starts 1 used
mkdir emptied && cp -R new/1 emptied/old.abcdef
ok "files that a runbook has moved away do not count" \
    starts 1 emptied --join "unix:$T/other"
end
