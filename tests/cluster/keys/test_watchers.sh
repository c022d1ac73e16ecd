#!/bin/sh
# test_watchers.sh: watchers get all changes in order and without gaps while
# leaders are killed.  A handler with a cursor that is killed and restarted gets
# each change at least once.
#
#	WATCHERS=1000 KILLS=10 RESTARTS=50 \
#	    sh tests/cluster/keys/test_watchers.sh
. "$(dirname "$0")/../lib.sh"

watchers=${WATCHERS:-100}
kills=${KILLS:-3}
restarts=${RESTARTS:-6}

lab -n 3
"$python" "$top/tests/cluster/keys/watchers.py" watch "$RAFT_ENDPOINTS" \
    "$watchers" 20 "$T/goal" "$T/told" 2>"$T/watch.err" &
watching=$!
child $watching
churning=
for i in 1 2 3 4; do
	"$python" "$top/tests/cluster/keys/watchers.py" churn "$RAFT_ENDPOINTS" \
	    $i "$T/enough" 2>>"$T/churn.err" &
	child $!
	churning="$churning $!"
done

# ---- a handler that is killed repeatedly ------------------------------------

cat >"$T/handler" <<'END'
#!/bin/sh
cat >>"$1"
END
chmod +x "$T/handler"
echo 0 >"$T/cursor"
: >"$T/seen"
seen() {
	wc -l <"$T/seen"
}
grew() {
	[ "$(seen)" -gt "$before" ]
}
handle() {
	raftctl -t 20s watch --cursor "$T/cursor" --prefix w/7 -- \
	    "$T/handler" "$T/seen" 2>>"$T/handler.err" &
	handler=$!
	child $handler
}

n=0
killed=0
while [ $n -lt "$restarts" ]; do
	n=$((n + 1))
	before=$(seen)
	handle
	wait_for 20 grew
	kill -s KILL $handler
	wait $handler 2>/dev/null
	# Kill leaders at regular intervals.
	if [ $((killed * restarts)) -lt $((n * kills)) ]; then
		victim=$(leader)
		if [ -n "$victim" ]; then
			raftlab kill "$victim"
			raftlab start "$victim"
			killed=$((killed + 1))
		fi
	fi
done
touch "$T/enough"
for i in $churning; do
	wait "$i" 2>/dev/null
done
ok "the cluster is healthy after all kills" \
    wait_for 30 raftctl -t 10s wait healthy
raftctl -t 10s put w/7 last
goal=$(raftctl -t 10s get -j w/7 | jq .mod_rev)
echo "$goal" >"$T/goal.new"
mv "$T/goal.new" "$T/goal"
ok "all watchers get the last change" wait_for 120 gone $watching ||
    show "$T/watch.err"
wait $watching
is "no watcher reports an error" "$(cat "$T/watch.err")" ""
handle
ok "the handler gets the last change" \
    wait_for 60 grep -q "\"rev\":$goal," "$T/seen"
kill -s KILL $handler
wait $handler 2>/dev/null

# ---- comparison with the log ------------------------------------------------

ok "all servers have the same state after the watches" wait_for 30 same_digest
for i in 1 2 3; do
	raftlab stop $i
done
raftwal dump "$RAFT_LAB/1" >"$T/dump" 2>"$T/dump.err"
ok "each of $watchers watchers got exactly the changes in the log" \
    sh -c '"$1" "$2" judge "$3" <"$4"' _ "$python" \
    "$top/tests/cluster/keys/watchers.py" "$T/told" "$T/dump"
note "$(cat "$T/tap.out"), $killed leaders killed"

# The handler may get changes twice after a kill.  Without the repetitions the
# revisions must be complete and ascending.
jq -c '[.rev, .key, .value]' "$T/seen" | awk '!seen[$0]++' >"$T/once"
is "the handler gets the changes in order" \
    "$(sed 's/^\[\([0-9]*\).*/\1/' "$T/once" | sort -n -c 2>&1)" ""
"$python" - "$T/dump" "$top" "$goal" >"$T/want" <<'END'
import json, sys
sys.path.insert(0, sys.argv[2] + "/tests/cluster/keys")
import watchers
for c in watchers.replay(open(sys.argv[1])):
    if c[2].startswith("w/7") and c[0] <= int(sys.argv[3]):
        print(json.dumps([c[0], c[2], c[3] if c[1] == "put" else None],
                         separators=(",", ":")))
END
ok "the handler gets each change despite $restarts kills" \
    cmp "$T/want" "$T/once"
note "$(wc -l <"$T/once") events, $(seen) times handled"

end
