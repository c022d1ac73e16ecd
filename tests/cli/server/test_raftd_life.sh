#!/bin/sh
# test_raftd_life.sh: raftd under a service manager, signals, an unread log,
# sockets in use, few file descriptors, feature levels, and reloads.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

peer=unix:$T/p
client=unix:$T/c
me="-n 1 -d $T/d -p $peer -c $client --bootstrap 1=$peer"

# server OPTION...: start raftd in the background and wait until it is ready.
# If $as is set, it is a wrapper command that runs raftd.
as=
server() {
	: >"$T/ready"
	# shellcheck disable=SC2086 # a command with its options
	$as raftd "$@" --ready-fd 3 3>"$T/ready" 2>"$T/log" </dev/null &
	server=$!
	child "$server"
	wait_for 10 test -s "$T/ready" || { show "$T/log" && return 1; }
}

stop() {
	kill -s TERM "$server"
	wait "$server"
}

logged() { # TEXT
	grep -qF "$1" "$T/log"
}

# ---- a service manager ------------------------------------------------------

cat >"$T/manager.py" <<'END'
import os, socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
s.settimeout(60)
with open(sys.argv[2], 'w', buffering=1) as out:
    while True:
        word = s.recv(100).decode()
        out.write(word + '\n')
        if word.startswith('STOPPING'):
            break
END
python=$(find_python socket)
"$python" "$T/manager.py" "$T/notify" "$T/told" &
manager=$!
child "$manager"
wait_for 10 test -S "$T/notify"
echo 'log-level = info' >"$T/conf"
unset GLIBC_TUNABLES
NOTIFY_SOCKET=$T/notify
export NOTIFY_SOCKET
# shellcheck disable=SC2086 # a list of options
ok "raftd starts under a service manager" server $me -f "$T/conf"
unset NOTIFY_SOCKET
ok "raftd notifies the service manager when it is ready" \
    wait_for 30 grep -qx READY=1 "$T/told"

# ---- memory -----------------------------------------------------------------

malloc_of() { # PID
	tr '\0' '\n' <"/proc/$1/environ" | grep ^GLIBC_TUNABLES=
}
is "raftd enables huge pages in malloc" "$(malloc_of "$server")" \
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1
is "the server process is named raftd" "$(cat "/proc/$server/comm")" raftd

# ---- SIGHUP -----------------------------------------------------------------

is "log level info hides debug messages" "$(grep -c level=debug "$T/log")" 0
echo 'log-level = loud' >"$T/conf"
kill -s HUP "$server"
ok "SIGHUP with an invalid configuration file logs an error" \
    wait_for 30 logged event=reload.failed
like "the error of a failed reload names the file and line" \
    "$(grep event=reload.failed "$T/log")" '*conf:1*'
ok "the server accepts writes after a failed reload" \
    raftctl -t 10s -s "$client" put k v
echo 'log-level = debug' >"$T/conf"
kill -s HUP "$server"
reloaded() {
	grep -q 'event=reload$' "$T/log"
}
ok "SIGHUP reloads a valid configuration file" wait_for 30 reloaded
printf 'log-level = debug\nrequest-timeout = 9s\ncluster = new\n' >"$T/conf"
kill -s HUP "$server"
ok "a reload logs the settings that need a restart" \
    wait_for 30 logged 'event=reload.restart settings=cluster,request-timeout'
is "doctor lists the settings that need a restart" \
    "$(raftctl -t 10s -s "$client" doctor -j |
    jq -r '.detail | select(endswith("restart to take effect"))' | wc -l)" 2
echo 'log-level = debug' >"$T/conf"
kill -s HUP "$server"
agrees() {
	[ "$(raftctl -s "$client" status | jq -c .restart_for)" = '[]' ]
}
ok "restart_for in status is empty after the settings are reverted" \
    wait_for 30 agrees
printf 'garbage' | "$python" -c '
import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(sys.stdin.buffer.read())
while s.recv(100):
    pass' "$T/c"
ok "log level debug takes effect after a reload" wait_for 30 logged level=debug
stop
is "raftd exits with 0 after SIGTERM" $? 0
wait "$manager"
is "the service manager receives all state changes" \
    "$(grep -v ^RELOADING "$T/told" | uniq -c |
    xargs)" '5 READY=1 1 STOPPING=1 1 EXTEND_TIMEOUT_USEC=35000000'

# ---- a second signal --------------------------------------------------------

# Two of three servers are missing, so that a put stays pending.
three="-n 1 -d $T/d3 -p $peer -c $client --request-timeout 60s --grace 60s
    --election 30s --bootstrap 1=$peer,2=unix:$T/p2,3=unix:$T/p3"
# shellcheck disable=SC2086
ok "a server without a majority starts" server $three
raftctl -t 10s -s "$client" put k v >/dev/null 2>&1 &
put=$!
child "$put"
put_is_pending() {
	raftctl -s "$client" clients -j | jq -se 'any(.open > 0)'
}
ok "a put without a majority stays pending" wait_for 30 put_is_pending
kill -s TERM "$server"
ok "the server begins to stop after SIGTERM" wait_for 30 logged event=stopping
kill -s TERM "$server"
wait "$server"
is "raftd exits with 0 after a second SIGTERM" $? 0
wait "$put"
status=$?
ok "a put without a majority fails when the server stops" test $status -ne 0
is "a server stopped by a second SIGTERM leaves no socket" \
    "$(find "$T" -name '[cp]' -type s)" ""

# ---- signals during startup --------------------------------------------------

# The server blocks when it opens this FIFO, as on a disk that hangs.
mkdir -m 700 "$T/d4"
mkfifo "$T/d4/identity"
raftd -n 1 -d "$T/d4" -p "$peer" -c "$client" --bootstrap "1=$peer" \
    2>"$T/log" &
server=$!
child "$server"
ok "a server with a blocked disk begins to start" \
    wait_for 30 test -e "$T/d4/LOCK"
# Two pending signals of the same type may be delivered as one.
kill -s TERM "$server"
kill -s INT "$server"
ok "a second signal stops a server during startup" wait_for 20 gone "$server"
wait "$server"
is "a server stopped during startup exits with 0" $? 0

# ---- a server that waits to join --------------------------------------------

ok "a server starts with --join" server -n 1 -d "$T/joins" -p "unix:$T/jp" \
    -c "$client" --join "unix:$T/nobody" --cluster mine
ok "raftd logs that --join ignores --cluster" \
    logged 'event=ignored setting=cluster'
stop
must_fail "--bootstrap fails in the directory of a joining server" 78 \
    raftd -n 1 -d "$T/joins" -c "$client" --bootstrap "1=unix:$T/jp"
ok "a joining server restarts in its directory" \
    server -n 1 -d "$T/joins" -p "unix:$T/jp" \
    -c "$client" --join "unix:$T/nobody"
stop

# ---- sockets ----------------------------------------------------------------

GLIBC_TUNABLES=''
export GLIBC_TUNABLES
# shellcheck disable=SC2086
ok "the server starts with an empty GLIBC_TUNABLES" server $me
is "raftd keeps an empty GLIBC_TUNABLES" \
    "$(malloc_of "$server")" GLIBC_TUNABLES=
unset GLIBC_TUNABLES
if [ "$(id -u)" = 0 ]; then
	stop
	as='setpriv --ruid 65534'
	# shellcheck disable=SC2086
	ok "raftd starts with a different real user id" server $me
	is "raftd with a different real user id sets no GLIBC_TUNABLES" \
	    "$(malloc_of "$server")" ""
	as=
fi
must_fail "the socket of a running server cannot be taken over" 71 \
    timeout 10 raftd \
    -n 1 -d "$T/d4" -p "unix:$T/p4" -c "$client" --bootstrap "1=unix:$T/p4"
is "the running server still responds on its socket" \
    "$(raftctl -t 10s -s "$client" get k)" v
kill -s KILL "$server"
wait "$server" 2>/dev/null
is "a killed server leaves its socket" "$(stat -c %F "$T/c")" socket
# shellcheck disable=SC2086
ok "a server starts if a stale socket exists" server $me
is "the server responds on the replaced socket" \
    "$(raftctl -t 10s -s "$client" get k)" v
stop
must_fail "a public client address without TLS is rejected" 78 \
    timeout 10 raftd -n 1 \
    -d "$T/d5" -p "$peer" -c 0.0.0.0:0 --bootstrap "1=$peer"
like "the error for a public client address suggests --insecure" \
    "$(cat "$T/err")" '*--insecure*'
ok "a rejected client address creates no data directory" test ! -e "$T/d5"
# shellcheck disable=SC2086
ok "--insecure allows a public client address" \
    server $me -c 0.0.0.0:0 --insecure
stop
# shellcheck disable=SC2086
ok "the server starts with client port 0" server $me -c 127.0.0.1:0
port=$(raftctl -t 10s -s "$client" status -j | jq -r '.client[1]')
like "status prints the port that was chosen for port 0" \
    "$port" '127.0.0.1:[1-9]*'
is "the server responds on the chosen port" \
    "$(raftctl -t 10s -s "$port" get k)" v
must_fail "a second server cannot use the same port" 71 \
    timeout 10 raftd -n 1 -d "$T/d4" \
    -p "unix:$T/p4" -c "$port" --bootstrap "1=unix:$T/p4"
stop

# ---- an unread log ----------------------------------------------------------

mkfifo "$T/fifo"
sh -c 'exec sleep 60' <"$T/fifo" &
reader=$!
child "$reader"
: >"$T/ready"
# shellcheck disable=SC2086
raftd $me --ready-fd 3 3>"$T/ready" 2>"$T/fifo" </dev/null &
server=$!
child "$server"
ok "the server starts with an unread log pipe" wait_for 10 test -s "$T/ready"
n=0
while [ $n -lt 300 ]; do
	kill -s USR1 "$server"
	raftctl -t 10s -s "$client" get k >/dev/null
	n=$((n + 1))
done
is "the server responds when its log pipe is full" \
    "$(raftctl -t 10s -s "$client" get k)" v
kill -s KILL "$reader"
wait "$reader" 2>/dev/null
is "the server responds after the reader of its log exited" \
    "$(raftctl -t 10s -s "$client" get k)" v
stop
is "the server exits with 0 after the reader of its log exited" $? 0

# ---- few file descriptors ---------------------------------------------------

cat >"$T/many.py" <<'END'
import socket, sys
held, refused = [], 0
for i in range(int(sys.argv[2])):
    s = socket.socket(socket.AF_UNIX)
    s.connect(sys.argv[1])
    held.append(s)
for s in held:
    s.settimeout(0.2 if refused == 0 else 0)
for s in reversed(held):
    s.settimeout(2)
    try:
        if b'BUSY' in s.recv(200):
            refused += 1
        else:
            break
    except OSError:
        break
print(refused)
END
# shellcheck disable=SC2016 # the shell's inside
few='ulimit -n 300 && exec raftd "$@"'
: >"$T/ready"
# shellcheck disable=SC2086
sh -c "$few" _ $me --ready-fd 3 3>"$T/ready" 2>"$T/log" </dev/null &
server=$!
child "$server"
ok "a server starts with 300 file descriptors" wait_for 10 test -s "$T/ready"
ok "raftd logs the maximum number of clients" logged event=limit
refused=$("$python" "$T/many.py" "$T/c" 290)
ok "the server refuses excess connections as BUSY ($refused)" \
    test "$refused" -gt 100
is "the server responds after the excess connections close" \
    "$(raftctl -t 10s -s "$client" get k)" v
stop
is "the server exits with 0 after excess connections" $? 0

# ---- feature level ----------------------------------------------------------

me="-n 1 -d $T/level -p $peer -c $client --bootstrap 1=$peer"
RAFT_ENDPOINTS=$client
export RAFT_ENDPOINTS
is_level() {
	[ "$(raftctl -t 10s status -j | jq .level)" = "$1" ]
}
# shellcheck disable=SC2086
ok "a server starts with --level-max 16" server $me --level-max 16
ok "--level-max 16 keeps the feature level at 16" wait_for 10 is_level 16
level_note() {
	raftctl -t 10s doctor -j |
	    jq -r 'select(.what == "level") | "\(.ok) \(.detail)"'
}
like "doctor names level-max in a row that is ok" "$(level_note)" \
    "true the cluster has feature level 16, *'level-max = 16'*"
stop
# shellcheck disable=SC2086
ok "the server starts without --level-max" server $me
ok "the feature level rises to 17 without --level-max" wait_for 10 is_level 17
is "doctor has no note on the highest level" "$(level_note)" ""
stop

# ---- a limit changed by a reload --------------------------------------------

: >"$T/conf"
# shellcheck disable=SC2086 # a list of options
ok "a server starts with the default client-output" server $me -f "$T/conf"
head -c 300000 /dev/zero | tr '\0' x >"$T/long"
for key in a b c d; do
	raftctl -t 10s put "long/$key" "@$T/long"
done
ok "ls prints 1.2 MB with the default client-output" \
    sh -c 'raftctl ls -j long/ >"$1"' _ "$T/out"
echo 'client-output = 1100K' >"$T/conf"
kill -s HUP "$server"
is_refused() {
	raftctl ls -j long/ 2>&1 >"$T/out" | grep -q 'the limit is 1126400'
}
ok "ls fails after a reload lowers client-output" wait_for 10 is_refused
stop

# ---- a group that cannot be created -----------------------------------------

echo >"$T/level/groups"
# shellcheck disable=SC2086 # a list of options
ok "a server starts if its groups directory is a file" server $me
raftctl -t 60s -s "$client" group add jobs >"$T/out" 2>&1 &
add=$!
child "$add"
ok "raftd logs that it cannot create a group" \
    wait_for 30 logged event=group.failed
sleep 1 # let the server retry
ok "raftd logs the repeated failure fewer than ten times" \
    test "$(grep -c event=group.failed "$T/log")" -lt 10
rm "$T/level/groups"
in_group() {
	kill -s HUP "$server"
	raftctl -t 100ms -s "$client" -g jobs wait ready &&
	    raftctl -t 10s -s "$client" -g jobs put k v
}
ok "the group starts after the file 'groups' is deleted" wait_for 30 in_group
wait "$add"
ok "a reload does not stop the new group" \
    sh -c '! grep event=group.end "$1"' _ "$T/log"
stop
end
