#!/bin/sh
# test_scripts.sh: the programs handle situations that arise in scripts: links
# and devices in place of files, full disks, misplaced options, closed pipes,
# and names that are not valid UTF-8.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

lab -n 1
raftctl put k v
raftctl append topic one
seen() { # Print the type of a file.
	stat -c %F "$1"
}

# ---- replaced files ---------------------------------------------------------

mkdir "$T/volume"
echo 0 >"$T/volume/cursor"
chmod 640 "$T/volume/cursor"
ln -s volume/cursor "$T/link"
ln -s link "$T/again"
ok "watch follows two symbolic links to a cursor file" \
    sh -c 'umask 077; raftctl watch --once --cursor "$1" k' - "$T/again"
is "watch updates a cursor file through two symbolic links" \
    "$(cat "$T/volume/cursor")" "$(raftctl get -j k | jq .mod_rev)"
is "watch keeps the links to a cursor file" \
    "$(seen "$T/again"), $(seen "$T/link")" "symbolic link, symbolic link"
is "watch keeps the mode of a cursor file" \
    "$(stat -c %a "$T/volume/cursor")" 640
must_fail "watch rejects an empty cursor file" 65 \
    raftctl watch --cursor "$(mktemp -p "$T")" k
like "the error for an empty cursor file suggests a solution" \
    "$(cat "$T/err")" "*is empty: delete it*"
ln -s volume/new "$T/first"
ok "watch accepts a link to a missing cursor file" \
    raftctl watch --initial --once --cursor "$T/first" k
is "watch creates the cursor file that a dangling link points to" \
    "$(cat "$T/volume/new")" "$(raftctl status -j | jq .rev)"
ln -s volume/snap "$T/snap"
ok "save accepts a link to a missing file" raftsnap save "$T/snap"
is "save keeps a link to its output file" "$(seen "$T/snap")" "symbolic link"
if [ "$(id -u)" = 0 ]; then
	chown 1234:2345 "$T/volume/snap" "$T/volume/cursor"
	chmod 640 "$T/volume/snap"
	raftsnap save "$T/volume/snap"
	raftctl watch --since 0 --once --cursor "$T/volume/cursor" k >"$T/out"
	is "files keep owner and mode when root replaces them" \
	    "$(stat -c '%u %g %a' "$T/volume/snap" "$T/volume/cursor" |
	    tr '\n' ' ')" "1234 2345 640 1234 2345 640 "
fi
ln -s /proc/self/fd/1 "$T/stdout"
ok "save writes to a link to /proc/self/fd/1" \
    sh -c 'raftsnap save "$1" >"$2"' - "$T/stdout" "$T/redirected"
is "save keeps a link to /proc/self/fd/1" "$(seen "$T/stdout")" "symbolic link"
ok "verify accepts a snapshot written to /proc/self/fd/1" \
    raftsnap verify "$T/redirected"
if mknod "$T/null" c 1 3 2>/dev/null; then
	ok "tail accepts a device as its cursor file" \
	    raftctl tail --cursor "$T/null" topic
	is "tail does not replace a device by a cursor file" \
	    "$(seen "$T/null")" "character special file"
else
	skip "tail accepts a device as its cursor file" "no right to make one"
fi

# ---- read-only and full disks -----------------------------------------------

if [ -z "$(missing mount)" ]; then
	is "watch runs a command if /tmp is read-only" "$(unshare -m sh -c '
	    mount --rbind /tmp /tmp && mount -o remount,bind,ro /tmp &&
	    ! touch "$1/full" 2>/dev/null &&
	    raftctl watch --initial --once k -- jq -r .value' - "$T" 2>&1)" v
	mkdir "$T/room"
	# The programs must delete their partial files when the disk is full.
	unshare -m sh -c 'mount -t tmpfs -o size=16k none "$1" && cd "$1" &&
	    cat /dev/zero >fill 2>/dev/null
	    raftlab up -n 1 -d lab; echo "lab $?"
	    raftctl tail --all --cursor cursor topic >/dev/null; echo "tail $?"
	    raftsnap save snap; echo "save $?"; ls' - "$T/room" \
	    >"$T/out" 2>"$T/err"
	is "up, tail and save fail on a full disk and leave no files" \
	    "$(tr '\n' ' ' <"$T/out")" "lab 73 tail 74 save 74 fill "
else
	skip "watch runs a command if /tmp is read-only" \
	    "needs $(missing mount)"
fi

# ---- output to a full disk --------------------------------------------------

for command in 'elect --observe x' 'lock x' 'elect x y' 'top -i 100ms' \
    'watch --initial k' 'tail -f topic' --help; do
	must_fail "raftctl $command exits with 74 on a full disk" 74 \
	    sh -c "timeout 10 raftctl $command >/dev/full"
	is "raftctl $command prints one error on a full disk" \
	    "$(cat "$T/err")" "raftctl: cannot write: No space left on device"
done
is "commands that fail on a full disk leave no lock" "$(raftctl lock --list)" ""
must_fail "faults nemesis --dry-run exits with 74 on a full disk" 74 \
    sh -c 'faults nemesis --for 1m --kinds process --dry-run >/dev/full'

# ---- misplaced options and other errors -------------------------------------

# said PATTERN WORD...: check that raftctl exits with 64 and that its error
# matches the pattern.
said() {
	said_pattern=$1
	shift
	must_fail "raftctl $* exits with 64" 64 raftctl "$@"
	like "the error of raftctl $* gives the cause" \
	    "$(head -n 1 "$T/err")" "*$said_pattern"
}
said "put '--' before the command to run" lock x sh -c true
said "unexpected operand 'b' before '--'" watch a b -- true
conflict="after 'lock', -s means --shared: write --endpoints, or put -s before"
said "'x' before '--'; $conflict 'lock'" lock -s host:1 x -- true
said "$conflict 'lock'" lock x -ns host:1 -- true
said "$conflict 'lock'" lock -s host:1 x
said "$conflict 'lock'" lock -s/run/socket x
is "lock --list -s takes the next word as a prefix" \
    "$(raftctl lock app/x -- raftctl -o raw lock --list -s app/ 2>"$T/err" |
    cut -f 1)" app/x
like "lock --list -s warns that the word is no address" "$(cat "$T/err")" \
    "*$conflict 'lock'"
for name in unix:x 127.0.0.1:1,127.0.0.2:1 '[::1]:1' localhost:1; do
	like "lock -s warns that $name is used as a name" \
	    "$(raftctl lock -s "$name" -- echo ran 2>&1)" "*$conflict 'lock'?ran"
done
is "lock does not warn of other names, or with --shared" "$(exec 2>&1
    raftctl lock -s job:42 -- true; raftctl lock -s /tmp -- true
    raftctl lock --shared unix:x -- true)" ""
said "before the command to run" lock --shared -t5s x true
ok "lock accepts --endpoints" env RAFT_ENDPOINTS="unix:$T/none" \
    raftctl lock --endpoints "$RAFT_ENDPOINTS" -s x -- true
said "--rev=3" get --rev 3 k
said "--rev=3" get k --rev 3
said "option '--json' takes no argument" get --json=1 k
said "option '--re' is ambiguous: --read or --rev" get --re k
said "no such option '--none'" get --none k
raftctl put --request-id once once 1
said "--request-id 'once' was already used for a different request*" \
    put --request-id once once 2
raftctl put at 1
is "a failed put --if-value prints the current revision" \
    "$(raftctl put --if-value 2 at 3 2>&1)" \
    "raftctl: key 'at' was not stored: it exists at revision $(
	raftctl get -j at | jq .mod_rev), with another value"
is "a failed del --if-rev prints the current revision" \
    "$(raftctl del --if-rev 1 at 2>&1)" \
    "raftctl: not deleted: the key is at revision $(raftctl get -j at |
	jq .mod_rev)"
is "del --if-rev of a missing key prints the cause" \
    "$(raftctl del --if-rev 1 never 2>&1)" \
    "raftctl: not deleted: there is no such key"
# Suspend the server shortly before the timeout, so that the last request of
# each wait gets no response.  --explain prints a line for each response.
server=$(pid_of 1)
raftctl -t 2s --explain wait member 9 voter 2>"$T/member" &
member=$!
raftctl -t 2s --explain wait applied 999999 2>"$T/applied" &
applied=$!
wait_for 20 test -s "$T/member"
wait_for 20 test -s "$T/applied"
sleep 1.5
kill -s STOP "$server"
wait $member $applied
kill -s CONT "$server"
is "a failed wait member says that the server is not a member" \
    "$(tail -n 1 "$T/member")" \
    "raftctl: timeout: condition 'member 9 voter' is still false: server 9 is not a member"
like "a failed wait applied prints the applied revision" \
    "$(tail -n 1 "$T/applied")" "*has applied revision [0-9]*"
raftctl put --if-lock none=1 new v 2>"$T/err"
is "put --if-lock without the lock prints the cause" "$(cat "$T/err")" \
    "raftctl: key 'new' was not stored: the lock given with --if-lock is no longer held"

# refuses PATTERN OPTION...: check that raftsnap restore exits with 64 and that
# its error matches the pattern.
refuses() {
	said_pattern=$1
	shift
	must_fail "restore $* exits with 64" 64 \
	    raftsnap restore "$@" "$T/snap" "$T/never"
	like "the error of restore $* gives the cause" \
	    "$(head -n 1 "$T/err")" "raftsnap: *$said_pattern*"
}
refuses "no members: name each member"
refuses "'1': use ID=ADDR, such as 1=10.0.0.1:7000" -m 1
refuses "two members have the ID 1" -m 1=a:1 -m 1=b:1
refuses "--id '2': no --member has this ID" -m 1=a:1 -n 2
refuses "'b' has no port" -m 1=a:1 -m 2=b
must_fail "save without a server address exits with 64" 64 \
    env RAFT_ENDPOINTS= raftsnap save "$T/x"
like "the error of save without a server suggests --endpoints" \
    "$(head -n 1 "$T/err")" "*no server: use --endpoints*"
is "add rejects an address without a port" \
    "$(raftctl add 4=web 2>&1 | head -n 1)" \
    "raftctl: 'web' has no port: use host:port or /path"
raftctl -t 20s group add -r 1 keys >"$T/out"
must_fail "group keep exits with 76 for a group of keys" 76 \
    raftctl group keep --keep 1h keys
like "the error of group keep says that it needs a stream group" \
    "$(cat "$T/err")" "*only stream groups*"
must_fail "group keep -n exits with 76 for a group of keys" 76 \
    raftctl group keep -n --keep 1h keys
raftctl group rm keys
raftctl -t 20s group add -r 1 --streams logs >"$T/out"
digest() { raftctl -g logs status -j | jq -r .digest; }
# A new group raises its feature level soon after its start.
wait_for 20 status_shows '.level == .level_known' -g logs
before=$(digest)
is "group keep -n prints the new limits" \
    "$(raftctl group keep -n --keep 1h logs)" \
    '{"step":"keep","group":"logs","retention_ms":3600000,"retention_bytes":null}'
is "group keep -n changes nothing" "$(digest)" "$before"
raftctl group rm logs

# of_raftwal PATTERN OPTION...: check that raftwal exits with 64 and names the
# invalid option.
of_raftwal() {
	said_pattern=$1
	shift
	must_fail "raftwal $* exits with 64" 64 raftwal "$@" "$RAFT_LAB/1"
	like "the error of raftwal $* names the option" \
	    "$(cat "$T/err")" "*$said_pattern*"
}
of_raftwal "--from: 'x'" dump --from x
of_raftwal "--lines: '-1'" tail -n -1
of_raftwal "'ls' does not accept --follow" ls -f
must_fail "raftwal ls of a lab directory exits with 66" 66 \
    raftwal ls "$RAFT_LAB"
like "the error for a lab says that it is not a data directory" \
    "$(cat "$T/err")" "*not the data directory*"

# ---- commands and editors ---------------------------------------------------

must_fail "lock -w 0.5 exits with 124 if the lock is held" 124 \
    raftctl lock h -- sh -c 'raftctl lock -w 0.5 h -- true'
must_fail "lock exits with 127 for a missing command if stderr is closed" 127 \
    sh -c \
    'raftctl lock x -- "$1/none" 2>&- || { s=$?; echo $s; exit $s; }' - "$T"
must_fail "raftctl shell exits with 74 if it cannot read its input" 74 \
    sh -c 'raftctl shell <"$1"' - "$T"
mkdir "$T/tmp"
raftctl put small x
must_fail "edit rejects a value that is too long" 64 env TMPDIR="$T/tmp" \
    EDITOR='truncate -s 65M' raftctl edit small
is "edit keeps a rejected value in TMPDIR" \
    "$(find "$T/tmp" -size +64M | wc -l)" 1

# ---- RAFT_OUTPUT and RAFT_GROUP in other programs ---------------------------

loadgen run --ops 20 --warmup 0s --progress none --history "$T/history" \
    >"$T/out"
for format in '' raw fields; do
	is "loadgen check ignores RAFT_OUTPUT='$format'" \
	    "$(RAFT_OUTPUT=$format \
	    loadgen check "$T/history" | jq -r .verdict)" ok
	ok "raftwal ls accepts RAFT_OUTPUT='$format'" \
	    env "RAFT_OUTPUT=$format" raftwal ls "$RAFT_LAB/1"
done
must_fail "raftwal ls rejects RAFT_OUTPUT=yaml" 64 \
    env RAFT_OUTPUT=yaml raftwal ls "$RAFT_LAB/1"
must_fail "raftwal ls rejects the option -o raw" 64 \
    raftwal ls -o raw "$RAFT_LAB/1"
ok "loadgen bench ignores RAFT_GROUP" env RAFT_GROUP=orders loadgen bench \
    steady --servers 1 --time 100ms --warmup 0s --progress none

# ---- closed pipes -----------------------------------------------------------

seq 1 20000 | jq -c '{key: "many/\(.)", value: "x"}' | raftctl import
raftsnap save "$T/many"
# ended COMMAND...: check that the command exits with 0 if its reader stops
# after one byte.
ended() {
	{
		timeout 20 "$@" 2>"$T/err"
		echo $? >"$T/status"
	} | head -c 1 >"$T/out"
	is "$* exits with 0 if its reader stops early" \
	    "$(cat "$T/status") $(cat "$T/err")" "0 "
}
ended raftsnap ls "$T/many"
ended raftsnap export "$T/many"
ended raftlab logs
ended raftlab timeline -o json
ended raftlab ps
ended loadgen run --time 100ms --warmup 0s --progress none
for option in --help --version; do
	must_fail "raftlab $option exits with 74 on a full disk" 74 \
	    sh -c 'timeout 5 raftlab "$1" 2>&1 >/dev/full | head -c 200
	    timeout 5 raftlab "$1" >/dev/full' - $option
done
head -c 300000 /dev/urandom >"$T/noise" # larger than a pipe buffer
raftctl put noise @"$T/noise"
raftsnap save "$T/large"
must_fail "save exits with 74 if its reader stops early" 74 sh -c '
    { raftsnap save "$1" -; echo $? >"$2"; } | head -c 1 >/dev/null
    cat "$2" >&2; exit "$(cat "$2")"' - "$T/large" "$T/status"

# ---- names that are not valid UTF-8 -----------------------------------------

odd=$(printf 'caf\351 \303\251') # one é in Latin-1, one in UTF-8
one=$T/$odd
raftctl put "$odd" v
is "wait key -j replaces invalid UTF-8 in a key" \
    "$(raftctl -j wait key "$odd" | jq -r .what)" 'key caf? é'
ok "save accepts a file name with invalid UTF-8" raftsnap save "$one.snap"
is "info replaces invalid UTF-8 in a file name" \
    "$(raftsnap info "$one.snap" | jq -r '.file | split("/")[-1]')" \
    'caf? é.snap'
is "restore replaces invalid UTF-8 in a directory name" \
    "$(raftsnap restore -m "1=unix:$T/p" \
    "$one.snap" "$one" | jq -r '.dir | split("/")[-2]')" 'caf? é'
raftctl -t 20s snapshot >"$T/out"
raftlab stop 1
cp -r "$RAFT_LAB/1" "$one/copy"
is "raftwal compact replaces invalid UTF-8 in a directory name" \
    "$(raftwal compact "$one/copy" |
    jq -r '.dir | split("/")[-2]')" 'caf? é'
json_message() { # COMMAND...: print the message in the command's JSON error
	"$@" 2>&1 >/dev/null | jq -r .error.message
}
like "a JSON error of raftwal replaces invalid UTF-8" \
    "$(json_message raftwal -j ls "$one.none")" "*caf? é.none*"
like "a JSON error of loadgen replaces invalid UTF-8" \
    "$(json_message loadgen check -j "$one.none")" "*caf? é.none*"

end
