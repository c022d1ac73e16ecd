#!/bin/sh
# test_raftd.sh: options, configuration, start and stop of raftd, and damaged
# data directories.
. "$(dirname "$0")/../../common/lib.sh"

peer=unix:$T/p
client=unix:$T/c
me="-n 1 -d $T/d -p $peer -c $client --bootstrap 1=$peer"

# server OPTION...: start raftd in the background and wait until it is ready.
server() {
	: >"$T/ready"
	raftd "$@" --ready-fd 3 3>"$T/ready" 2>"$T/log" >"$T/stdout" \
	    </dev/null &
	server=$!
	child $server
	wait_for 10 test -s "$T/ready" || { show "$T/log" && return 1; }
}

# ---- configuration errors: 64 and 78 ----------------------------------------

must_fail "raftd without options exits with 78" 78 raftd
must_fail "raftd rejects an unknown option" 64 raftd --frobnicate
must_fail "raftd rejects an operand" 64 raftd -n 1 -d "$T/d" -p "$peer" x
must_fail "raftd rejects a bootstrap list with a duplicate id" 64 \
    raftd -n 1 -d "$T/d" -p "$peer" --bootstrap "1=$peer,1=unix:$T/q"
must_fail "raftd rejects the server id 0" 64 raftd -n 0 -d "$T/d" -p "$peer"
must_fail "raftd rejects a duration without a unit" 64 raftd -n 1 -d "$T/d" \
    --heartbeat 50
must_fail "raftd rejects a malformed address" 64 \
    raftd -n 1 -d "$T/d" -p host:port:x
for word in --help --version; do
	ok "raftd $word exits with 0" raftd $word
	is "raftd $word writes nothing to stderr" \
	    "$(raftd $word 2>&1 >/dev/null | wc -c)" 0
done
# shellcheck disable=SC2086 # a list of options
ok "--check-config accepts a valid configuration" raftd $me --check-config
ok "--check-config creates no data directory" sh -c '! test -e "$1"' _ "$T/d"
bad_config() { # NAME OPTION...
	bad_name=$1
	shift
	must_fail "--check-config rejects $bad_name" 78 \
	    raftd "$@" --check-config
	must_fail "raftd does not start with $bad_name" 78 timeout 10 raftd "$@"
}
bad_config "a bootstrap list without this server" -n 1 -d "$T/d" -p "$peer" \
    --bootstrap "2=unix:$T/q"
# shellcheck disable=SC2086
bad_config "an election timeout below the heartbeat interval" $me \
    --heartbeat 500ms --election 100ms
ok "a rejected configuration creates no data directory" \
    sh -c '! test -e "$1"' _ "$T/d"
# shellcheck disable=SC2086
must_fail "--check-config rejects a missing configuration file" 78 \
    raftd $me -f "$T/none" --check-config
echo 'no-such-thing = 1' >"$T/bad.conf"
# shellcheck disable=SC2086
must_fail "--check-config rejects a file with an unknown setting" 78 \
    raftd $me -f "$T/bad.conf" --check-config
like "the error for an unknown setting names the file and line" \
    "$(cat "$T/err")" '*bad.conf*1*'
echo 'heartbeat = often' >"$T/bad.conf"
# shellcheck disable=SC2086
must_fail "--check-config rejects a file with an invalid value" 78 \
    raftd $me -f "$T/bad.conf" --check-config
echo 'value-max = 2048' >"$T/good.conf"

# ---- a single server --------------------------------------------------------

# shellcheck disable=SC2086
ok "a single server starts" server $me
ok "a single server accepts a put" raftctl -t 10s -s "$client" put k v
is "the client socket has mode 600" "$(stat -c %a "$T/c")" 600
like "the log has key=value fields" \
    "$(head -n 1 "$T/log")" '*ts=*level=*event=*'
# shellcheck disable=SC2086
must_fail "a second raftd in the same directory exits with 73" 73 \
    timeout 10 raftd $me
is "a second raftd does not disturb the first" "$(raftctl -s "$client" get k)" v
must_fail "a second raftd with other addresses exits with 73" 73 \
    timeout 10 raftd -n 1 \
    -d "$T/d" -p "unix:$T/p2" -c "unix:$T/c2" --bootstrap "1=unix:$T/p2"
kill -s USR1 $server
state_logged() {
	grep -F '{' "$T/log" | grep -qF '"term"'
}
ok "SIGUSR1 logs the state of the server" wait_for 5 state_logged
kill -s HUP $server
ok "the server still responds after SIGHUP" raftctl -t 10s -s "$client" get k
kill -s TERM $server
wait $server
is "raftd exits with 0 after SIGTERM" $? 0
is "raftd writes nothing to stdout" "$(cat "$T/stdout")" ""
is "raftd removes its sockets when it stops" "$(find "$T" -type s)" ""
# Restart the server with the same command line.
# shellcheck disable=SC2086
ok "the server restarts with the same options" server $me
is "a key survives a restart" "$(raftctl -t 10s -s "$client" get k)" v
kill -s KILL $server
wait $server 2>/dev/null
# shellcheck disable=SC2086
ok "the server restarts after SIGKILL" server $me
is "a key survives SIGKILL" "$(raftctl -t 10s -s "$client" get k)" v
kill -s TERM $server
wait $server
# The kernel may take a moment to release the lock of a large server.
flock "$T/d/LOCK" sh -c ': >"$1"; sleep 1' _ "$T/held" &
wait_for 10 test -e "$T/held"
# shellcheck disable=SC2086
ok "the server starts if the directory is locked for one second" server $me
kill -s TERM $server
wait $server
must_fail "raftd rejects the data directory of another server" 78 \
    timeout 10 raftd -n 2 \
    -d "$T/d" -p "$peer" -c "$client" --bootstrap "2=$peer"
# shellcheck disable=SC2086
ok "the server starts with a configuration file" server $me -f "$T/good.conf"
head -c 2049 /dev/zero >"$T/over"
head -c 2048 /dev/zero >"$T/full"
ok "a value of value-max bytes is accepted" \
    raftctl -t 10s -s "$client" put k "@$T/full"
must_fail "a value longer than value-max is rejected" 64 \
    raftctl -t 10s -s "$client" put k "@$T/over"
kill -s TERM $server
wait $server
export RAFT_VALUE_MAX=4K
# shellcheck disable=SC2086
ok "the server starts with RAFT_VALUE_MAX and a file" \
    server $me -f "$T/good.conf"
ok "RAFT_VALUE_MAX overrides the configuration file" \
    raftctl -t 10s -s "$client" put k "@$T/over"
kill -s TERM $server
wait $server
unset RAFT_VALUE_MAX
# shellcheck disable=SC2086
ok "the server starts with --unsafe-no-fsync" server $me --unsafe-no-fsync
like "raftd logs a warning about --unsafe-no-fsync" "$(cat "$T/log")" '*unsafe*'
is "status reports --unsafe-no-fsync" \
    "$(raftctl -t 10s -s "$client" status | jq -c \
    '.unsafe | length > 0')" true
kill -s TERM $server
wait $server

# ---- without standard streams -----------------------------------------------

raftd -n 1 -d "$T/d4" -p "$peer" -c "$client" --bootstrap "1=$peer" \
    <&- >&- 2>&- &
server=$!
child $server
ok "the server starts without standard streams" \
    raftctl -t 10s -s "$client" wait ready
is "the server opens /dev/null as its standard streams" \
    "$(readlink /proc/$server/fd/0 \
    /proc/$server/fd/1 /proc/$server/fd/2 | sort -u)" /dev/null
kill -s TERM $server
wait $server

# ---- a log file with a size limit -------------------------------------------

# In dash, ulimit -f counts blocks of 512 bytes.  The WAL segments are smaller
# than this limit.
head -c 130000 /dev/zero >"$T/full"
(
	ulimit -f 255
	exec raftd -n 1 -d "$T/d5" -p "$peer" -c "$client" --wal-segment 64K \
	    --bootstrap "1=$peer" 2>>"$T/full"
) &
server=$!
child $server
ok "the server starts with a nearly full log file" \
    raftctl -t 10s -s "$client" wait ready
for _ in 1 2 3 4 5 6 7 8; do
	kill -s USR1 $server
	raftctl -t 10s -s "$client" status >/dev/null
done
is "the log file grows to its size limit" "$(wc -c <"$T/full")" 130560
ok "the server accepts writes when its log file is full" \
    raftctl -t 10s -s "$client" put a 1
kill -s TERM $server
wait $server
is "the server exits with 0 when its log file is full" $? 0

# ---- damaged or unusable paths ----------------------------------------------

cp -r "$T/d" "$T/d2"
head -c 4096 /dev/urandom | dd of="$T/d2/identity" conv=notrunc bs=4096 \
    seek=0 2>/dev/null
head -c 4096 /dev/urandom | dd of="$T/d2/identity" conv=notrunc bs=4096 \
    seek=1 2>/dev/null
must_fail "raftd exits with 65 if its identity file is damaged" 65 \
    timeout 10 raftd -n 1 \
    -d "$T/d2" -p "$peer" -c "$client" --bootstrap "1=$peer"
mkdir "$T/ro"
echo x >"$T/file"
must_fail "raftd exits with 73 if its data directory is a file" 73 \
    timeout 10 raftd -n 1 \
    -d "$T/file" -p "$peer" -c "$client" --bootstrap "1=$peer"
must_fail "raftd exits with 73 if it cannot create its socket" 73 \
    timeout 10 raftd -n 1 -d "$T/d3" \
    -p "unix:$T/none/p" -c "$client" --bootstrap "1=unix:$T/none/p"

end
