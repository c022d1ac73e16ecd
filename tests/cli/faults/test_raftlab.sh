#!/bin/sh
# test_raftlab.sh: raftlab starts and stops clusters of real servers, and
# handles fake servers that misbehave.
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# ---- usage ------------------------------------------------------------------

must_fail "raftlab without a command exits with 64" 64 raftlab
must_fail "raftlab rejects an unknown command" 64 raftlab frobnicate
must_fail "up rejects an unknown option" 64 raftlab up --frobnicate
must_fail "up rejects an option of another command" 64 raftlab up -j
must_fail "up rejects 0 servers" 64 raftlab up -n 0
must_fail "up rejects 17 servers" 64 raftlab up -n 17
must_fail "up rejects an operand" 64 raftlab up 3
must_fail "ps without a lab exits with 64" 64 raftlab ps
must_fail "ps of a missing lab exits with 66" 66 raftlab -d "$T/none" ps
must_fail "up rejects a directory name with a comma" 64 raftlab up -d "$T/a,b"
mkdir "$T/tmp"
must_fail "up exits with 74 when its output device is full" 74 \
    sh -c 'TMPDIR=$1 raftlab up -n 1 >/dev/full' _ "$T/tmp"
is "up with a full output device leaves no files" "$(ls "$T/tmp")" ""
mkfifo "$T/pipe"
cat "$T/pipe" &
reader=$!
exec 4>"$T/pipe"
kill "$reader"
wait "$reader" 2>/dev/null
must_fail "up exits with 74 when its output pipe is closed" 74 \
    sh -c 'TMPDIR=$1 raftlab up -n 1 >&4' _ "$T/tmp"
exec 4>&-
is "up with a closed output pipe leaves no files" "$(ls "$T/tmp")" ""
is "a rejected directory name with a comma is not created" \
    "$(find "$T" -name '*,*')" ""
for word in --help --version; do
	ok "raftlab $word exits with 0" raftlab $word
done

# A user may have set CDPATH, and client variables for another cluster.
ok "up and down ignore client variables and CDPATH" \
    sh -c 'cd "$1" && env CDPATH="$1" \
    RAFT_GROUP=orders RAFT_OUTPUT=yaml RAFT_TIMEOUT=1ms RAFT_TLS_CA=/none \
    RAFT_TLS_CERT=/none RAFT_TLS_KEY=/none RAFT_CLIENT_CONFIG=/none \
    raftlab up -n 1 --tcp -d here && raftlab -d here down' - "$T"

# ---- a cluster --------------------------------------------------------------

lab -n 3 -d "$T/lab"
is "up prints the directory of the lab" "$RAFT_LAB" "$T/lab"
ok "the cluster accepts a put immediately after up" raftctl -t 20s put k v
is "ps prints one JSON object per server" "$(raftlab ps | jq -s -c \
    'map([.id,.running])')" '[[1,true],[2,true],[3,true]]'
is "ps -j prints the expected keys" \
    "$(raftlab ps -j | jq -c 'keys_unsorted' | sort -u)" \
    '["id","pid","running","paused","dir","client","peer"]'
if script -qec 'test -t 1' /dev/null >/dev/null; then
	like "ps prints a table on a terminal" \
	    "$(script -qec "raftlab ps" /dev/null)" \
	    'ID*PID*STATE*1 *running*3 *running*'
else
	skip "ps prints a table on a terminal" "no terminal to be had"
fi
is "RAFT_ENDPOINTS lists the client addresses" "$RAFT_ENDPOINTS" \
    "$(raftlab ps | jq -r .client | paste -sd ,)"
must_fail "kill of an unknown server exits with 64" 64 raftlab kill 4
must_fail "kill rejects an id that is not a number" 64 raftlab kill x
must_fail "kill without an id exits with 64" 64 raftlab kill
must_fail "up in the directory of a running lab exits with 73" 73 \
    raftlab up -d "$T/lab"
must_fail "start of a running server exits with 1" 1 raftlab start 1
pid=$(pid_of 2)
ok "kill succeeds for a running server" raftlab kill 2
is "ps shows no pid for a killed server" "$(pid_of 2)" null
ok "kill ends the server process" gone "$pid"
must_fail "kill of a killed server exits with 1" 1 raftlab kill 2
must_fail "stop of a killed server exits with 1" 1 raftlab stop 2
ok "start restarts a killed server" raftlab start 2

# Start one server from two scripts at once.
raftlab stop 2
(raftlab start 2; echo $? >"$T/first") 2>/dev/null &
other=$!
raftlab start 2 2>/dev/null
echo $? >"$T/second"
wait $other
is "only one of two concurrent starts succeeds" "$(sort "$T/first" "$T/second" |
    tr '\n' ' ')" "0 1 "
ok "ps shows the running process after concurrent starts" \
    kill -s 0 "$(pid_of 2)"
ok "two concurrent starts create one process" \
    test "$(grep -lzx "$T/lab/[2]" /proc/[0-9]*/cmdline \
    2>/dev/null | wc -l)" = 1

ok "pause suspends a running server" raftlab pause 3
is "ps shows that a server is paused" "$(raftlab ps | jq -c 'select(.id == 3) |
    [.running,.paused]')" '[true,true]'
ok "resume continues a paused server" raftlab resume 3
is "ps shows that a server is no longer paused" \
    "$(raftlab ps | jq -c 'select(.id == 3) |
    [.running,.paused]')" '[true,false]'
raftlab pause 3
ok "stop ends a paused server" raftlab stop 3
ok "start restarts a stopped server" raftlab start 3
ok "logs prints the log of a server" sh -c 'raftlab logs 1 | grep -q event='
ok "kill accepts several servers" raftlab kill 1 2 3
ok "start accepts several servers" raftlab start 3 2 1
is "a key survives a restart of all servers" "$(raftctl -t 20s get k)" v

# raftlab must not kill a process that reuses the pid of a dead server.
raftlab kill 1
sleep 600 &
bystander=$!
child $bystander
read -r _ start <"$T/lab/2.pid"
echo "$bystander $start" >"$T/lab/1.pid"
must_fail "kill exits with 1 if the pid belongs to another process" 1 \
    raftlab kill 1
ok "kill does not end another process with the same pid" kill -0 $bystander
kill -s KILL $bystander
wait $bystander 2>/dev/null
ok "start replaces a stale pid file" raftlab start 1

pids=$(raftlab ps | jq .pid)
ok "down --keep succeeds" raftlab down --keep
# shellcheck disable=SC2086 # several
ok "down --keep leaves no process" gone $pids
ok "down --keep keeps the data" test -d "$T/lab/1"
must_fail "up with a different number of servers exits with 73" 73 \
    raftlab up -n 5 -d "$T/lab"
ok "up restarts a lab after down --keep" raftlab up -d "$T/lab"
is "a key survives down --keep and up" "$(raftctl -t 20s get k)" v
ok "down succeeds" raftlab down
ok "down deletes the directory of the lab" sh -c '! test -e "$1"' _ "$T/lab"
must_fail "ps after down exits with 66" 66 raftlab ps

# ---- other options of up ----------------------------------------------------

long=$T/$(printf '%0150d' 0)
lab -n 1 -d "$long"
ok "a lab works in a path too long for a socket" raftctl put k v
sockets=$(client_of 1 | sed 's/^unix://; s|/[^/]*$||')
raftlab down
ok "down deletes the lab and its separate socket directory" \
    sh -c '! test -e "$1" && ! test -e "$2"' _ "$long" "$sockets"
lab -n 3 --tcp -d "$T/tcp"
like "up --tcp prints one TCP address per server" \
    "$RAFT_ENDPOINTS" '127.*.2:*,127.*.3:*,127.*.4:*'
ok "a cluster with --tcp accepts a put" raftctl -t 20s put k v
raftlab down
mkdir "$T/own"
lab -n 1 -d "$T/own" -- --heartbeat 20ms
ok "up accepts an existing directory and options for raftd" raftctl put k v
echo mine >"$T/own/file"
raftlab down
is "down keeps files that up did not create" "$(ls "$T/own")" file
must_fail "up in a directory with files exits with 73" 73 raftlab up -d "$T/own"
lab -n 1 -d "$T/made"
echo mine >"$T/made/file"
like "down succeeds, and says that it keeps its directory for a user's file" \
    "$(raftlab down 2>&1; echo "$?" "$(ls "$T/made")")" "*keeping*made*0 file"

# ---- failures ---------------------------------------------------------------

mkdir "$T/tmp"
TMPDIR=$T/tmp
export TMPDIR
must_fail "up exits with 64 if raftd rejects an option" 64 \
    raftlab up -- --frobnicate
like "up prints the error message of raftd" "$(cat "$T/err")" '*frobnicate*'
must_fail "up exits with 78 if raftd rejects the configuration" 78 \
    raftlab up -- --heartbeat 10s --election 20ms
is "a failed up leaves no files" "$(ls -A "$T/tmp")" ""

# fake RAFTD [RAFTCTL]: create fake programs with these shell commands.
fake() {
	mkdir -p "$T/fake"
	printf '#!/bin/sh\n%s\n' "$1" >"$T/fake/raftd"
	printf '#!/bin/sh\n%s\n' "${2:-exit 0}" >"$T/fake/raftctl"
	chmod +x "$T/fake/raftd" "$T/fake/raftctl"
}
export RAFTLAB_BIN="$T/fake"
fake 'exit 0'
must_fail "up exits with 70 if a server exits silently" 70 raftlab up -d "$T/f"
fake "[ -e '$T/came' ] || { : >'$T/came'; exit 71; }
echo ready >&3; exec sleep 600"
ok "up retries if a port is in use" raftlab up -n 1 --tcp -d "$T/f"
ok "down stops a lab that needed a retry" raftlab -d "$T/f" down
fake 'exec sleep 600'
sed 's/^ready_max=1000/ready_max=10/' "$top/bin/raftlab" >"$T/hasty"
must_fail "up exits with 124 if a server is not ready in time" 124 \
    sh "$T/hasty" up -d "$T/f"
ok "up deletes the lab after a timeout" test ! -e "$T/f"
fake 'echo ready >&3; exec sleep 600' 'exit 124'
must_fail "up exits with 69 if the cluster has no leader" 69 \
    raftlab up -d "$T/f"
ok "a failed up leaves no process" \
    sh -c '! grep -qs "$1/f/" /proc/[0-9]*/cmdline' _ "$T"
# Send the signal from a program that `up` runs, at each step of the start.
fake 'while :; do sleep 0.1; done'
for step in flock od date setsid; do
	mkdir "$T/$step"
	printf '#!/bin/sh\nkill "$UP"\nexec %s "$@"\n' "$(command -v $step)" \
	    >"$T/$step/$step"
	chmod +x "$T/$step/$step"
	PATH=$T/$step:$PATH sh -c 'UP=$$ exec raftlab up -d "$1"' _ "$T/f"
	is "up exits with 143 after SIGTERM during $step" $? 143
	ok "SIGTERM during $step leaves no files or processes" sh -c \
	    '[ ! -e "$1/f" ] && ! grep -qs "$1/f/" /proc/[0-9]*/cmdline' _ "$T"
done
fake 'trap "" TERM; echo ready >&3; while :; do sleep 0.1; done'
ok "up starts a server that ignores SIGTERM" raftlab up -n 1 -d "$T/f"
pid=$(raftlab -d "$T/f" ps | jq .pid)
ok "down succeeds for a server that ignores SIGTERM" raftlab -d "$T/f" down
ok "down kills a server that ignores SIGTERM" gone "$pid"
rm "$T/fake/raftctl"
must_fail "up exits with 127 if raftctl is missing" 127 \
    env PATH=/usr/bin:/bin sh -c \
    'cp "$1" "$2" && exec "$2/raftlab" up' _ "$top/bin/raftlab" "$T"

end
