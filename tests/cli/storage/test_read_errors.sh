#!/bin/sh
# test_read_errors.sh: raftd and the tools treat a read error neither as damage
# nor as a missing file.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

if ! strace -o /dev/null true 2>/dev/null; then
	skip "raftd and the tools handle read errors" "strace may not trace"
	end
fi

# Run a command while all reads of FILE fail.
failing() { # FILE COMMAND...
	file=$1
	shift
	# LeakSanitizer does not work under strace.
	ASAN_OPTIONS=${ASAN_OPTIONS-}:detect_leaks=0 strace -f -qq \
	    -o "$T/trace" -P "$file" -e trace=pread64 \
	    -e inject=pread64:error=EIO "$@"
}
serve() { # [FILE that cannot be read]
	: >"$T/log"
	set -- "$@" raftd -n 1 -d "$D" -p "unix:$T/p" -c "unix:$T/s" \
	    --bootstrap "1=unix:$T/p"
	if [ "$1" = raftd ]; then
		"$@" 2>"$T/log" &
	else
		failing "$@" 2>"$T/log" &
	fi
	server=$!
	child $server
}
# Stop the server.  A traced server is a child of strace, and strace is a child
# of the subshell $server.
stop() { # [traced]
	pid=$server
	for _ in ${1:+1 2}; do
		read -r pid _ <"/proc/$pid/task/$pid/children"
	done
	kill "$pid" && wait_for 60 gone "$server"
}

D=$T/dir
RAFT_ENDPOINTS=unix:$T/s
export RAFT_ENDPOINTS RAFT_TIMEOUT=20s
serve
ok "a server starts and accepts a put" wait_for 60 raftctl -t 1s put key 1
ok "the server takes a snapshot" raftctl snapshot
ok "the server takes a second snapshot" \
    sh -c 'raftctl put key 2 && raftctl snapshot'
ok "the server creates a group" raftctl group add more
ok "the new group accepts a put" wait_for 60 raftctl -t 1s -g more put key value
ok "the server stops after SIGTERM" stop
newest=$(find "$D/snap" -name '*.snap' | sort -t - -k 3n | tail -1)
segment=$(find "$D/wal" -name '*.wal' | sort | head -1)
identity=$(echo "$D"/groups/*/identity)

# ---- tools ------------------------------------------------------------------

must_fail "raftsnap does not fall back to an old snapshot after a read error" \
    74 failing "$newest" raftsnap -d "$D" info
must_fail "raftsnap fails if it cannot read the log" \
    74 failing "$segment" raftsnap verify "$D"
is "it does not advise giving up the log" "$(grep -e --newest "$T/err")" ""
must_fail "raftwal check does not report a read error as damage" 8 \
    failing "$segment" raftwal check "$D"
must_fail "raftwal repair exits with 74 for a wholly unreadable segment" 74 \
    failing "$segment" raftwal repair -j "$D"
must_fail "raftwal repair --force exits with 1 for an unreadable segment" 1 \
    failing "$segment" raftwal repair --force -j "$D"
cp "$newest" "$T/intact"
must_fail "raftwal repair --write refuses a wholly unreadable snapshot" 74 \
    failing "$newest" raftwal repair --write "$D"
ok "a refused repair does not change the snapshot" cmp "$newest" "$T/intact"
cp -a "$D" "$T/copy"
small=$T/copy/snap/${newest##*/}
ok "raftwal repair --force --write accepts a wholly unreadable snapshot" \
    failing "$small" raftwal repair --force --write "$T/copy"
must_fail "a forced repair overwrites the unreadable snapshot" 1 \
    cmp -s "$small" "$T/intact"

# ---- a group ----------------------------------------------------------------

serve "$identity"
ok "a group with an unreadable identity stops with status 74" wait_for 60 \
    grep -q 'event=group.end .*status=74' "$T/log"
ok "the server with the unreadable group stops" stop traced
serve
ok "the group is available after a restart" \
    wait_for 60 raftctl -t 1s -g more get key
ok "the restarted server stops" stop
end
