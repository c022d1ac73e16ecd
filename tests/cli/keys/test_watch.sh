#!/bin/sh
# test_watch.sh: watch prints changes when they happen, in order, without gaps
# or duplicates.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --election 2s

# Print the types, keys and values of the events in a file, one event per line.
events() {
	jq -r 'select(.type == "put" or .type == "delete") |
	    [.type, .key, .value] | map(. // "-") | join(" ")' "$1"
}

for i in 1 2 3; do
	raftctl put p/$i v$i
done
raftctl put q x
raftctl del p/2
rev=$(raftctl get -j q | jq .mod_rev)

# ---- from a revision --------------------------------------------------------

raftctl watch -j --prefix --since 1 --count 3 p/ >"$T/w"
is "watch --since prints the changes after a revision" \
    "$(events "$T/w" | tr '\n' ';')" 'put p/2 v2;put p/3 v3;delete p/2 -;'
is "a delete event has the previous value" \
    "$(jq -r 'select(.type == "delete").prev.value' "$T/w")" v2
is "text has all titles, even if the first event lacks a cell" \
    "$(raftctl watch -o text --prefix --since "$rev" --count 1 p/ | xargs)" \
    "TYPE REV KEY VALUE delete $((rev + 1)) p/2 -"
raftctl watch -o text --prefix --since 1 --count 3 p/ >"$T/text"
is "the later rows have no titles, and are aligned" \
    "$(awk '{ print $1, index($0, $3) }' "$T/text" | xargs)" \
    "TYPE 20 put 20 put 20 delete 20"
is "an event has the expected keys" "$(head -n 1 "$T/w" | jq -c keys)" \
    '["create_rev","group","key","lease","prev","rev","type","value","version"]'
raftctl watch -j --since 0 --once q >"$T/w"
is "watch without --prefix prints the changes of one key" \
    "$(events "$T/w")" 'put q x'
raftctl watch -j --initial --prefix --count 2 p/ >"$T/w"
is "watch --initial prints the existing keys" "$(events "$T/w" | tr '\n' ';')" \
    'put p/1 v1;put p/3 v3;'
must_fail "watch --stall exits with 124 if nothing changes" 124 \
    raftctl watch --stall 1500ms --since "$rev" none
is "watch prints a sync event when it has caught up" \
    "$(jq -r .type "$T/out" | head -n 1)" sync
must_fail "watch without a key exits with 64" 64 raftctl watch
must_fail "watch rejects an empty key" 64 raftctl watch ""
must_fail "watch --since rejects a value that is not a number" 64 \
    raftctl watch --since x k
must_fail "watch --on-compacted rejects an unknown value" 64 \
    raftctl watch --on-compacted maybe k

# ---- changes while leaders die ----------------------------------------------

raftctl watch -j --prefix --since "$rev" --count 200 seq/ >"$T/live" &
watcher=$!
child $watcher
i=0
while [ $i -lt 200 ]; do
	raftctl -t 20s put seq/$((i % 7)) $i
	i=$((i + 1))
	case $i in
	60 | 130)
		victim=$(leader)
		raftlab kill "$victim"
		raftlab start "$victim"
		;;
	esac
done
ok "watch receives 200 changes while leaders die" wait_for 30 gone $watcher
is "watch prints changes once and in order while leaders die" \
    "$(jq -r 'select(.type == "put").value' "$T/live")" "$(seq 0 199)"

# ---- commands and cursors ---------------------------------------------------

raftctl put h start
rev=$(raftctl get -j h | jq .mod_rev)
echo "$rev" >"$T/cursor"
for i in 1 2 3 4 5 6; do
	raftctl put h $i
done
cat >"$T/handler" <<'END'
#!/bin/sh
line=$(cat)
if [ "$RAFT_WATCH_VALUE" = 3 ] && [ ! -e "$1.failed" ]; then
	: >"$1.failed"
	exit 1
fi
test "$(echo "$line" | jq -r .value)" = "$RAFT_WATCH_VALUE" || exit 0
echo "$RAFT_WATCH_TYPE $RAFT_WATCH_KEY $RAFT_WATCH_VALUE" >>"$1"
END
chmod +x "$T/handler"
ok "watch runs a command for two changes" \
    raftctl watch --cursor "$T/cursor" --count 2 h -- "$T/handler" "$T/seen"
is "watch passes each change to its command" \
    "$(tr '\n' ';' <"$T/seen")" 'put h 1;put h 2;'
is "the cursor is at the last change that was processed" \
    "$(cat "$T/cursor")" $((rev + 2))
ok "watch continues after its command fails once" \
    raftctl watch --cursor "$T/cursor" --count 4 h -- "$T/handler" "$T/seen"
is "watch repeats a failed command and skips no change" \
    "$(tr '\n' ';' <"$T/seen")" \
    'put h 1;put h 2;put h 3;put h 4;put h 5;put h 6;'
is "the cursor is at the last change after a failed command" \
    "$(cat "$T/cursor")" $((rev + 6))
must_fail "watch with a missing command exits with 127" 127 \
    raftctl watch --since "$rev" h -- "$T/none"
echo x >"$T/bad"
must_fail "watch rejects an invalid cursor file" 65 \
    raftctl watch --cursor "$T/bad" h

printf 'a\377\nb' | raftctl put raw -
ok "watch runs a command for a binary value" \
    sh -c 'raftctl watch --since "$1" --once raw -- \
    sh -c "printf %s \"\$RAFT_WATCH_VALUE\" >\"$2\""' _ $((rev + 6)) "$T/raw"
is "the command of watch receives a binary value unchanged" \
    "$(od -An -tx1 "$T/raw" | tr -d ' \n')" 61ff0a62

# This value is too large for an environment variable.
head -c 200000 /dev/zero | tr '\0' a | raftctl put big -
ok "watch runs a command for a large value" \
    raftctl watch --initial --once big -- sh -c \
    'echo "${RAFT_WATCH_VALUE-none} $RAFT_WATCH_KEY $(wc -c)" >"$0"' "$T/big"
like "the command of watch reads a large value only from stdin" \
    "$(cat "$T/big")" 'none big 2?????'

# One transaction makes several changes.  Process them one at a time.
raftctl get -j big | jq .mod_rev >"$T/cursor"
echo '{"then":[{"put":{"key":"p/a","value":"1"}},
    {"put":{"key":"p/b","value":"2"}},{"put":{"key":"p/c","value":"3"}}]}' |
    raftctl txn >"$T/out"
raftctl put p/d 4
raftctl watch -j --cursor "$T/cursor" --count 1 --prefix p/ >"$T/w"
is "the first line of a cursor is the last complete revision" \
    "$(head -n 1 "$T/cursor")" "$(raftctl get -j big | jq .mod_rev)"
for i in 2 3 4; do
	raftctl watch --once --cursor "$T/cursor" --prefix p/ -- \
	    sh -c 'echo "$RAFT_WATCH_TYPE $RAFT_WATCH_KEY $RAFT_WATCH_VALUE"'
done >>"$T/w"
is "watch resumes between two changes of one revision" \
    "$(events "$T/w" 2>/dev/null | tr '\n' ';')$(tail -n 3 "$T/w" |
	tr '\n' ';')" 'put p/a 1;put p/b 2;put p/c 3;put p/d 4;'
is "the cursor is at the last revision after all changes" \
    "$(cat "$T/cursor")" "$(raftctl get -j p/d | jq .mod_rev)"

# Kill a watch and run it again.  It must see each event at least once, in
# order.
echo "$rev" >"$T/cursor"
: >"$T/seen"
n=0
while [ $n -lt 10 ]; do
	raftctl put h n$n
	raftctl watch --cursor "$T/cursor" h -- "$T/handler" "$T/seen" &
	watcher=$!
	child $watcher
	wait_for 10 grep -q "n$n\$" "$T/seen"
	kill -s KILL $watcher
	wait $watcher 2>/dev/null
	n=$((n + 1))
done
is "a watch that is killed ten times sees all changes in order" \
    "$(awk '{ print $3 }' "$T/seen" | uniq | tr '\n' ' ')" \
    '1 2 3 4 5 6 n0 n1 n2 n3 n4 n5 n6 n7 n8 n9 '

must_fail "watch -- without a command exits with 64" 64 raftctl watch h --
must_fail "watch rejects a command without --" 64 raftctl watch h true
ok "watch exits when its reader closes the pipe" \
    timeout 10 sh -c 'raftctl watch -j h | head -n 1 | grep -q sync'

# A watch blocks in a pipe that nobody reads, and is killed there.
since=$(raftctl -j put busy/0 x | jq .rev)
fill() {
	loadgen run --ops "$1" --keys "$1" --dist seq --mix put=1 \
	    --prefix busy/ --clients 32 --progress none >/dev/null 2>&1
}
fill 2000
mkfifo "$T/pipe"
raftctl watch -j --prefix busy/ --since "$since" --cursor "$T/busy" >"$T/pipe" &
killed=$!
child $killed
exec 3<"$T/pipe"
has_passed() { [ "$(cat "$T/busy")" -gt $((since + 100)) ]; }
wait_for 60 has_passed
kill -9 $killed
wait $killed 2>/dev/null
printed=$(jq -s 'map(select(.type == "put")) | last.rev' <&3)
exec 3<&-
like "a killed watch has stored all revisions but the last" \
    $((printed - $(cat "$T/busy"))) '[01]'
cp -a "$T/busy" "$T/killed"
[ ! -f "$T/busy.origin" ] || cp "$T/busy.origin" "$T/killed.origin"
raftctl watch -j --prefix busy/ --since "$since" --count 2000 >"$T/all"
raftctl watch -j --prefix busy/ --cursor "$T/busy" --count 1000 >"$T/w"
is "a watch stores its last revision" "$(cat "$T/busy")" \
    "$(tail -n 1 "$T/w" | jq .rev)"
is "queued events are all printed" "$(grep -c '"type":"put"' "$T/all")" 2000

# --client-output limits the unread output that a server keeps for a client.
raftd -n 1 -d "$T/small" --bootstrap 1=127.0.0.1:0 -c "$T/small.sock" \
    --client-output 2M 2>"$T/small.log" &
child $!
export RAFT_ENDPOINTS="$T/small.sock"
raftctl -t 10s wait ready
fill "$printed"
raftctl watch --once --stall 1s --cursor "$T/killed" --prefix '' 2>"$T/err" \
    >"$T/w"
like "the cursor of a killed watch knows its cluster" "$? $(cat "$T/err")" \
    "75 *from cluster*"
head -c 100000 /dev/zero | tr '\0' x >"$T/v"
n=0
while [ $n -lt 50 ]; do
	raftctl put "big/$n" "@$T/v"
	n=$((n + 1))
done
: >"$T/w"
raftctl watch -j --prefix big/ >"$T/w" &
child $!
wait_for 10 grep -q sync "$T/w"
raftctl del --prefix big/
deletes() { grep -c '"type":"delete"' "$T/w"; }
all_came() { [ "$(deletes)" -ge 50 ]; }
ok "watch receives a deletion larger than --client-output" wait_for 10 all_came
is "watch prints each deletion once" "$(deletes)" 50

end
